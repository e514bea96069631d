'use strict';

// What a client knows of its value.
const valueStates = { submitted: 'waits', decided: 'is decided', confirmed: 'is confirmed', unknown: 'is unknown' };

/**
 * Shows a message until the next one. Without a text, it removes the last one.
 * @param {string} text
 * @param {boolean} bad
 * @param {...Node} more
 */
function say(text, bad = false, ...more) {
  const box = $('message');
  box.hidden = !text;
  box.classList.toggle('bad', bad);
  box.replaceChildren(text, ...more);
  box.scrollIntoView({ block: 'nearest' }); // on a phone, the buttons that cause it are far below
}

// A Story has the words for a run: the sentence of each step, the notes, the rules and the terms.
class Story {
  static listed = 40; // earlier steps

  terms = new Terms();
  /** @type {State | undefined} the latest step in the list of earlier ones */
  latest;

  /**
   * @param {Run} run
   * @param {{title: string, text: string, notes: Note[]}} words text is shown until the first note
   * @param {(step: number) => void} go handles a click on an earlier step
   */
  constructor(run, { title, text, notes }, go) {
    this.run = run;
    this.title = title;
    this.text = text;
    this.notes = notes;
    this.go = go;
  }

  /**
   * Returns the note of a step, if it has one. The player waits there for the reader.
   * @param {State} state
   */
  noteOf(state) { return state.note ?? this.notes.find((n) => n.step === state.step)?.text; }

  /**
   * Tells what happened in a step, and why that is safe.
   * @param {State} state
   * @param {Rule} [rule] on which the step rests
   */
  tell(state, rule) {
    const { step, palette } = state;
    const noted = this.run.states.findLast((s) => s.step <= step && this.noteOf(s));
    $('title').textContent = this.title;
    $('note').replaceChildren(...palette.mark((noted && this.noteOf(noted)) ?? this.text));
    $('count').textContent = `Step ${step}` + (state.at ? ` · ${(state.at / 1000).toFixed(1)} ms` : '');
    $('sentence').replaceChildren(...palette.mark(state.text));
    $('sentence').classList.toggle('wrong', Boolean(state.violation));
    $('rule').hidden = !rule;
    $('rule-title').textContent = rule ? `Rule ${rule.number}: ${rule.title}` : '';
    $('rule-text').textContent = rule?.text ?? '';
    $('rule-link', HTMLAnchorElement).hash = `rule-${rule?.number}`;
    $('values').replaceChildren(...(state.values ?? []).slice(-2).map(({ value, state: how }) => element('li', {},
      palette.chip(value), element('span', { class: 'soft' }, valueStates[how]))));
    this.define(step);
    this.listPast(step);
  }

  /** @param {number} step */
  define(step) {
    const visible = ['stage', 'sentence', 'note', $('rule', HTMLDetailsElement).open ? 'rule' : 'rule-title'];
    $('terms').replaceChildren(...this.terms.at(step, visible.map((id) => $(id).textContent).join(' ')));
  }

  /**
   * Lists the steps before the present one, the latest first.
   * @param {number} step
   */
  listPast(step) {
    const { states } = this.run;
    /** @type {(s: State) => HTMLElement} */
    const entry = (s) => element('li', { onclick: () => this.go(s.step) }, element('span', { class: 'mono' }, s.step), element('span', {}, s.text));
    const before = states[step - 1];
    if (before && before === this.latest) return;
    if (this.latest && this.latest === states[step - 2]) { // the usual case: one step further
      $('past').prepend(entry(before));
      $('past').children[Story.listed]?.remove();
    } else {
      $('past').replaceChildren(...states.slice(Math.max(0, step - Story.listed), step).reverse().map(entry));
    }
    this.latest = before;
  }
}
