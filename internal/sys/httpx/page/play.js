'use strict';

// The name of the break that switches rule 5 off.
const ignoreVotes = 'ignore-votes';

// Page connects the run, the stage and what the user does.
class Page {
  shown = 0; // the time in the run that is shown, see Run
  step = -1; // the step that is shown
  drawn = -1; // the last step of the run when it was drawn
  read = -1; // the user has had time to read the sentence of this step, so the player does not wait for it
  playing = false;
  single = false; // the player runs, but only to the next step
  resume = false; // the player continues when the menu closes
  address = ''; // the part after # that this page has set
  /** @type {Scene | undefined} */
  scene;
  calm = matchMedia('(prefers-reduced-motion: reduce)');
  timeline = new Timeline();

  constructor() {
    this.run = new Run({ seed: 1, servers: 3 }); // until followAddress opens a run
    const { rules, scenes, breaks } = this.run.opened;
    this.rules = rules;
    this.scenes = scenes;
    this.breaks = breaks;
    this.story = new Story(this.run, scenes[0], () => {});
    this.stage = new Stage($('stage'), {
      openServer: (id, card) => this.choose((menu, state) => menu.server(state, id, card.getBoundingClientRect())),
      openLink: (a, b, event) => this.choose((menu, state) => menu.link(state, a, b, new DOMRect(event.clientX, event.clientY, 0, 0))),
      openMessage: (message, button) => this.choose((menu, state) => menu.message(state, message, button.getBoundingClientRect())),
    });
    this.menu = new Menu($('menu'), {
      act: (action) => this.act(action),
      closed: () => {
        if (this.resume) this.play(true);
        this.resume = false;
      },
    });
  }

  get state() { return this.run.states[this.step]; }

  /** The rule that is switched off in the run, if any. */
  get broken() { return this.breaks.find((b) => b.name === this.run.setup.break); }

  // Runs

  /**
   * @param {Setup} setup
   * @param {{scene?: Scene, step?: number, play?: boolean}} options
   */
  open(setup, { scene, step = 0, play = true } = {}) {
    const run = new Run(setup); // may throw; the present run then stays
    // The buttons offer steps that lie ahead. A run that the search has found is shorter than 200 steps.
    run.reach(Math.max(step, scene?.steps ?? (setup.break ? 200 : 0)));
    this.run = run;
    this.scene = scene;
    this.story = new Story(run, scene ?? { ...this.introduction(), notes: [] }, (to) => this.go(to));
    document.body.classList.toggle('fixed', Boolean(setup.simulator)); // it takes no actions
    say('');
    this.setAddress();
    this.step = -1;
    this.go(step, play);
    scrollTo({ top: 0 }); // on a phone, the choices are below the stage
  }

  // introduction returns the title and first text of a run that is not a scene.
  introduction() {
    const { broken, run: { setup } } = this;
    if (setup.simulator) return { title: `Run ${setup.seed} of the simulator`, text: '' };
    if (!broken) return { title: `${setup.servers} servers of your own`, text: 'Submit values, click on a server or on a link, and see if they ever disagree.' };
    const scene = this.sceneOf(setup);
    return { title: scene ? `“${scene.title}” without rule ${broken.rule}` : broken.title, text: `Rule ${broken.rule} is switched off. ${broken.text}` };
  }

  /**
   * Returns the scene that has the actions of a setup, if any.
   * @param {Setup} setup
   */
  sceneOf(setup) {
    /** @type {(s: Setup) => string} */
    const key = ({ seed, servers, actions }) => JSON.stringify([seed, servers, actions]);
    return this.scenes.find((s) => key(s.setup) === key(setup));
  }

  /**
   * Shows the introduction of a scene, or one of its steps. It then waits for the reader.
   * @param {Scene} scene
   */
  openScene(scene, step = 0) {
    this.open(scene.setup, { scene, step: step || scene.from, play: false });
  }

  /** @param {number} servers */
  openFresh(servers) {
    this.open({ seed: 1 + Math.floor(Math.random() * 1e6), servers });
  }

  /** Returns the state in which rule 5 keeps a leader from proposing its own value, or would if it were on. */
  keyStep() {
    const { setup, states } = this.run;
    if (setup.break) return states.find((s) => s.cause && setup.break === ignoreVotes);
    return states.find((s) => s.kind === 'adopt' && known(s.servers, s.server).wants?.some((value) => !contains(s.focus.choice?.must, value)));
  }

  /** Plays the same actions with rule 5 switched the other way, from the promises before the key step on. */
  replay() {
    const setup = { ...this.run.setup, break: this.broken ? '' : ignoreVotes };
    const step = Math.max(0, (this.keyStep()?.step ?? 0) - 3);
    this.open(setup, { scene: setup.break ? undefined : this.sceneOf(setup), step });
  }

  /** Goes to the cause of a violation. A failed check of the simulator has none, so its last steps are played. */
  showMoment() {
    const cause = this.run.states.find((s) => s.cause);
    this.go(cause?.step ?? this.run.last - 3, !cause);
  }

  /**
   * Takes an action at the step that is shown. A step that has begun is completed first, unless the
   * action concerns a message, which may arrive with that step.
   * @param {Action} action
   */
  act(action) {
    const { run, story } = this;
    if (action.do === 'submit') action.value ??= this.value();
    const ahead = !action.message && this.shown > this.state.shown && this.step + 1 === run.last ? 1 : 0;
    const at = this.step + ahead;
    try {
      run.act(at, action);
    } catch (error) {
      say(reasonOf(error), true);
      return;
    }
    say('');
    story.notes = story.notes.filter((n) => n.step <= at);
    if (this.scene) story.notes.push({ step: at + 1, text: 'From here on, this is your run.' });
    this.scene = undefined;
    this.setAddress();
    this.go(at + 1, true);
  }

  // value takes the value from its field. If there is none, it returns the next letter.
  value() {
    const field = $('value', HTMLInputElement);
    const typed = field.value.trim();
    field.value = '';
    return typed || String.fromCharCode(97 + (this.run.setup.actions.filter((a) => a.do === 'submit').length % 26));
  }

  /**
   * Opens a menu. Time stands still meanwhile.
   * @param {(menu: Menu, state: State) => void} open
   */
  choose(open) {
    this.resume ||= this.playing;
    this.play(false);
    open(this.menu, this.state);
  }

  // The address

  setAddress() {
    const { scene, run: { setup } } = this;
    this.address = scene ? `scene=${scene.name}` : `run=${encodeURIComponent(JSON.stringify(setup))}`;
    if (location.hash.slice(1) !== this.address) location.replace(`#${this.address}`);
    for (const b of $('scenes').querySelectorAll('button')) b.setAttribute('aria-current', String(scene?.name === b.value));
    for (const b of $('breaks').querySelectorAll('button')) b.setAttribute('aria-current', String(setup.break === b.value));
  }

  followAddress() {
    const text = location.hash.slice(1);
    if (text && text === this.address) return;
    try {
      const parts = new URLSearchParams(text.replaceAll('+', '%2B'));
      const scene = text ? this.scenes.find((s) => s.name === parts.get('scene')) : this.scenes[0];
      const step = Math.min(Math.max(0, Math.floor(Number(parts.get('step')))) || 0, 1e4);
      if (scene) return this.openScene(scene, step);
      const run = parts.get('run');
      if (run === null) throw new Error('it names neither a run nor a known scene');
      const setup = JSON.parse(run);
      this.open(setup, { step, play: !step && !setup.break });
    } catch (error) {
      this.openScene(this.scenes[0]);
      say(`The address of this page is damaged: ${reasonOf(error)}. Copy it again from where you got it. Until then, this is the first scene.`, true);
    }
  }

  // Time

  /** @param {boolean} on */
  play(on) {
    this.playing = on;
    this.single = false;
    $('play').classList.toggle('on', on);
    $('play').setAttribute('aria-label', on ? 'Pause' : 'Play');
    $('sentence').setAttribute('aria-live', on ? 'off' : 'polite');
    this.offer();
  }

  /** Reports whether the last step of the scene or run is shown. */
  get ended() {
    const { run, scene, step } = this;
    return step >= (scene?.steps ?? (run.idle || run.end ? run.last : Infinity));
  }

  /** The scene after the present one, once that has ended. */
  get following() { return this.ended && this.scene ? this.scenes[this.scenes.indexOf(this.scene) + 1] : undefined; }

  // offer shows the buttons below the note.
  offer() {
    const { run, scene, broken, following } = this;
    const onward = $('onward');
    onward.hidden = (!scene && !broken) || (this.ended && !following);
    const action = following ? `Next: ${following.title}` : this.step <= (scene?.from ?? 0) ? 'Start' : 'Continue';
    onward.textContent = this.playing ? 'Pause' : action; // a disabled button would lose the focus
    $('moment').hidden = !run.states[run.last].violation;
    $('replay').hidden = Boolean(run.setup.simulator) || !this.keyStep();
    $('replay').textContent = `Replay ${broken ? 'with' : 'without'} rule 5`;
  }

  toggle() {
    if (this.playing) return this.play(false);
    if (this.following) return this.openScene(this.following);
    if (this.ended) return this.go(this.scene?.from ?? 0, true);
    this.read = this.step;
    this.play(true);
  }

  /** @param {number} step */
  go(step, play = false) {
    this.read = -1;
    this.play(play);
    this.run.reach(step);
    this.shown = this.run.states[Math.max(0, Math.min(step, this.run.last))].shown;
    this.draw();
  }

  // back goes one step back. A step that is being played counts as taken.
  back() { this.go(this.single ? this.step : this.step - 1); }

  // next plays one step. A step that is being played is completed at once, so that each key press counts.
  next() {
    if (this.single) this.go(this.step + 1);
    this.play(false);
    const to = this.step + 1;
    this.run.reach(to);
    if (to > this.run.last) return this.draw();
    if (this.calm.matches) return this.go(to);
    this.read = this.step;
    this.single = true;
  }

  /** @param {number} seconds since the last call */
  tick(seconds) {
    const { run, step, state } = this;
    if (run.setup.simulator) this.lookAhead();
    if (!this.playing && !this.single) return;
    if (run.last < step + 20) run.reach(step + 40); // when a message leaves, it must be known when it arrives
    const next = run.states[step + 1];
    const hurry = next && step === this.read ? (next.shown - state.shown) / next.motion : 1;
    this.shown += seconds * hurry * Number($('speed', HTMLSelectElement).value);
    const stop = this.single ? next : run.states.slice(step + 1, step + 40).find((s) => this.story.noteOf(s));
    const end = (stop ?? run.states[run.last]).shown;
    if (this.shown >= end) {
      this.shown = end;
      if (stop || run.end || run.idle) this.play(false);
      if (!stop && run.end && !run.states[run.last].violation) say(run.end);
    }
    this.draw();
  }

  // lookAhead runs a few more steps of the simulator's own run, so that the timeline soon has all of it.
  lookAhead() {
    const { run } = this;
    if (run.end || run.idle) return;
    run.reach(run.last + 3);
    this.drawn = run.last; // so that the timeline is drawn only now and then, see below
    const { violation } = run.states[run.last];
    if (violation) {
      say(`A check fails at step ${run.last}.`, true);
      this.offer();
    }
    if (run.end || violation || run.last % 50 < 3) this.timeline.show(run, this.step);
  }

  draw() {
    const { run } = this;
    const step = run.stepAt(this.shown);
    const state = run.states[step];
    if (step !== this.step || run.last !== this.drawn || state !== this.stage.state) {
      this.step = step;
      this.drawn = run.last;
      this.stage.show(state);
      showGrid(state);
      // The violation and its cause name the rule that is switched off.
      const rule = ((state.violation || state.cause) && this.broken?.rule) || state.rule;
      this.story.tell(state, this.rules[rule - 1]);
      $('submit').classList.toggle('waits', run.idle && !run.end && step === run.last);
      this.offer();
      this.timeline.show(run, step);
    }
    const shown = this.calm.matches ? state.shown : this.shown;
    const part = step < run.last ? (shown - state.shown) / (run.states[step + 1].shown - state.shown) : 0;
    for (const card of this.stage.cards.values()) card.showTimer(state, part);
    this.stage.fly((m) => (this.calm.matches ? 0.5 : run.progress(m, shown)));
  }
}
