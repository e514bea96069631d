'use strict';

/**
 * Runs a function of the simulator. It throws the error that the simulator reports.
 * @template {keyof Results} Name
 * @param {Name} name
 * @param {unknown} argument
 * @returns {Results[Name]}
 */
function call(name, argument) {
  const answer = JSON.parse(paxos[name](JSON.stringify(argument)));
  if (answer.error) throw new Error(answer.error);
  return answer;
}

/**
 * Returns an entry that a map is known to have.
 * @template K, V
 * @param {Map<K, V>} map
 * @param {K} key
 * @returns {V}
 */
function known(map, key) {
  const value = map.get(key);
  if (value === undefined) throw new Error(`${key} is unknown`);
  return value;
}

// A Run is one run of the simulator: its setup, and a state of the cluster for each step.
//
// The page doesn't show simulated time as it passes, because a message takes less than a millisecond and
// the time until the next event can be a hundred times longer. Each state has a time `shown`, in seconds,
// at which a player of normal speed reaches it. A step lasts until its sentence is read.
class Run {
  static longest = 30_000; // steps, all of which stay in memory

  /** @type {State[]} */
  states = [];
  end = ''; // why the run cannot continue
  idle = false; // nothing happens until the next action
  palette = new Palette();

  /** @param {Setup} setup */
  constructor(setup) {
    this.setup = { break: '', ...setup, actions: [...(setup.actions ?? [])] };
    this.opened = this.begin(); // also has the scenes and rules, which are the same for all runs
  }

  begin() {
    this.states = [];
    this.end = '';
    this.idle = false;
    this.palette = new Palette();
    const opened = call('open', this.setup);
    this.add(opened.frames);
    return opened;
  }

  get last() { return this.states.length - 1; }

  /**
   * Runs the simulator until the given step, if there is one.
   * @param {number} step
   */
  reach(step) {
    while (this.last < step && !this.end && !this.idle) {
      const { frames, end } = call('step', Math.min(step - this.last, 1000));
      this.add(frames);
      this.end = end || (this.last >= Run.longest ? 'The page can hold no more steps of this run. Go back to an earlier step, or choose another run.' : '');
      this.idle = frames.length === 0;
    }
  }

  /**
   * Takes an action after the given step. What had happened later is forgotten, unless the action fails.
   * @param {number} step
   * @param {Action} action
   */
  act(step, action) {
    const { last, setup: { actions } } = this;
    if (step < last) this.repeat(actions.filter((a) => (a.step ?? 0) < step), step);
    try {
      const taken = { step, ...action };
      const { frames } = call('act', taken);
      this.setup.actions.push(taken);
      this.add(frames);
      this.idle = false;
    } catch (error) {
      if (step < last) this.repeat(actions, last);
      throw error;
    }
  }

  /**
   * @param {Action[]} actions
   * @param {number} step
   */
  repeat(actions, step) {
    this.setup.actions = actions;
    this.begin();
    this.reach(step);
  }

  /** @param {Frame[]} frames */
  add(frames) {
    for (const frame of frames) {
      const before = this.states.at(-1);
      let motion = 0;
      let shown = 0;
      if (before) {
        const timeout = timesOut(before, frame);
        motion = timeout ? 2.5 : motionTime(frame.at - before.at);
        shown = before.shown + Math.max(motion, readingTime(before.text));
        before.nextTimers = timeout ? { ...frame.timers, [frame.server]: 0 } : frame.timers;
      }
      const servers = new Map(before?.servers);
      for (const s of frame.servers ?? []) servers.set(s.id, s);
      // Colours are given in the order of the run, so that they do not depend on the steps that were looked at.
      for (const { value } of [...frame.values ?? [], ...frame.sent ?? []]) if (value) this.palette.add(value);
      const flying = flights(before?.flying ?? [], frame, shown);
      this.states.push({ ...frame, shown, motion, servers, flying, palette: this.palette });
    }
  }

  /**
   * Returns the step that is shown at a time.
   * @param {number} shown
   */
  stepAt(shown) {
    let low = 0;
    let high = this.last;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.states[middle].shown <= shown) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /**
   * Returns which part of its way a message has covered, from 0 to 1.
   * @param {Flight} message
   * @param {number} shown
   */
  progress(message, shown) {
    const last = this.states[this.last];
    const end = message.end ?? last.shown + motionTime(message.arrives - last.at);
    return Math.min(1, Math.max(0, (shown - message.start) / (end - message.start)));
  }
}

/**
 * Returns the messages in flight after a frame, and ends the flights of the others.
 * @param {Flight[]} earlier
 * @param {Frame} frame
 * @param {number} shown the time of the frame
 */
function flights(earlier, frame, shown) {
  const gone = new Set([...frame.arrived ?? [], ...frame.dropped ?? []]);
  const flying = [];
  for (const m of earlier) {
    if (gone.has(m.id) || (m.lost && m.arrives <= frame.at)) m.end = shown;
    else flying.push(m);
  }
  for (const m of frame.sent ?? []) {
    if (m.from !== m.to) flying.push({ ...m, start: shown, end: null });
  }
  return flying;
}

/**
 * Reports whether an election timer runs out between two steps.
 * @param {State} before
 * @param {Frame} frame
 */
const timesOut = (before, frame) => before.timers[frame.server] > 50 && Boolean(frame.sent?.some((m) => m.type === 'PreVote'));

/**
 * Returns in how many seconds the page shows a move that took some microseconds.
 * @param {number} microseconds
 */
const motionTime = (microseconds) => Math.min(1.2, Math.max(0.4, microseconds / 500));

/**
 * Returns how many seconds a reader needs for a text: 240 words a minute, and a glance at the stage.
 * @param {string} text
 */
const readingTime = (text) => 0.5 + text.split(/\s+/).length / 4;
