'use strict';

// The argument for safety as a picture: an outline around each majority, and callouts for what follows from them.

/**
 * Returns the servers that are in both majorities.
 * @param {Focus} focus
 */
const sharedServers = ({ quorums: [older, newer] }) => (newer ? older.servers.filter((id) => newer.servers.includes(id)) : []);

/**
 * Returns how far the outer outline is from the cards.
 * @param {number} width of the stage
 */
const outlineMargin = (width) => (width < 500 ? 10 : 16) * scale();

/**
 * Draws the outlines and callouts of a state.
 * @param {State} state
 * @param {Map<number, Box>} cards by server
 * @param {Space} space from which the callouts take their places
 */
function showQuorums(state, cards, space) {
  const { focus: { instance, quorums }, palette } = state;
  const boxes = quorums.map((q) => q.servers.map((id) => known(cards, id)));
  const classes = quorums.map((q) => `${q.kind} ${q.value ? palette.colour(q.value) : ''}`);
  // The margins differ, so that both outlines can be seen around a shared server.
  $('outlines', SVGElement).replaceChildren(...quorums.map((_, i) => svg('path', {
    class: `outline ${classes[i]}`,
    d: outline(boxes[i], outlineMargin(space.size.width) / (i + 1)),
  })));

  for (const old of $('stage').querySelectorAll('.callout')) old.remove();
  /** @type {{callout: HTMLElement, at: (size: Size) => Point}[]} in the order in which they get their places */
  const all = [
    ...remarks(state).map(({ server, callout }) => ({ callout, at: (/** @type {Size} */ size) => beside(known(cards, server), size, space) })),
    { callout: callout('instance', `Instance ${instance}`, `place ${instance} in the list`), at: (size) => ({ x: size.width / 2, y: size.height / 2 }) },
    ...quorums.map((q, i) => ({ callout: quorumLabel(q, classes[i], state), at: () => labelPoint(boxes[i], boxes[1 - i]) })),
  ];
  $('stage').append(...all.map((c) => c.callout));
  const before = space.taken;
  // The argument needs all of them. So on a crowded stage they get narrower, and then smaller (stage.css).
  for (const shape of ['wide', 'narrow', 'small']) {
    $('stage').dataset.callouts = shape;
    space.taken = [...before];
    const sizes = all.map((c) => sizeOf(c.callout)); // all at once: it needs a layout
    const places = all.map((c, i) => space.take({ ...c.at(sizes[i]), ...sizes[i] }));
    if (shape !== 'small' && places.includes(undefined)) continue;
    places.forEach((box, i) => (box ? moveToBox(all[i].callout, box) : all[i].callout.remove()));
    return;
  }
}

/**
 * @param {string} kind its classes
 * @param {string} title
 * @param {...(Node | string)} text
 */
const callout = (kind, title, ...text) => element('p', { class: `callout ${kind}` }, element('b', {}, title), element('span', {}, ...text));

/**
 * @param {Quorum} quorum
 * @param {string} classes
 * @param {State} state
 */
function quorumLabel({ kind, ballot, value = '' }, classes, { palette }) {
  if (kind === 'promised') return callout(classes, 'A majority promised', `ballot ${ballot}`);
  if (kind === 'voted') return callout(classes, 'A majority voted', 'for ', palette.chip(value, ballot));
  return callout(classes, 'A majority may have voted', 'for ', palette.chip(value, ballot), element('small', {}, 'as far as the leader knows'));
}

/**
 * Returns the callouts at single servers: what the new leader has heard from whom, and what that leaves to it.
 * @param {State} state
 * @returns {{server: number, callout: HTMLElement}[]}
 */
function remarks({ focus, palette }) {
  const shared = sharedServers(focus);
  const { choice } = focus;
  if (!choice) return shared.slice(0, 1).map((server) => ({ server, callout: callout('remark', 'This server is in both', 'and voted for both values') }));

  const verdict = choice.must ? callout('verdict', 'The leader has no choice', 'it must propose ', palette.chip(choice.must)) : callout('verdict', 'The leader hears of no vote', 'it may propose any value');
  const all = [{ server: choice.leader, callout: verdict }];
  if (shared.length > 0) {
    const report = choice.reports.find((r) => shared.includes(r.server));
    const text = report ? ['and reports ', palette.chip(report.value, report.ballot)] : ['but reports no vote'];
    all.push({ server: report?.server ?? shared[0], callout: callout('remark', 'This server is in both', ...text) });
  }
  // Without rule 3, votes for two values can have the same ballot.
  const winning = choice.reports.filter((r) => r.value === choice.must).map((r) => r.ballot);
  const lower = choice.reports.find((r) => r.value !== choice.must && !winning.includes(r.ballot));
  if (lower) all.push({ server: lower.server, callout: callout('aside', 'A lower ballot loses', palette.chip(lower.value, lower.ballot)) });
  return all;
}

/**
 * Returns the path of a band around some boxes.
 * @param {Box[]} boxes
 * @param {number} margin
 */
function outline(boxes, margin) {
  const points = [];
  // In each direction, the band passes the corner that is furthest out.
  for (let degrees = 1; degrees < 360; degrees += 2) {
    const dx = Math.cos((degrees * Math.PI) / 180);
    const dy = Math.sin((degrees * Math.PI) / 180);
    const corners = boxes.map((b) => ({ x: b.x + Math.sign(dx) * (b.width / 2 - margin), y: b.y + Math.sign(dy) * (b.height / 2 - margin) }));
    const outermost = corners.reduce((a, b) => (b.x * dx + b.y * dy > a.x * dx + a.y * dy ? b : a));
    points.push(`${(outermost.x + 2 * margin * dx).toFixed(1)} ${(outermost.y + 2 * margin * dy).toFixed(1)}`);
  }
  return `M${points.join('L')}z`;
}

/** @type {(points: Point[]) => Point} */
const centreOf = (points) => ({
  x: points.reduce((sum, p) => sum + p.x, 0) / points.length,
  y: points.reduce((sum, p) => sum + p.y, 0) / points.length,
});

/**
 * Returns where the label of a majority belongs: between two of its servers, as far as possible from the other majority.
 * @param {Box[]} own in their order around the stage
 * @param {Box[]} [other]
 */
function labelPoint(own, other) {
  if (!other) return centreOf(own);
  return furthest(own.map((box, i) => centreOf([box, own[(i + 1) % own.length]])), centreOf(other));
}

/**
 * Returns a place that touches a card, as far from the middle of the stage as possible, because the messages need the middle.
 * @param {Box} card
 * @param {Size} size of what is placed
 * @param {Space} space
 * @returns {Point}
 */
function beside(card, size, space) {
  const dx = (card.width + size.width) / 2 + 5;
  const dy = (card.height + size.height) / 2 + 5;
  // Above or below a card at the edge, a wide callout must move inwards.
  const x = Math.min(Math.max(card.x, size.width / 2), space.size.width - size.width / 2);
  const sides = [{ x: card.x + dx, y: card.y }, { x: card.x - dx, y: card.y }, { x, y: card.y - dy }, { x, y: card.y + dy }];
  const free = sides.filter((side) => space.isFree({ ...side, ...size }));
  return free.length > 0 ? furthest(free, { x: space.size.width / 2, y: space.size.height / 2 }) : card;
}

/**
 * Returns the point that is furthest from another one. Of two that are about as far, it returns the first.
 * @param {Point[]} points
 * @param {Point} from
 */
function furthest(points, from) {
  /** @type {(p: Point) => number} */
  const distance = (p) => Math.hypot(p.x - from.x, p.y - from.y);
  return points.reduce((a, b) => (distance(b) > distance(a) + 1 ? b : a));
}
