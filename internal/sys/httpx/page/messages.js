'use strict';

/**
 * How messages look. Requests are squares, replies are circles. They have no colour, because colours stand for values.
 * Those that say something are in the legend.
 * @type {Record<string, {sign: string, shape: keyof typeof shapes, says?: string}>}
 */
const messageTypes = {
  Prepare: { sign: '1a', shape: 'square', says: 'join my ballot' },
  Promise: { sign: '1b', shape: 'circle', says: 'I will; I voted for…' },
  Accept: { sign: '2a', shape: 'square', says: 'vote for this' },
  Accepted: { sign: '2b', shape: 'circle', says: 'I have voted' },
  Decided: { sign: '✓', shape: 'hexagon', says: 'it is decided' },
  Nack: { sign: '✕', shape: 'circle' },
  Submit: { sign: '+', shape: 'square' },
  PreVote: { sign: '?', shape: 'square' },
  PreVoteResponse: { sign: '!', shape: 'circle' },
};
/** @type {(typeof messageTypes)[string]} */
const otherType = { sign: '', shape: 'dot' };

const shapes = {
  square: 'M-9-10H9a4 4 0 0 1 4 4V6a4 4 0 0 1-4 4H-9a4 4 0 0 1-4-4V-6a4 4 0 0 1 4-4z',
  circle: 'M-12 0a12 12 0 1 0 24 0a12 12 0 1 0-24 0z',
  hexagon: 'M-13 0L-7-11H7L13 0L7 11H-7z',
  dot: 'M-9 0a9 9 0 1 0 18 0a9 9 0 1 0-18 0z',
};

/**
 * Returns the picture of a message type.
 * @param {string} type
 * @returns {SVGElement}
 */
function sign(type) {
  const look = messageTypes[type] ?? otherType;
  return svg('svg', { class: `sign ${look.says ? '' : 'minor'}`, viewBox: '-18 -18 36 36', 'aria-hidden': 'true' },
    svg('path', { d: shapes[look.shape] }), svg('text', { y: 4 }, look.sign));
}

/** @typedef {{button: HTMLElement, point: SVGElement, size?: Size, detour?: Point}} DrawnMessage */

// Messages draws the messages in flight, so that none covers a server, a callout or another message.
class Messages {
  /** @type {Map<Flight, DrawnMessage>} */
  drawn = new Map();

  /**
   * @param {HTMLElement} root the stage
   * @param {(message: Message, button: HTMLElement) => void} open handles a click
   */
  constructor(root, open) {
    this.root = root;
    this.open = open;
  }

  /** Forgets the pictures, whose sizes depend on the stage and the number of servers. */
  clear() {
    for (const { button } of this.drawn.values()) button.remove();
    this.drawn.clear();
  }

  /**
   * @param {State} state its messages are in the order of their departure; earlier ones keep their places
   * @param {(message: Flight) => number} progress which part of its way a message has covered
   * @param {Map<number, Box>} cards by server
   * @param {Space} space
   */
  show({ flying, palette }, progress, cards, space) {
    for (const [message, { button }] of this.drawn) {
      if (flying.includes(message)) continue;
      button.remove();
      this.drawn.delete(message);
    }
    const visible = flying.filter((m) => cards.has(m.from) && cards.has(m.to));
    for (const m of visible) if (!this.drawn.has(m)) this.drawn.set(m, this.picture(m, palette, detail(m, cards.size, space.size)));
    this.place(visible, progress, cards, space.copy());
    if (!visible.some((m) => known(this.drawn, m).button.hidden)) return;

    // Earlier messages give up their labels before a later one is left out. See detail for the promises with votes.
    for (const m of visible) {
      const d = known(this.drawn, m);
      if (!m.reports) d.button.querySelector('.label')?.remove();
      d.button.hidden = false; // a hidden element has no size
      d.size = undefined;
    }
    this.place(visible, progress, cards, space.copy());
  }

  /**
   * Moves the pictures of messages to free places, and hides those that find none.
   * @param {Flight[]} visible
   * @param {(message: Flight) => number} progress
   * @param {Map<number, Box>} cards
   * @param {Space} space
   */
  place(visible, progress, cards, space) {
    for (const d of this.drawn.values()) d.size ??= sizeOf(d.button); // all at once: it needs a layout

    for (const m of visible) {
      const part = progress(m);
      const d = known(this.drawn, m);
      const from = known(cards, m.from);
      const to = known(cards, m.to);
      // A lost message disappears halfway.
      const take = () => space.take(onWay(from, to, m.lost ? part / 2 : part, d.size ?? sizeOf(d.button)), d.detour);
      let box = take();
      const label = d.button.querySelector('.label');
      if (!box && label) { // it may fit without its label
        label.remove();
        d.size = sizeOf(d.button);
        box = take();
      }
      d.button.hidden = !box; // the stage is full
      d.detour = box?.detour;
      if (!box) continue;
      moveToBox(d.button, box);
      d.button.style.opacity = m.lost ? String(1 - 0.8 * part) : '';
      d.point.setAttribute('transform', `rotate(${((Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI).toFixed(0)})`);
    }
  }

  /**
   * Returns the picture of a message: its sign, and the value that it carries or votes for.
   * @param {Flight} message
   * @param {Palette} palette
   * @param {ReturnType<typeof detail>} shown
   * @returns {DrawnMessage}
   */
  picture(message, palette, shown) {
    const { type, ballot, text, value, lost, reports } = message;
    const instance = message.instance ? `#${message.instance} ` : '';
    const point = svg('path', { class: 'point', d: 'M4-8L18 0L4 8z' }); // to where it goes
    const symbol = sign(type);
    symbol.prepend(point);
    const button = element('button', {
      type: 'button',
      class: `flying ${lost ? 'lost' : ''}`,
      'aria-haspopup': 'dialog',
      'aria-label': `${type} ${ballot} ${instance}${text || value || ''}, from ${message.from} to ${message.to}`,
      onclick: () => this.open(message, button),
    }, symbol);
    if (shown === 'whole') {
      // The text of a promise begins with the value of its first vote.
      const content = !value ? [instance, text] : reports ? ['voted ', palette.chip(value), shorten(text.slice(value.length), 12)] : [instance, palette.chip(value)];
      button.append(element('span', { class: 'label whole' }, element('b', {}, `${type} ${ballot}`), element('span', {}, ...content)));
    } else if (shown === 'value' && (value || ballot)) {
      button.append(element('span', { class: 'label' }, value ? palette.chip(value) : element('span', { class: 'mono' }, ballot)));
    }
    this.root.append(button);
    return { button, point };
  }
}

/**
 * Returns how much of a message the stage has room for.
 * @param {Message} message
 * @param {number} servers
 * @param {Size} stage
 */
function detail({ type, reports }, servers, stage) {
  // Paxos depends on a promise with a vote, so it is always shown whole.
  if (reports || (servers <= 4 && stage.width > 500)) return 'whole';
  // Each server reports its vote to all others: 42 messages among seven servers.
  return type === 'Accepted' && servers > 5 ? 'sign' : 'value';
}

/**
 * Returns where a message is on its way from beside one card to beside another. It keeps to the right,
 * so that messages of both directions do not meet.
 * @param {Box} from
 * @param {Box} to
 * @param {number} part of the way, from 0 to 1
 * @param {Size} size of the message
 * @returns {Box}
 */
function onWay(from, to, part, size) {
  const dx = to.x - from.x;
  const dy = to.y - from.y;
  const aside = size.height / 2 / Math.hypot(dx, dy);
  const inside = Math.min(((from.width + size.width) / 2 + 4) / Math.abs(dx || 1e-9), ((from.height + size.height) / 2 + 4) / Math.abs(dy || 1e-9), 0.45);
  const along = inside + (1 - 2 * inside) * part;
  return { ...size, x: from.x + dx * along - dy * aside, y: from.y + dy * along + dx * aside };
}

/** @type {(text: string, most: number) => string} */
function shorten(text, most) {
  const letters = [...text];
  return letters.length <= most ? text : letters.slice(0, most - 1).join('') + '…';
}
