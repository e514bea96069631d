'use strict';

/** @type {(state: State, a: number, b: number) => boolean} */
const isCut = ({ cuts }, a, b) => Boolean(cuts?.some((cut) => cut.includes(a) && cut.includes(b)));

/**
 * @typedef {object} StageHandlers What a click on the stage opens.
 * @property {(id: number, card: HTMLElement) => void} openServer
 * @property {(a: number, b: number, event: MouseEvent) => void} openLink
 * @property {(message: Message, button: HTMLElement) => void} openMessage
 */

// A Stage draws the cluster: servers in a circle, the links between them, the majorities, and the messages.
class Stage {
  /** @type {Map<number, Card>} by server */
  cards = new Map();
  /** @type {{a: number, b: number, line: SVGElement}[]} */
  links = [];
  /** @type {Card[][]} the proposers, acceptors and learners of a run with separate roles */
  columns = [];
  /** @type {State | undefined} */
  state;
  /** @type {(message: Flight) => number} */
  progress = () => 0;
  space = new Space({ width: 0, height: 0 }, []); // what the cards and callouts leave to the messages

  /**
   * @param {HTMLElement} root
   * @param {StageHandlers} handlers
   */
  constructor(root, handlers) {
    this.root = root;
    this.handlers = handlers;
    this.messages = new Messages(root, handlers.openMessage);
    new ResizeObserver(() => this.resize()).observe(root);
  }

  get boxes() { return new Map([...this.cards].map(([id, card]) => [id, card.box])); }

  /**
   * Draws the cluster after a step, without the messages.
   * @param {State} state
   */
  show(state) {
    this.state = state;
    const servers = [...state.servers.values()].sort((a, b) => a.id - b.id);
    const changed = servers.map((s) => s.id).join() !== [...this.cards.keys()].join();
    if (changed) this.build(servers);
    for (const card of this.cards.values()) card.show(state);
    for (const { a, b, line } of this.links) line.classList.toggle('cut', isCut(state, a, b));
    this.root.classList.toggle('argues', state.focus.quorums.length > 1);
    this.root.classList.toggle('numbered', state.focus.quorums.length > 1 && Boolean(state.focus.choice));
    if (changed) this.place(); // the cards have their size only with their content
    this.annotate(state);
  }

  /** @param {Server[]} servers */
  build(servers) {
    for (const card of this.cards.values()) card.root.remove();
    this.cards = new Map(servers.map((s) => [s.id, new Card(s, this.handlers.openServer)]));
    const cards = [...this.cards.values()];
    this.root.append(...cards.map((card) => card.root));
    this.links = [];
    for (const { id: a, kind } of servers) {
      for (const { id: b, kind: other } of servers) {
        if (a >= b || (kind !== 'server' && kind === other)) continue;
        const line = svg('g', { class: 'link' });
        line.addEventListener('click', (event) => this.handlers.openLink(a, b, event));
        this.links.push({ a, b, line });
      }
    }
    $('links', SVGElement).replaceChildren(...this.links.map((link) => link.line));
    this.root.dataset.cards = servers.length <= 4 ? 'large' : servers.length === 5 ? 'medium' : 'small';
    this.columns = ['proposer', 'acceptor', 'learner'].map((kind) => cards.filter((card) => card.kind === kind));
    const rows = Math.max(...this.columns.map((column) => column.length));
    this.root.style.minHeight = rows ? `${Math.max(34, 9.6 * rows)}rem` : '';
  }

  resize() {
    if (!this.state) return;
    this.place();
    this.annotate(this.state);
    this.fly(this.progress);
  }

  // place puts the cards and links where they belong, for the present size of the stage.
  place() {
    const { width, height } = sizeOf(this.root);
    const cards = [...this.cards.values()];
    const size = sizeOf(cards[0].root);
    // A circle, stretched so that it fills the stage. The first server is on top.
    /** @type {(wave: (angle: number) => number) => number[]} */
    const spread = (wave) => {
      const all = cards.map((_, i) => wave((2 * Math.PI * i) / cards.length - Math.PI / 2));
      const least = Math.min(...all);
      const most = Math.max(...all);
      return all.map((at) => (most > least ? (2 * (at - least)) / (most - least) - 1 : 0)); // from -1 to 1
    };
    const xs = spread(Math.cos);
    const ys = spread(Math.sin);
    this.columns.forEach((column, x) => column.forEach((card, row) => { // separate roles stand in columns instead
      xs[cards.indexOf(card)] = x - 1;
      ys[cards.indexOf(card)] = column.length > 1 ? (2 * row) / (column.length - 1) - 1 : 0;
    }));
    const margin = outlineMargin(width) + 2;
    const across = Math.min((width - size.width) / 2 - margin, height * 0.8);
    const down = (height - size.height) / 2 - margin;
    cards.forEach((card, i) => {
      card.box = { x: width / 2 + across * xs[i], y: height / 2 + down * ys[i], ...size };
      moveToBox(card.root, card.box);
    });
    for (const { a, b, line } of this.links) {
      const from = known(this.cards, a).box;
      const to = known(this.cards, b).box;
      const d = `M${from.x} ${from.y}L${to.x} ${to.y}`;
      const middle = centreOf([from, to]);
      line.replaceChildren(svg('path', { class: 'seen', d }), svg('path', { class: 'touched', d }),
        svg('path', { class: 'cross', d: `M${middle.x - 6} ${middle.y - 6}l12 12m0-12l-12 12` }));
    }
    this.messages.clear();
  }

  /** @param {State} state */
  annotate(state) {
    const { boxes } = this;
    this.space = new Space(sizeOf(this.root), [...boxes.values()]);
    showQuorums(state, boxes, this.space);
  }

  /**
   * Draws the messages that are in flight.
   * @param {(message: Flight) => number} progress which part of its way a message has covered
   */
  fly(progress) {
    this.progress = progress;
    if (this.state) this.messages.show(this.state, progress, this.boxes, this.space);
  }
}
