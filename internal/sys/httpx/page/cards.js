'use strict';

// The longest election timeout of a cluster on the page, in milliseconds (package sim).
const longestTimeout = 400;

// A Card shows a server: its promise, its vote at the instance in focus, and the value that its client wants.
class Card {
  /** @type {Box} */
  box = { x: 0, y: 0, width: 0, height: 0 };
  timer = element('span', { class: 'timer' });

  /**
   * @param {Server} server
   * @param {(id: number, card: HTMLElement) => void} open handles a click
   */
  constructor({ id, kind }, open) {
    this.id = id;
    this.kind = kind;
    /** @type {HTMLElement} */
    this.root = element('button', { type: 'button', class: 'server', 'aria-haspopup': 'dialog', onclick: () => open(id, this.root) });
  }

  /** @param {State} state */
  show(state) {
    const { focus, palette } = state;
    const s = known(state.servers, this.id);
    const role = roleOf(s);
    const votes = s.kind === 'server' || s.kind === 'acceptor';
    const { value, ballot, how } = cell(s, focus.instance);
    const verb = how === 'decided' ? 'decided' : 'voted';
    const wants = s.wants?.[0];
    const must = focus.choice?.leader === s.id && focus.choice.must;

    /** @type {(kind: string, label: string, ...content: (Node | string)[]) => HTMLElement} */
    const line = (kind, label, ...content) => element('span', { class: `line ${kind}` }, element('span', { class: 'soft' }, label), ...content);
    this.root.replaceChildren(
      element('span', { class: 'head' }, element('b', {}, s.name), element('span', { class: 'role' }, role)),
      votes ? line('promise', 'promised', element('span', { class: 'mono' }, s.promised || '–')) : line('promise', ''),
      how === 'empty' ? line('', votes ? 'no vote' : '') : line('vote', verb, palette.chip(value, ballot, how)),
      wants ? line('wants', 'wants', palette.chip(wants, '', must && !contains(must, wants) ? 'overruled' : ''), s.wants?.[1] ? '…' : '') : line('', ''),
      this.timer);

    const classes = {
      down: !s.up,
      leader: role === 'leader',
      acts: state.server === s.id,
      shared: sharedServers(focus).includes(s.id),
      wrong: Boolean(state.violation?.servers.includes(s.id)),
    };
    for (const [name, on] of Object.entries(classes)) this.root.classList.toggle(name, on);
    const vote = how === 'empty' ? 'no vote' : `${verb} ${value}`;
    this.root.setAttribute('aria-label', `${s.name}, ${role}, promised ${s.promised || 'nothing'}, ${vote} at instance ${focus.instance}. Actions`);
  }

  /**
   * Shows the election timer. One that runs down until the next step does so gradually.
   * @param {State} state
   * @param {number} part of the time to the next step, from 0 to 1
   */
  showTimer({ timers, nextTimers }, part) {
    this.timer.classList.toggle('runs', this.id in timers);
    if (!(this.id in timers)) return;
    const now = timers[this.id];
    const left = now - part * Math.max(0, now - (nextTimers?.[this.id] ?? now));
    this.timer.style.setProperty('--left', `${Math.min(100, (100 * left) / longestTimeout)}%`);
  }
}

/**
 * Returns what a server is, in a word.
 * @param {Server} s
 */
function roleOf(s) {
  if (!s.member) return s.up ? 'joining' : 'removed';
  if (!s.up) return 'stopped';
  if (s.paused) return 'paused';
  return s.role;
}
