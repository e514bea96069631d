'use strict';

// How messages look. Requests are squares, replies are circles. Those with a colour of their own are in the legend, and say something.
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
 * @param {string} [text] in place of the type's sign
 * @returns {SVGElement}
 */
function sign(type, text) {
  const look = messageTypes[type] ?? otherType;
  return svg('svg', { class: `sign ${look.says ? type : ''}`, viewBox: '-18 -18 36 36', 'aria-hidden': 'true' },
    svg('path', { d: shapes[look.shape] }), svg('text', { y: 4 }, text || look.sign));
}

/** @typedef {{x: number, y: number, width: number, height: number}} Box A rectangle on the stage, by its centre. */

/** @type {(a: Box, b: Box) => boolean} */
const overlap = (a, b) => Math.abs(a.x - b.x) < (a.width + b.width) / 2 + 1 && Math.abs(a.y - b.y) < (a.height + b.height) / 2 + 1;

/** @type {[number, number][]} How far a message may move aside to avoid others, the shortest moves first. */
const detours = [];
for (let x = -20; x <= 20; x++) for (let y = -20; y <= 20; y++) detours.push([12 * x, 12 * y]);
detours.sort((a, b) => Math.hypot(...a) - Math.hypot(...b));

// Messages draws the messages in flight, so that none covers a server or another message.
class Messages {
  /**
   * @param {HTMLElement} root the stage
   * @param {(message: object, button: HTMLElement) => void} open handles a click
   */
  constructor(root, open) {
    this.root = root;
    this.open = open;
    this.drawn = new Map(); // by message
  }

  /** Forgets the pictures, whose sizes depend on the stage and the number of servers. */
  clear() {
    for (const { button } of this.drawn.values()) button.remove();
    this.drawn.clear();
  }

  /**
   * @param {object[]} messages in the order of their departure; earlier ones keep their places
   * @param {(message: object) => number} progress which part of its way a message has covered
   * @param {Map<number, Box>} cards by server
   */
  show(messages, progress, cards) {
    for (const [id, { button, message }] of this.drawn) {
      if (messages.includes(message)) continue;
      button.remove();
      this.drawn.delete(id);
    }
    const stage = { width: this.root.clientWidth, height: this.root.clientHeight };
    const labelled = cards.size <= 4 && stage.width > 420;
    const visible = messages.filter((m) => cards.has(m.from) && cards.has(m.to));
    for (const m of visible) if (!this.drawn.has(m.id)) this.drawn.set(m.id, this.picture(m, labelled));
    for (const d of this.drawn.values()) d.size ??= { width: d.button.offsetWidth, height: d.button.offsetHeight }; // all at once: it needs a layout

    const taken = [...cards.values()], unit = scale();
    const free = (box) => box.x >= box.width / 2 && box.x <= stage.width - box.width / 2 && box.y >= box.height / 2 && box.y <= stage.height - box.height / 2
      && !taken.some((other) => overlap(box, other));
    for (const m of visible) {
      const d = this.drawn.get(m.id);
      const part = progress(m);
      const way = [cards.get(m.from), cards.get(m.to), m.lost ? part / 2 : part]; // a lost one disappears halfway
      let box = place(d, onWay(...way, d.size), unit, free);
      if (!box && d.button.querySelector('.label')) { // it may fit without its label
        d.button.querySelector('.label').remove();
        d.size = { width: d.button.offsetWidth, height: d.button.offsetHeight };
        box = place(d, onWay(...way, d.size), unit, free);
      }
      d.button.hidden = !box; // the stage is full
      if (!box) continue;
      taken.push(box);
      d.button.style.opacity = m.lost ? 1 - 0.8 * part : '';
      d.button.style.transform = `translate(${(box.x - box.width / 2).toFixed(1)}px, ${(box.y - box.height / 2).toFixed(1)}px)`;
      d.point.setAttribute('transform', `rotate(${box.angle.toFixed(0)})`);
    }
  }

  /**
   * Returns the picture of a message. Without a label it has only a number: the instance, or the ballot.
   * A promise with a vote always has its label, because Paxos depends on it.
   * @param {object} message
   * @param {boolean} labelled
   */
  picture(message, labelled) {
    const { type, ballot, text, lost, reports } = message;
    const instance = message.instance ? `#${message.instance}` : '';
    const detail = reports ? `voted: ${shorten(text, 18)}` : [instance, text && shorten(text, 10)].filter(Boolean).join(' ');
    const point = svg('path', { class: 'point', d: 'M4-8L18 0L4 8z' }); // to where it goes
    const symbol = sign(type, !labelled && !reports && messageTypes[type]?.says && (instance || ballot));
    symbol.prepend(point);
    const button = element('button', {
      type: 'button', class: `flying ${lost ? 'lost' : ''} ${reports ? 'reports' : ''}`, 'aria-haspopup': 'dialog',
      'aria-label': `${type} ${ballot} ${detail}, from ${message.from} to ${message.to}`, onclick: () => this.open(message, button),
    }, symbol);
    if (labelled || reports) button.append(element('span', { class: 'label' }, element('b', {}, `${type} ${ballot}`), element('span', {}, detail)));
    this.root.append(button);
    return { message, button, point };
  }
}

/**
 * Returns the free place that is nearest to where a message should be, if there is one. The
 * message keeps its detour for as long as it needs one, so that it does not jump about.
 * @param {{detour?: [number, number]}} drawn
 * @param {Box} at
 * @param {number} unit see scale
 * @param {(box: Box) => boolean} free
 * @returns {Box|undefined}
 */
function place(drawn, at, unit, free) {
  const moved = ([x, y]) => ({ ...at, x: at.x + x * unit, y: at.y + y * unit });
  const fits = (detour) => free(moved(detour));
  drawn.detour = [detours[0], drawn.detour ?? detours[0]].find(fits) ?? detours.find(fits);
  return drawn.detour && moved(drawn.detour);
}

/**
 * Returns where a message is on its way from beside one card to beside another. It keeps to the right,
 * so that messages of both directions do not meet.
 * @param {Box} from
 * @param {Box} to
 * @param {number} part of the way, from 0 to 1
 * @param {{width: number, height: number}} size of the message
 * @returns {Box & {angle: number}}
 */
function onWay(from, to, part, size) {
  const dx = to.x - from.x, dy = to.y - from.y, aside = size.height / 2 / Math.hypot(dx, dy);
  const inside = Math.min(((from.width + size.width) / 2 + 4) / Math.abs(dx || 1e-9), ((from.height + size.height) / 2 + 4) / Math.abs(dy || 1e-9), 0.45);
  const along = inside + (1 - 2 * inside) * part;
  return { ...size, x: from.x + dx * along - dy * aside, y: from.y + dy * along + dx * aside, angle: (Math.atan2(dy, dx) * 180) / Math.PI };
}

/** @type {(text: string, most: number) => string} */
function shorten(text, most) {
  const letters = [...text];
  return letters.length <= most ? text : letters.slice(0, most - 1).join('') + '…';
}
