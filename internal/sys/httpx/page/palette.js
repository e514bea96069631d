'use strict';

// A Palette gives each value of a run a colour. The colours repeat, so a value always appears with its name.
class Palette {
  static size = 6; // the classes colour-0 to colour-5 of stage.css

  /** @type {Map<string, number>} */
  numbers = new Map();

  /**
   * Gives a new value the next colour. So the first values of a run differ, which a hash would not ensure.
   * @param {string} value
   */
  add(value) {
    if (!this.numbers.has(value)) this.numbers.set(value, this.numbers.size);
  }

  /**
   * Returns the class that sets the colour of a value.
   * @param {string} value
   */
  colour(value) {
    this.add(value);
    return `colour-${known(this.numbers, value) % Palette.size}`;
  }

  /**
   * Returns a value in its colour.
   * @param {string} value
   * @param {string} [ballot] of a vote for it
   * @param {string} [how] a class, see cellText
   */
  chip(value, ballot = '', how = '') {
    return element('span', { class: `chip ${value && this.colour(value)} ${how}` },
      element('b', {}, value), ballot && element('span', { class: 'mono' }, ballot));
  }

  /**
   * Returns a text in which the quoted values have their colours.
   * @param {string} text
   * @returns {(HTMLElement | string)[]}
   */
  mark(text) {
    return text.split(/(“.*?”)/).map((part) => {
      const value = part.slice(1, -1);
      return part.startsWith('“') && this.numbers.has(value) ? element('mark', { class: this.colour(value) }, value) : part;
    });
  }
}

/**
 * Reports whether a proposal has a value. The values of a batch are separated by commas.
 * @param {string | undefined} proposal
 * @param {string} value
 */
function contains(proposal, value) {
  return proposal === value || Boolean(proposal?.split(', ').includes(value));
}
