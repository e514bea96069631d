'use strict';

const definitions = {
  instance: 'one numbered place in the list. Paxos decides one value for each.',
  proposer: 'the role that asks for promises and votes. The leader has it.',
  acceptor: 'the role that promises and votes, and keeps both on its disk.',
  learner: 'the role that counts votes, and so learns what is decided.',
};

// Terms defines each term of Paxos at the step of a run at which the reader first sees it.
class Terms {
  static lasts = 3; // steps, which gives the time to read a definition

  /** @type {Map<string, number>} the first step, by term */
  seen = new Map();

  /**
   * Returns the definitions that belong to a step.
   * @param {number} step
   * @param {string} text what the page shows at this step
   */
  at(step, text) {
    const lower = text.toLowerCase();
    return Object.entries(definitions).flatMap(([term, definition]) => {
      if (lower.includes(term)) this.seen.set(term, Math.min(step, this.seen.get(term) ?? step));
      const age = step - (this.seen.get(term) ?? Infinity);
      return age >= 0 && age < Terms.lasts ? [element('li', {}, element('dfn', {}, term), `: ${definition}`)] : [];
    });
  }
}
