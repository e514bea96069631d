'use strict';

/**
 * Fills the lists of choices, and connects the buttons and keys to the page.
 * @param {Page} page
 */
function connectControls(page) {
  /** @type {(label: string | number, value: string | number, onclick: () => void) => HTMLElement} */
  const button = (label, value, onclick) => element('li', {}, element('button', { type: 'button', value, onclick }, label));
  $('scenes').append(...page.scenes.map((s) => button(s.title, s.name, () => page.openScene(s))));
  $('breaks').append(...page.breaks.map((b) => button(b.title, b.name, () => search(page, b))));
  $('fresh').append(...[3, 5, 7].map((n) => button(n, n, () => page.openFresh(n))));
  $('legend').append(...legend());

  const clicks = {
    partition: () => page.choose((menu, state) => menu.partition(state, $('partition').getBoundingClientRect())),
    healall: () => page.act({ do: 'healall' }),
    add: () => page.act({ do: 'add' }),
    onward: () => page.toggle(),
    moment: () => page.showMoment(),
    replay: () => page.replay(),
    share: () => share(`${location.href.split('#')[0]}#${page.address}&step=${page.step}`),
    play: () => page.toggle(),
    back: () => page.back(),
    next: () => page.next(),
  };
  for (const [id, does] of Object.entries(clicks)) $(id).addEventListener('click', does);
  $('submit').addEventListener('submit', (event) => {
    event.preventDefault();
    const servers = [...page.state.servers.values()];
    const at = servers.find((s) => s.up && s.role === 'leader') ?? servers.find((s) => s.up) ?? servers[0];
    page.act({ do: 'submit', server: at.id });
  });
  $('time').addEventListener('input', () => page.go($('time', HTMLInputElement).valueAsNumber));
  $('rule').addEventListener('toggle', () => {
    if ($('rule', HTMLDetailsElement).open) page.play(false);
    page.story.define(page.step);
  });
  addEventListener('hashchange', () => page.followAddress());
  addEventListener('resize', () => showGrid(page.state));

  /** @type {(event: Event, selector: string) => ?HTMLElement} */
  const within = ({ target }, selector) => (target instanceof Element ? target.closest(selector) : null);
  addEventListener('click', (event) => { // otherwise the space bar would press the button again
    if (event.detail > 0) within(event, '.choices button, .player button, .story button, .top button')?.blur();
    else if (within(event, '#scenes, #fresh, #replay, #moment')) focusPlayer(); // the keyboard needs a place to go on from
  });
  addEventListener('keydown', (event) => {
    if (within(event, 'input, select, [popover]') || event.ctrlKey || event.altKey || event.metaKey) return;
    if (event.key === ' ' && within(event, 'button, summary')) return; // the key presses it
    const does = { ' ': clicks.play, ArrowRight: clicks.next, ArrowLeft: clicks.back }[event.key];
    if (!does) return;
    event.preventDefault();
    does();
  });
  keepFocus();
}

/** Moves the focus to a button that plays and pauses. The stage stays in view. */
function focusPlayer() {
  $($('onward').hidden ? 'play' : 'onward').focus({ preventScroll: true });
}

/** Passes the focus on when its element vanishes, as a message does when it arrives. The browser would drop it. */
function keepFocus() {
  /** @type {?EventTarget} */
  let focused = null;
  addEventListener('focusin', ({ target }) => { focused = target; });
  new MutationObserver(() => {
    if (focused instanceof Element && !focused.checkVisibility()) focusPlayer();
  }).observe(document.body, { subtree: true, childList: true, attributeFilter: ['hidden'] });
}

/** @param {string} address */
async function share(address) {
  try {
    await navigator.clipboard.writeText(address);
    say('The address of this moment is copied.');
  } catch {
    /** @type {HTMLInputElement} */
    const field = element('input', { value: address, readonly: true, 'aria-label': 'Address', onfocus: () => field.select() });
    say('Copy this address: ', false, field);
  }
}

/**
 * Searches for a run in which two servers disagree, and opens it. The search ends when another message replaces its own.
 * @param {Page} page
 * @param {Breakable} broken
 */
function search(page, broken) {
  page.play(false);
  const progress = element('span', { 'aria-hidden': 'true' }, '0 tried.'); // not to be read out each time
  const stop = element('button', { type: 'button', onclick: () => say('') }, 'Stop');
  say('Searching for a run in which two servers disagree. ', false, progress, stop);
  stop.focus();
  const tick = () => {
    if (!progress.isConnected) return;
    try {
      const { tried, setup } = call('find', { break: broken.name, servers: 3 });
      if (setup) {
        page.open(setup, { play: false });
        return;
      }
      progress.textContent = `${tried} tried.`;
      setTimeout(tick);
    } catch (error) {
      say(reasonOf(error), true);
    }
  };
  tick();
}
