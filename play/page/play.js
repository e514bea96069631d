'use strict';

// page connects the run, the stage and what the user does.
const page = {
  run: null,
  shown: 0, // the time in the run that is shown, see Run
  step: -1, // the step that is shown
  playing: false,
  until: null, // a single step ends at this time
  notes: [],
  search: null, // the search for a run that breaks a rule, while its message is shown
  address: '', // the part after # that this page has set
  calm: matchMedia('(prefers-reduced-motion: reduce)'),

  start() {
    $('loading').remove();
    this.stage = new Stage($('stage'), {
      openServer: (id, card) => this.choose((menu, state) => menu.server(state, id, card.getBoundingClientRect())),
      openLink: (a, b, event) => this.choose((menu, state) => menu.link(state, a, b, new DOMRect(event.clientX, event.clientY, 0, 0))),
      openMessage: (message, button) => this.choose((menu, state) => menu.message(state, message, button.getBoundingClientRect())),
    });
    this.menu = new Menu($('menu'), { act: (action) => this.act(action), closed: () => { if (this.resume) this.play(true); this.resume = false; } });
    const { rules, scenes, breaks } = call('open', { seed: 1, servers: 3 });
    Object.assign(this, { rules, scenes, breaks });
    this.controls();
    this.followAddress();
    addEventListener('resize', () => showGrid($('grid'), this.run.states[this.step]));
    let before = null;
    const frame = (now) => {
      if (this.failed) return;
      requestAnimationFrame(frame); // first, so that an error does not stop the page
      if (this.run.setup.simulator) this.lookAhead();
      this.tick(Math.min(0.1, (now - (before ?? now)) / 1000));
      before = now;
    };
    requestAnimationFrame(frame);
  },

  fail(text) {
    this.failed = true;
    $('loading')?.remove();
    this.say(text, true);
  },

  // say shows a message until the next one; without a text it removes the last. A search ends with its message.
  say(text, bad = false, ...more) {
    this.search = null;
    const box = $('message');
    box.hidden = !text;
    box.classList.toggle('bad', bad);
    box.replaceChildren(text ?? '', ...more);
  },

  // Runs

  open(setup, { title = '', text = '', notes = [], address = null, step = 0, play = true } = {}) {
    const run = new Run(setup); // may throw; the present run then stays
    run.reach(step);
    this.run = run;
    this.notes = notes;
    this.scene = null;
    const broken = this.breaks.find((b) => b.name === setup.break);
    this.title = title || broken?.title || (setup.simulator ? `Run ${setup.seed} of the simulator` : `${setup.servers} servers`);
    document.body.classList.toggle('fixed', Boolean(setup.simulator)); // it takes no actions
    this.text = text || (broken ? `Rule ${broken.rule} is switched off. ${broken.text}` : '');
    this.say('');
    this.setAddress(address);
    this.step = -1;
    this.shown = run.states[Math.min(step, run.last)].shown;
    this.play(play);
    this.draw();
    scrollTo({ top: 0 }); // on a phone, the choices are below the stage
  },

  // openScene shows the introduction of a scene, or one of its steps. It then waits for the reader.
  openScene(scene, step = 0) {
    this.open(scene.setup, { ...scene, step: step || scene.from, play: false, address: `scene=${scene.name}` });
    this.run.reach(scene.steps);
    this.scene = scene;
    this.draw();
    this.offer();
  },

  openFresh(servers) {
    this.open({ seed: 1 + Math.floor(Math.random() * 1e6), servers, break: '', actions: [] },
      { title: `${servers} servers of your own`, text: 'Submit values, click on a server or on a link, and see if they ever disagree.' });
  },

  // act takes an action at the step that is shown. A step that has begun is completed first, unless the
  // action concerns a message, which may arrive with that step.
  act(action) {
    const run = this.run;
    if (action.do === 'submit') action.value ??= this.value();
    const ahead = !action.message && this.shown > run.states[this.step].shown && this.step + 1 === run.last ? 1 : 0;
    const at = this.step + ahead;
    try {
      run.act(at, action);
    } catch (error) {
      this.say(error.message, true);
      return;
    }
    this.say('');
    this.notes = [...this.notes.filter((n) => n.step <= at && !n.yours), { step: at + 1, text: 'From here on, this is your run.', yours: true }];
    this.scene = null;
    this.setAddress(null);
    this.shown = run.states[Math.min(at + 1, run.last)].shown;
    this.play(true);
    this.draw();
  },

  // value takes the value from its field. If there is none, it returns the next letter.
  value() {
    const typed = $('value').value.trim();
    $('value').value = '';
    return typed || String.fromCharCode(97 + (this.run.setup.actions.filter((a) => a.do === 'submit').length % 26));
  },

  // choose opens a menu. Time stands still meanwhile.
  choose(open) {
    this.resume ||= this.playing;
    this.play(false);
    open(this.menu, this.run.states[this.step]);
  },

  // The address

  setAddress(address) {
    this.address = address ?? `run=${encodeURIComponent(JSON.stringify(this.run.setup))}`;
    if (location.hash.slice(1) !== this.address) location.replace(`#${this.address}`);
    for (const b of document.querySelectorAll('#scenes button')) b.setAttribute('aria-current', this.address === `scene=${b.value}`);
    for (const b of document.querySelectorAll('#breaks button')) b.setAttribute('aria-current', this.run.setup.break === b.value);
  },

  followAddress() {
    const text = location.hash.slice(1);
    if (text === this.address && this.run) return;
    try {
      const parts = new URLSearchParams(text.replaceAll('+', '%2B'));
      if (!text) return this.openScene(this.scenes[0]);
      const scene = this.scenes.find((s) => s.name === parts.get('scene'));
      const step = Math.min(Math.max(0, Math.floor(parts.get('step'))) || 0, 1e4);
      if (scene) return this.openScene(scene, step);
      if (!parts.has('run')) throw new Error('it names neither a run nor a known scene');
      const setup = JSON.parse(parts.get('run'));
      this.open(setup, { step, play: !step && !setup.break });
    } catch (error) {
      this.openScene(this.scenes[0]);
      this.say(`The address of this page is damaged: ${error.message}. Copy it again from where you got it. Until then, this is the first scene.`, true);
    }
  },

  async share() {
    const address = `${location.href.split('#')[0]}#${this.address}&step=${this.step}`;
    try {
      await navigator.clipboard.writeText(address);
      this.say('The address of this moment is copied.');
    } catch {
      this.say('Copy this address: ', false, element('input', { value: address, readonly: true, 'aria-label': 'Address', onfocus: (e) => e.target.select() }));
    }
  },

  // Break it

  find(broken) {
    this.play(false);
    const tried = element('span', { 'aria-hidden': 'true' }); // not to be read out each time
    this.say('Searching for a run in which two servers disagree. ', false, tried,
      element('button', { type: 'button', onclick: () => this.say('') }, 'Stop'));
    const search = {};
    this.search = search;
    const tick = () => {
      if (this.search !== search) return;
      try {
        const found = call('find', { break: broken.name, servers: 3 });
        if (found.setup) return this.found(broken, found);
        tried.textContent = `${found.tried} tried.`;
        setTimeout(tick);
      } catch (error) {
        this.say(error.message, true);
      }
    };
    tick();
  },

  found(broken, { tried, setup, steps }) {
    this.open(setup, { play: false });
    this.run.reach(steps);
    this.draw();
    this.sayViolation(`Found after ${tried} tries: ${steps} steps, and two servers disagree.`);
  },

  sayViolation(text) {
    this.say(text, true, element('button', { type: 'button', onclick: () => this.go(Math.max(0, this.run.last - 3), true) }, 'Show the moment'));
  },

  // lookAhead runs a few more steps of the simulator's own run, so that the timeline soon has all of it.
  lookAhead() {
    const { run } = this;
    if (run.end || run.idle) return;
    run.reach(run.last + 3);
    this.drawn = run.last; // so that the timeline is drawn only now and then, see below
    const last = run.states[run.last];
    if (last.violation) this.sayViolation(`A check fails at step ${run.last}.`);
    if (run.end || last.violation || run.last % 50 < 3) this.timeline();
  },

  // Time

  play(on) {
    this.playing = on;
    this.until = null;
    $('play').classList.toggle('on', on);
    $('play').setAttribute('aria-label', on ? 'Pause' : 'Play');
    $('sentence').setAttribute('aria-live', on ? 'off' : 'polite');
    this.offer();
  },

  // offer labels the button below the note. It continues a run that waits, or opens the next scene.
  offer() {
    const { run, scene, step } = this;
    const ended = step >= run.last && (run.idle || run.end) || scene && step >= scene.steps;
    this.following = ended && scene && this.scenes[this.scenes.indexOf(scene) + 1];
    $('onward').hidden = !scene && !run.setup.break;
    $('onward').disabled = this.playing || (ended && !this.following);
    $('onward').textContent = this.following ? `Next: ${this.following.title}` : step <= (scene?.from ?? 0) ? 'Start' : 'Continue';
  },

  go(step, play = false) {
    this.play(play);
    this.run.reach(step);
    this.shown = this.run.states[Math.max(0, Math.min(step, this.run.last))].shown;
    this.draw();
  },

  // next plays one step.
  next() {
    this.play(false);
    const to = this.step + 1;
    this.run.reach(to);
    if (to > this.run.last) return this.draw();
    if (this.calm.matches) return this.go(to);
    this.until = this.run.states[to].shown;
  },

  tick(seconds) {
    if (!this.playing && this.until === null) return;
    const run = this.run;
    if (run.last < this.step + 20) run.reach(this.step + 40); // when a message leaves, it must be known when it arrives
    this.shown += seconds * Number($('speed').value);
    const note = this.scene && this.notes.find((n) => n.step > this.step); // a scene waits there for the reader
    const end = this.until ?? run.states[Math.min(note?.step ?? run.last, run.last)].shown;
    if (this.shown >= end) {
      this.shown = end;
      if (this.until !== null || note || run.end || run.idle) this.play(false);
      if (run.end && !run.states[run.last].violation) this.say(run.end);
    }
    this.draw();
  },

  draw() {
    const run = this.run;
    const step = run.stepAt(this.shown);
    const state = run.states[step];
    if (step !== this.step || run.last !== this.drawn) {
      this.step = step;
      this.drawn = run.last;
      this.stage.show(state);
      showGrid($('grid'), state);
      this.tell(state);
      this.timeline();
    }
    const shown = this.calm.matches ? state.shown : this.shown;
    const part = step < run.last ? (shown - state.shown) / (run.states[step + 1].shown - state.shown) : 0;
    this.stage.showTimers(state.timers, state.nextTimers ?? {}, part);
    this.stage.fly(state.flying, (m) => (this.calm.matches ? 0.5 : run.progress(m, shown)));
  },

  // tell says what happened, and why that is safe.
  tell(state) {
    const { run, step } = this;
    $('title').textContent = this.title;
    $('note').textContent = this.notes.findLast((n) => n.step <= step)?.text ?? this.text;
    $('count').textContent = `Step ${step}` + (state.at ? ` · ${(state.at / 1000).toFixed(1)} ms` : '');
    $('sentence').textContent = state.violation?.text ?? state.text;
    $('sentence').classList.toggle('wrong', Boolean(state.violation));
    $('submit').classList.toggle('waits', run.idle && !run.end && step === run.last);

    showConflict($('conflict'), state);
    this.offer();

    const broken = state.violation && this.breaks.find((b) => b.name === run.setup.break);
    const rule = this.rules[(broken || state).rule - 1];
    $('rule').hidden = !rule;
    if (rule) {
      const [summary, text] = $('rule').children;
      summary.textContent = `Rule ${rule.number}: ${rule.title}`;
      text.textContent = rule.text;
      $('rule').querySelector('a').hash = `rule-${rule.number}`;
    }
    $('values').replaceChildren(...state.values.slice(-2).map(({ value, state: how }) => element('li', {},
      element('span', {}, value), element('span', { class: 'soft' }, valueStates[how]))));
    this.listPast();
  },

  // listPast lists the steps before the present one, the latest first.
  listPast() {
    const { run, step } = this;
    const entry = (s) => element('li', { onclick: () => this.go(s.step) }, element('span', { class: 'mono' }, s.step), element('span', {}, s.text));
    const before = run.states[step - 1];
    if (before && before === this.listed) return;
    if (before && this.listed === run.states[step - 2]) { // the usual case: one step further
      $('past').prepend(entry(before));
      if ($('past').children.length > 40) $('past').lastChild.remove();
    } else {
      $('past').replaceChildren(...run.states.slice(Math.max(0, step - 40), step).reverse().map(entry));
    }
    this.listed = before;
  },

  timeline() {
    const { run, step } = this;
    const time = $('time');
    time.max = run.last;
    time.value = step;
    time.setAttribute('aria-valuetext', `Step ${step} of ${run.last}`);
    if (this.marked === run.states[run.last]) return;
    this.marked = run.states[run.last];
    const paths = {};
    for (const s of run.states) {
      const mark = marks[s.kind];
      if (mark) paths[mark] = (paths[mark] ?? '') + `M${s.step} 0V1`;
    }
    $('marks').setAttribute('viewBox', `0 0 ${Math.max(1, run.last)} 1`);
    $('marks').replaceChildren(...Object.entries(paths).map(([mark, d]) => svg('path', { class: mark, d })));
  },

  controls() {
    const button = (label, value, onclick) => element('li', {}, element('button', { type: 'button', value, onclick }, label));
    $('scenes').append(...this.scenes.map((s) => button(s.title, s.name, () => this.openScene(s))));
    $('breaks').append(...this.breaks.map((b) => button(b.title, b.name, () => this.find(b))));
    $('fresh').append(...[3, 5, 7].map((n) => button(n, n, () => this.openFresh(n))));
    $('legend').append(...legend());

    $('submit').addEventListener('submit', (event) => {
      event.preventDefault();
      const servers = [...this.run.states[this.step].servers.values()];
      const at = servers.find((s) => s.up && s.role === 'leader') ?? servers.find((s) => s.up) ?? servers[0];
      this.act({ do: 'submit', server: at.id });
    });
    $('partition').addEventListener('click', () => this.choose((menu, state) => menu.partition(state, $('partition').getBoundingClientRect())));
    $('healall').addEventListener('click', () => this.act({ do: 'healall' }));
    $('add').addEventListener('click', () => this.act({ do: 'add' }));
    $('onward').addEventListener('click', () => this.toggle());
    $('share').addEventListener('click', () => this.share());
    $('play').addEventListener('click', () => this.toggle());
    $('back').addEventListener('click', () => this.go(this.step - 1));
    $('next').addEventListener('click', () => this.next());
    $('time').addEventListener('input', () => this.go(Number($('time').value)));
    $('rule').addEventListener('toggle', () => { if ($('rule').open) this.play(false); });
    addEventListener('hashchange', () => this.followAddress());
    addEventListener('click', (event) => { // otherwise the space bar would press the button again
      if (event.detail > 0) event.target.closest('.choices button, .player button, .story button, .top button')?.blur();
    });
    addEventListener('keydown', (event) => {
      if (event.target.closest('input, select, [popover]') || event.ctrlKey || event.altKey || event.metaKey) return;
      if (event.key === ' ' && event.target.closest('button, summary')) return; // the key presses it
      const does = { ' ': () => this.toggle(), ArrowRight: () => this.next(), ArrowLeft: () => this.go(this.step - 1) }[event.key];
      if (!does) return;
      event.preventDefault();
      does();
    });
  },

  toggle() {
    const { run } = this;
    if (!this.playing && this.following) return this.openScene(this.following);
    if (!this.playing && (run.end || run.idle) && this.step === run.last) return this.go(this.scene?.from ?? 0, true);
    this.play(!this.playing);
  },
};

// What a client knows of its value.
const valueStates = { submitted: 'waits', decided: 'is decided', confirmed: 'is confirmed', unknown: 'is unknown' };

// The steps that the timeline marks, and how.
const marks = { fault: 'fault', lead: 'lead', campaign: 'lead', decide: 'decide', crash: 'fault', cut: 'fault', slow: 'fault', restart: 'repair', heal: 'repair', member: 'lead', violation: 'violation' };
