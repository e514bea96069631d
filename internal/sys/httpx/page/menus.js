'use strict';

// A Menu offers the actions on what was clicked: a server, a link, a message, or the whole cluster.
class Menu {
  /**
   * @param {HTMLElement} root
   * @param {{act: (action: Action) => void, closed: () => void}} handlers act takes an action, closed is called when the menu has closed
   */
  constructor(root, { act, closed }) {
    this.root = root;
    this.act = act;
    root.addEventListener('toggle', (event) => { if (event.newState === 'closed') closed(); });
  }

  /**
   * Shows the menu beside a rectangle of the window. On a phone it is at the bottom (play.css).
   * @param {DOMRect} beside
   * @param {string} title
   * @param {...(HTMLElement | false | (HTMLElement | false)[])} content false is left out
   */
  open(beside, title, ...content) {
    this.root.replaceChildren(element('h2', {}, title), ...content.flat().filter((part) => part !== false));
    this.root.setAttribute('aria-label', title);
    if (!this.root.matches(':popover-open')) this.root.showPopover();
    const { offsetWidth: width, offsetHeight: height } = this.root;
    const right = beside.right + 10 + width <= innerWidth;
    this.root.style.left = `${Math.max(8, right ? beside.right + 10 : beside.left - width - 10)}px`;
    const bottom = $('player').getBoundingClientRect().top;
    this.root.style.top = `${Math.max(8, Math.min(beside.top, bottom - height - 8))}px`;
    /** @type {?HTMLElement} */
    const first = this.root.querySelector('button:not(:disabled), input');
    first?.focus({ preventScroll: true });
  }

  /**
   * Returns a button that takes an action.
   * @param {string} label
   * @param {string} hint
   * @param {Action} action
   */
  choice(label, hint, action) {
    return element('button', { type: 'button', class: 'choice', onclick: () => this.take(action) },
      element('b', {}, label), hint ? element('span', { class: 'soft' }, hint) : '');
  }

  /** @param {Action} action */
  take(action) {
    this.root.hidePopover();
    this.act(action);
  }

  /**
   * @param {State} state
   * @param {number} id
   * @param {DOMRect} beside
   */
  server(state, id, beside) {
    const s = known(state.servers, id);
    /** @type {(verb: string, more?: {factor: number}) => Action} */
    const on = (verb, more) => ({ do: verb, server: id, ...more });
    const others = [...state.servers.keys()].filter((other) => other !== id);
    this.open(beside, [s.name, roleOf(s)].filter(Boolean).join(': '),
      element('dl', {},
        element('dt', {}, 'Promised'), element('dd', { class: 'mono' }, s.promised || '–'),
        element('dt', {}, 'Votes'), element('dd', {}, s.written ? `up to ${s.written}, on disk up to ${s.durable}` : 'none'),
        element('dt', {}, 'Decided'), element('dd', {}, s.applied ? `up to ${s.applied}` : 'nothing')),
      this.log(s),
      !s.member ? false : s.up ? [
        !s.paused && this.choice('Submit a value', 'a client uses this server', on('submit')),
        !s.paused && this.choice('Crash', 'what was written stays', on('crash')),
        !s.paused && this.choice('Cut the power', 'what is not on disk is gone', on('power')),
        s.paused ? this.choice('Resume', 'it continues', on('resume')) : this.choice('Pause', 'it stands still for a while', on('pause')),
        !s.paused && s.role !== 'leader' && this.choice('Become a rival', 'it tries to lead', on('campaign')),
        s.disk === 'slow' ? this.choice('Normal disk', '', on('slowdisk', { factor: 1 })) : this.choice('Slow disk', 'ten times slower', on('slowdisk', { factor: 10 })),
      ] : this.choice('Start again', 'it reads its disk and catches up', on('restart')),
      s.member && this.choice('Remove', 'the others continue without it', on('remove')),
      element('h3', {}, 'Links'),
      element('div', { class: 'row' }, ...others.map((other) => element('button', {
        type: 'button', onclick: () => this.link(state, id, other, beside),
      }, `${id}–${other}${isCut(state, id, other) ? ' (cut)' : ''}`))));
  }

  /**
   * Returns the last instances of a server as a table, if it has any.
   * @param {Server} s
   */
  log(s) {
    const rows = [];
    for (let i = Math.max(s.written, s.applied); i > 0 && rows.length < 5; i--) {
      const { value, ballot, how } = cell(s, i);
      if (how !== 'empty') rows.push(element('tr', {}, element('td', { class: 'mono' }, `#${i}`), element('td', { class: 'mono' }, ballot), element('td', {}, value), element('td', { class: 'soft' }, cellText[how])));
    }
    return rows.length > 0 && element('table', {}, element('tbody', {}, ...rows));
  }

  /**
   * @param {State} state
   * @param {number} a
   * @param {number} b
   * @param {DOMRect} beside
   */
  link(state, a, b, beside) {
    this.open(beside, `Link ${a}–${b}`,
      isCut(state, a, b) ? this.choice('Heal', 'messages arrive again', { do: 'heal', from: a, to: b })
        : this.choice('Cut', 'messages are lost', { do: 'cut', from: a, to: b }),
      this.choice('Slow down', 'ten times slower', { do: 'slowlink', from: a, to: b, factor: 10 }),
      this.choice('Normal speed', '', { do: 'slowlink', from: a, to: b, factor: 1 }));
  }

  /**
   * Shows the fields of a message.
   * @param {State} state
   * @param {Message} m
   * @param {DOMRect} beside
   */
  message(state, m, beside) {
    const own = [...m.fields.matchAll(/([^:]+): ([^\n]*)\n/g)].map(match => match.slice(1));
    const fields = [['From', known(state.servers, m.from).name], ['To', known(state.servers, m.to).name], ...own];
    this.open(beside, m.type,
      element('dl', {}, ...fields.flatMap(([name, value]) => [element('dt', {}, name), element('dd', {}, value)])),
      m.lost ? element('p', { class: 'soft' }, 'It does not arrive: the link is cut, or the server is down.') : [
        this.choice('Drop', 'it never arrives', { do: 'drop', message: m.id }),
        this.choice('Delay', 'others can overtake it', { do: 'delay', message: m.id })]);
  }

  /**
   * Asks which servers are on the other side.
   * @param {State} state
   * @param {DOMRect} beside
   */
  partition(state, beside) {
    const ids = [...state.servers.keys()];
    const boxes = ids.map((id) => element('input', { type: 'checkbox', value: id, checked: id <= ids.length / 2 }));
    const split = () => {
      const side = (/** @type {boolean} */ on) => boxes.filter((box) => box.checked === on).map((box) => Number(box.value));
      this.take({ do: 'partition', groups: [side(true), side(false)] });
    };
    const button = element('button', { type: 'button', class: 'main', onclick: split }, 'Cut them off');
    const check = () => { const n = boxes.filter((box) => box.checked).length; button.disabled = n === 0 || n === ids.length; };
    boxes.forEach((box) => box.addEventListener('change', check));
    this.open(beside, 'Partition the network', element('p', { class: 'soft' }, 'These servers reach only each other:'),
      element('div', { class: 'boxes' }, ...boxes.map((box, i) => element('label', {}, box, `Server ${ids[i]}`))), button);
  }
}
