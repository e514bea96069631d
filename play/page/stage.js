'use strict';

/** @returns {number} how much larger than usual everything is drawn; see play.css */
const scale = () => parseFloat(getComputedStyle(document.documentElement).fontSize) / 10;

// The longest election timeout of a cluster on the page, in milliseconds (package sim).
const longestTimeout = 400;

function svg(name, attributes = {}, ...children) {
  const e = document.createElementNS('http://www.w3.org/2000/svg', name);
  for (const [key, value] of Object.entries(attributes)) e.setAttribute(key, value);
  e.append(...children);
  return e;
}

// key returns the name of the link between two servers.
const key = (a, b) => (a < b ? `${a}-${b}` : `${b}-${a}`);

// A Stage draws the cluster: servers in a circle, the links between them, and the messages.
class Stage {
  constructor(root, { openServer, openLink, openMessage }) {
    this.root = root;
    this.openServer = openServer;
    this.openLink = openLink;
    this.wires = root.querySelector('.wires');
    this.cards = new Map(); // by server
    this.lines = new Map(); // by link
    this.messages = new Messages(root, openMessage);
    this.flying = { messages: [], progress: () => 0 };
    new ResizeObserver(() => this.place()).observe(root);
  }

  // show draws the state of the cluster after a step.
  show(state) {
    const ids = [...state.servers.keys()].sort((a, b) => a - b);
    if (ids.join() !== [...this.cards.keys()].join()) this.build(ids, state.servers);
    for (const s of state.servers.values()) this.showServer(s, state);
    const cuts = new Set(state.cuts.map(([a, b]) => key(a, b)));
    for (const [link, line] of this.lines) line.classList.toggle('cut', cuts.has(link));
  }

  build(ids, servers) {
    for (const card of this.cards.values()) card.root.remove();
    this.cards.clear();
    this.lines.clear();
    this.wires.replaceChildren();
    for (const id of ids) this.cards.set(id, this.card(servers.get(id)));
    for (const a of ids) {
      for (const b of ids) {
        const kind = servers.get(a).kind;
        if (a >= b || (kind !== 'server' && kind === servers.get(b).kind)) continue;
        const line = svg('g', { class: 'link' }, svg('line', { class: 'seen' }), svg('line', { class: 'touched' }), svg('path', { class: 'cross', d: 'M-6-6L6 6M6-6L-6 6' }));
        line.addEventListener('click', (event) => this.openLink(a, b, event));
        this.lines.set(key(a, b), line);
        this.wires.append(line);
      }
    }
    this.root.dataset.servers = ids.length;
    this.columns = ['proposer', 'acceptor', 'learner'].map((kind) => [...this.cards.values()].filter((card) => card.kind === kind));
    const rows = Math.max(...this.columns.map((column) => column.length));
    this.root.style.minHeight = rows ? `${Math.max(34, 8.6 * rows)}rem` : '';
    this.place();
  }

  card({ id, name, kind }) {
    const card = {
      kind,
      role: element('span', { class: 'role' }),
      ballot: element('span', { class: 'mono' }),
      wants: element('span', { class: 'wants' }),
      timer: element('span', { class: 'timer' }),
    };
    card.root = element('button', { type: 'button', class: 'server', 'aria-haspopup': 'dialog', onclick: () => this.openServer(id, card.root) },
      element('span', { class: 'head' }, element('b', {}, name), card.role),
      element('span', { class: 'promise' }, ...(kind === 'server' || kind === 'acceptor' ? ['promised ', card.ballot] : ['no vote'])), card.wants, card.timer);
    this.root.append(card.root);
    return card;
  }

  showServer(s, state) {
    const card = this.cards.get(s.id);
    const role = roleOf(s);
    const acts = state.server === s.id;
    if (card.shows === s && card.acts === acts && card.violation === state.violation) return;
    Object.assign(card, { shows: s, acts, violation: state.violation });
    card.role.textContent = role;
    card.ballot.textContent = s.promised || '–';
    card.wants.textContent = s.wants ? `wants ${s.wants.join(', ')}` : '';
    card.root.className = `server ${s.up ? '' : 'down'} ${role === 'leader' ? 'leader' : ''} ${acts ? 'acts' : ''} ${state.violation?.servers.includes(s.id) ? 'wrong' : ''}`;
    card.root.setAttribute('aria-label', `${s.name}, ${role}, promised ${s.promised || 'nothing'}, ${s.applied} decided. Actions`);
  }

  /**
   * Shows the election timers. One that runs down until the next step does so gradually.
   * @param {Object<number, number>} now milliseconds that are left, by server
   * @param {Object<number, number>} next the same at the next step
   * @param {number} part of the time to the next step, from 0 to 1
   */
  showTimers(now, next, part) {
    for (const [id, { timer }] of this.cards) {
      const left = id in now ? now[id] - part * Math.max(0, now[id] - next[id] || 0) : null;
      timer.classList.toggle('runs', left !== null);
      timer.style.setProperty('--left', `${Math.min(100, (100 * left) / longestTimeout)}%`);
    }
  }

  // place puts everything where it belongs, for the present size of the stage.
  place() {
    const width = this.root.clientWidth, height = this.root.clientHeight;
    if (!width || !this.cards.size) return;
    const cards = [...this.cards.values()];
    const half = { x: cards[0].root.offsetWidth / 2, y: cards[0].root.offsetHeight / 2 };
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
      Object.assign(card, { x: width / 2 + across * xs[i], y: height / 2 + down * ys[i], width: 2 * half.x, height: 2 * half.y });
      card.root.style.transform = `translate(${card.x - half.x}px, ${card.y - half.y}px)`;
    });
    for (const [link, line] of this.lines) {
      const [a, b] = link.split('-').map((id) => this.cards.get(Number(id)));
      for (const l of line.querySelectorAll('line')) {
        for (const [name, value] of Object.entries({ x1: a.x, y1: a.y, x2: b.x, y2: b.y })) l.setAttribute(name, value);
      }
      line.lastChild.setAttribute('transform', `translate(${(a.x + b.x) / 2} ${(a.y + b.y) / 2})`);
    }
    this.messages.clear();
    this.fly(this.flying.messages, this.flying.progress);
  }

  // fly draws the messages that are in flight. progress returns how far each is.
  fly(messages, progress) {
    this.flying = { messages, progress };
    this.messages.show(messages, progress, this.cards);
  }
}

// roleOf returns what a server is, in a word.
function roleOf(s) {
  if (!s.member) return s.up ? 'joining' : 'removed';
  if (!s.up) return 'stopped';
  if (s.paused) return 'paused';
  return s.role;
}
