'use strict';

// call runs a function of the simulator. It throws the error that the simulator reports.
function call(name, argument) {
  const answer = JSON.parse(globalThis.paxos[name](JSON.stringify(argument)));
  if (answer.error) throw new Error(answer.error);
  return answer;
}

// A Run is one run of the simulator: its setup, and a state of the cluster for each step.
//
// The page doesn't show simulated time as it passes, because a message takes less than a millisecond and
// the time until the next event can be a hundred times longer. Each state has a time `shown`, in seconds,
// at which a player of normal speed reaches it.
class Run {
  static longest = 30_000; // steps, all of which stay in memory

  constructor(setup) {
    this.setup = { break: '', ...setup, actions: [...(setup.actions ?? [])] };
    this.begin();
  }

  begin() {
    this.states = [];
    this.end = ''; // why the run cannot continue
    this.idle = false; // nothing happens until the next action
    this.add(call('open', this.setup).frames);
  }

  get last() { return this.states.length - 1; }

  // reach runs the simulator until the given step, if there is one.
  reach(step) {
    while (this.last < step && !this.end && !this.idle) {
      const { frames, end } = call('step', Math.min(step - this.last, 1000));
      this.add(frames);
      this.end = end || (this.last >= Run.longest ? 'The page can hold no more steps of this run. Go back to an earlier step, or choose another run.' : '');
      this.idle = frames.length === 0;
    }
  }

  // act takes an action after the given step. What had happened later is forgotten, unless the action fails.
  act(step, action) {
    const { last, setup: { actions } } = this;
    if (step < last) this.repeat(actions.filter((a) => a.step < step), step);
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

  repeat(actions, step) {
    this.setup.actions = actions;
    this.begin();
    this.reach(step);
  }

  add(frames) {
    for (const frame of frames) {
      for (const list of ['sent', 'arrived', 'dropped', 'servers', 'cuts', 'values']) frame[list] ??= [];
      const before = this.states.at(-1);
      const shown = before ? before.shown + (timesOut(before, frame) ? 2.5 : pace(frame.at - before.at)) : 0;
      const servers = new Map(before?.servers);
      for (const s of frame.servers) servers.set(s.id, s);

      const gone = new Set([...frame.arrived, ...frame.dropped]);
      const flying = [];
      for (const m of before?.flying ?? []) {
        if (gone.has(m.id) || (m.lost && m.arrives <= frame.at)) m.end = shown;
        else flying.push(m);
      }
      for (const m of frame.sent) {
        if (m.from === m.to) continue;
        flying.push({ ...m, start: shown, end: null });
      }
      if (before) before.nextTimers = timesOut(before, frame) ? { ...frame.timers, [frame.server]: 0 } : frame.timers;
      this.states.push({ ...frame, shown, servers, flying, violation: frame.violation ?? before?.violation });
    }
  }

  // stepAt returns the step that is shown at a time.
  stepAt(shown) {
    let low = 0, high = this.last;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (this.states[middle].shown <= shown) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  // progress returns which part of its way a message has covered, from 0 to 1.
  progress(message, shown) {
    const last = this.states[this.last];
    const end = message.end ?? last.shown + pace(message.arrives - last.at);
    return Math.min(1, Math.max(0, (shown - message.start) / (end - message.start)));
  }
}

/**
 * Reports whether an election timer runs out between two steps.
 * @param {{timers: Object<number, number>}} before
 * @param {{server: number, sent: {type: string}[]}} frame
 */
const timesOut = (before, frame) => before.timers[frame.server] > 50 && frame.sent.some((m) => m.type === 'PreVote');

// pace returns for how many seconds a player of normal speed shows a step that took some microseconds.
function pace(microseconds) {
  return Math.min(1.2, Math.max(0.4, microseconds / 500));
}
