'use strict';

/** @type {Record<string, string>} The kinds of steps that the timeline marks, and how. */
const marks = {
  fault: 'fault', crash: 'fault', cut: 'fault', slow: 'fault', restart: 'repair', heal: 'repair',
  lead: 'lead', campaign: 'lead', member: 'lead', decide: 'decide', violation: 'violation',
};

// A Timeline shows the position in a run, and marks its important steps.
class Timeline {
  /** @type {State | undefined} the last step that the marks cover */
  marked;

  /**
   * @param {Run} run
   * @param {number} step
   */
  show(run, step) {
    const time = $('time', HTMLInputElement);
    time.max = String(run.last);
    time.valueAsNumber = step;
    time.setAttribute('aria-valuetext', `Step ${step} of ${run.last}`);
    if (this.marked === run.states[run.last]) return;
    this.marked = run.states[run.last];
    /** @type {Record<string, string>} */
    const paths = {};
    for (const s of run.states) {
      const mark = s.cause ? 'cause' : marks[s.kind];
      if (mark) paths[mark] = (paths[mark] ?? '') + `M${s.step} 0V1`;
    }
    const picture = $('marks', SVGElement);
    picture.setAttribute('viewBox', `0 0 ${Math.max(1, run.last)} 1`);
    picture.replaceChildren(...Object.entries(paths).map(([mark, d]) => svg('path', { class: mark, d })));
  }
}
