'use strict';

// How messages look. Requests are squares, replies are circles. Those with a colour of their own are in the legend, and say something.
const messageTypes = {
  Prepare: { sign: '1a', shape: 'square', says: 'join my ballot' },
  Promise: { sign: '1b', shape: 'circle', says: 'I will' },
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
  dot: 'M-6 0a6 6 0 1 0 12 0a6 6 0 1 0-12 0z',
};

function svg(name, attributes = {}, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
  e.append(...children);
  return e;
}

// sign returns the picture of a message type, with a text inside.
function sign(type, text) {
  const look = messageTypes[type] ?? otherType;
  return svg('g', { class: `sign ${look.says ? type : ''}` },
    svg('path', { d: shapes[look.shape] }), svg('text', { y: 4 }, text || look.sign));
}

// key returns the name of the link between two servers.
const key = (a, b) => (a < b ? `${a}-${b}` : `${b}-${a}`);

// A Stage draws the cluster: servers in a circle, the links between them, and the messages.
class Stage {
  constructor(root, { openServer, openLink }) {
    this.root = root;
    this.openServer = openServer;
    this.openLink = openLink;
    this.wires = root.querySelector('.wires');
    this.links = this.wires.appendChild(svg('g'));
    this.messages = this.wires.appendChild(svg('g'));
    this.cards = new Map(); // by server
    this.lines = new Map(); // by link
    this.flying = new Map(); // by message
    this.narrow = matchMedia('(max-width: 600px)');
    this.narrow.addEventListener('change', () => this.state && this.show(this.state));
    new ResizeObserver(() => this.place()).observe(root);
  }

  // show draws the state of the cluster after a step.
  show(state) {
    this.state = state;
    const ids = [...state.servers.keys()].sort((a, b) => a - b);
    if (ids.join() !== [...this.cards.keys()].join()) this.build(ids, state.servers);
    const count = this.narrow.matches ? 3 : 4; // of instances on a card
    let newest = count; // the last instance that any server has voted on or decided
    for (const s of state.servers.values()) newest = Math.max(newest, s.written, s.applied, ...s.votes.map((v) => v.instance));
    const wrong = state.violation?.instance;
    if (wrong) newest = Math.min(Math.max(newest, wrong), wrong + count - 1);
    for (const s of state.servers.values()) this.showServer(s, state, newest - count + 1, newest);
    const cuts = new Set(state.cuts.map(([a, b]) => key(a, b)));
    for (const [link, line] of this.lines) line.classList.toggle('cut', cuts.has(link));
  }

  build(ids, servers) {
    for (const card of this.cards.values()) card.root.remove();
    this.cards.clear();
    this.lines.clear();
    this.links.replaceChildren();
    for (const id of ids) this.cards.set(id, this.card(servers.get(id)));
    for (const a of ids) {
      for (const b of ids) {
        const kind = servers.get(a).kind;
        if (a >= b || (kind !== 'server' && kind === servers.get(b).kind)) continue;
        const line = svg('g', { class: 'link' }, svg('line', { class: 'seen' }), svg('line', { class: 'touched' }), svg('path', { class: 'cross', d: 'M-6-6L6 6M6-6L-6 6' }));
        line.addEventListener('click', (event) => this.openLink(a, b, event));
        this.lines.set(key(a, b), line);
        this.links.append(line);
      }
    }
    this.root.dataset.servers = ids.length;
    this.columns = ['proposer', 'acceptor', 'learner'].map((kind) => [...this.cards.values()].filter((card) => card.kind === kind));
    const rows = Math.max(...this.columns.map((column) => column.length));
    this.root.style.minHeight = rows ? `${Math.max(340, 102 * rows)}px` : '';
    this.place();
  }

  card({ id, name, kind }) {
    const card = {
      kind,
      role: element('span', { class: 'role' }),
      ballot: element('span', { class: 'mono' }),
      log: element('span', { class: 'log' }),
    };
    card.root = element('button', { type: 'button', class: 'server', 'aria-haspopup': 'dialog', onclick: () => this.openServer(id, card.root) },
      element('span', { class: 'head' }, element('b', {}, name), card.role),
      element('span', { class: 'promise' }, ...(kind === 'server' || kind === 'acceptor' ? ['promised ', card.ballot] : ['no vote'])), card.log);
    this.root.append(card.root);
    return card;
  }

  showServer(s, state, oldest, newest) {
    const card = this.cards.get(s.id);
    const role = roleOf(s);
    const acts = state.server === s.id;
    if (card.shows === s && card.oldest === oldest && card.newest === newest && card.acts === acts && card.violation === state.violation) return;
    Object.assign(card, { shows: s, oldest, newest, acts, violation: state.violation });
    card.role.textContent = role;
    card.ballot.textContent = s.promised || '–';
    card.root.className = `server ${s.up ? '' : 'down'} ${role === 'leader' ? 'leader' : ''} ${acts ? 'acts' : ''} ${state.violation?.servers.includes(s.id) ? 'wrong' : ''}`;
    card.root.setAttribute('aria-label', `${s.name}, ${role}, promised ${s.promised || 'nothing'}, ${s.applied} decided. Actions`);
    card.log.replaceChildren();
    for (let instance = oldest; instance <= newest; instance++) {
      const { value, how } = cell(s, instance);
      const wrong = state.violation?.servers.includes(s.id) && state.violation.instance === instance;
      card.log.append(element('span', { class: `cell ${how} ${wrong ? 'wrong' : ''}`, title: `Instance ${instance}: ${cellText[how]}` }, value));
    }
  }

  // place puts everything where it belongs, for the present size of the stage.
  place() {
    const width = this.root.clientWidth, height = this.root.clientHeight;
    if (!width || !this.cards.size) return;
    const cards = [...this.cards.values()];
    const half = { x: cards[0].root.offsetWidth / 2, y: cards[0].root.offsetHeight / 2 };
    this.half = half;
    this.wires.setAttribute('viewBox', `0 0 ${width} ${height}`);
    // A circle, stretched so that it fills the stage. The first server is on top.
    const spread = (wave) => {
      const all = cards.map((_, i) => wave((2 * Math.PI * i) / cards.length - Math.PI / 2));
      const least = Math.min(...all), most = Math.max(...all);
      return all.map((at) => (most > least ? (2 * (at - least)) / (most - least) - 1 : 0)); // from -1 to 1
    };
    const xs = spread(Math.cos), ys = spread(Math.sin);
    this.columns.forEach((column, x) => column.forEach((card, row) => { // separate roles stand in columns instead
      xs[cards.indexOf(card)] = x - 1;
      ys[cards.indexOf(card)] = column.length > 1 ? (2 * row) / (column.length - 1) - 1 : 0;
    }));
    const across = Math.min(width / 2 - half.x - 4, height * 0.75), down = height / 2 - half.y - 6;
    cards.forEach((card, i) => {
      card.x = width / 2 + across * xs[i];
      card.y = height / 2 + down * ys[i];
      card.root.style.transform = `translate(${card.x - half.x}px, ${card.y - half.y}px)`;
    });
    for (const [link, line] of this.lines) {
      const [a, b] = link.split('-').map((id) => this.cards.get(Number(id)));
      for (const l of line.querySelectorAll('line')) {
        for (const [name, value] of Object.entries({ x1: a.x, y1: a.y, x2: b.x, y2: b.y })) l.setAttribute(name, value);
      }
      line.lastChild.setAttribute('transform', `translate(${(a.x + b.x) / 2} ${(a.y + b.y) / 2})`);
    }
    for (const m of this.flying.values()) m.way = null;
  }

  // fly draws the messages that are in flight. progress returns how far each is.
  fly(messages, progress) {
    const present = new Set();
    for (const message of messages) {
      present.add(message.id);
      let drawn = this.flying.get(message.id);
      if (!drawn) this.flying.set(message.id, drawn = this.message(message));
      if (!drawn.way) {
        drawn.way = this.way(message);
        drawn.point.setAttribute('transform', `rotate(${drawn.way.angle})`);
      }
      const { x1, y1, x2, y2 } = drawn.way;
      let part = progress(message);
      if (message.lost) { // it disappears on half of its way
        drawn.root.style.opacity = 1 - part;
        part /= 2;
      }
      drawn.root.setAttribute('transform', `translate(${(x1 + (x2 - x1) * part).toFixed(1)} ${(y1 + (y2 - y1) * part).toFixed(1)})`);
    }
    for (const [id, drawn] of this.flying) {
      if (present.has(id)) continue;
      drawn.root.remove();
      this.flying.delete(id);
    }
  }

  // message returns the picture of a message. Among many servers there is no room for more than a number:
  // the instance, or the ballot.
  message(m) {
    const instance = m.instance ? `#${m.instance}` : '';
    const point = svg('path', { class: 'point', d: 'M4-8L20 0L4 8z' }); // to where it goes
    const root = svg('g', { class: m.lost ? 'flying lost' : 'flying' });
    if (this.cards.size > 4) {
      root.append(sign(m.type, messageTypes[m.type]?.says && (instance || m.ballot)));
    } else {
      const detail = [m.ballot, instance, m.text ? shorten(m.text, 12) : ''].filter(Boolean).join(' ');
      root.append(sign(m.type), svg('text', { class: 'name', x: 21, y: -1 }, m.type), svg('text', { class: 'detail', x: 21, y: 11 }, detail));
    }
    root.firstChild.firstChild.after(point);
    this.messages.append(root);
    return { root, point, way: null };
  }

  // way returns the line that a message travels on: from card to card, a little to the right of the middle, so that
  // messages of both directions don't meet.
  way(m) {
    const a = this.cards.get(m.from), b = this.cards.get(m.to);
    if (!a || !b) return { x1: -99, y1: -99, x2: -99, y2: -99, angle: 0 };
    const dx = b.x - a.x, dy = b.y - a.y, length = Math.hypot(dx, dy);
    const inside = Math.min((this.half.x + 6) / Math.abs(dx || 1e-9), (this.half.y + 10) / Math.abs(dy || 1e-9), 0.45);
    const side = { x: (-dy / length) * 9, y: (dx / length) * 9 };
    return {
      x1: a.x + dx * inside + side.x, y1: a.y + dy * inside + side.y,
      x2: b.x - dx * inside + side.x, y2: b.y - dy * inside + side.y,
      angle: (Math.atan2(dy, dx) * 180) / Math.PI,
    };
  }
}

// roleOf returns what a server is, in a word.
function roleOf(s) {
  if (!s.member) return s.up ? 'joining' : 'removed';
  if (!s.up) return 'stopped';
  if (s.paused) return 'paused';
  return s.role;
}

const cellText = { written: 'vote, not on disk yet', durable: 'vote on disk', decided: 'decided', empty: 'nothing yet' };

// cell returns what a server has at an instance: a decided value, a vote, or nothing.
function cell(s, instance) {
  const value = s.decided[instance - s.first];
  if (value !== undefined) return { value, how: 'decided' };
  const vote = s.votes.find((v) => v.instance === instance);
  if (vote) return { value: vote.value, how: vote.durable ? 'durable' : 'written' };
  return { value: '', how: 'empty' };
}

function shorten(text, most) {
  const letters = [...text];
  return letters.length <= most ? text : letters.slice(0, most - 1).join('') + '…';
}
