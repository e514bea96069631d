'use strict';

/**
 * Returns the entries of the legend.
 * @returns {HTMLElement[]}
 */
function legend() {
  /** @type {(picture: Element, name: string, text: string, kind?: string) => HTMLElement} */
  const entry = (picture, name, text, kind = '') => element('li', { class: kind }, picture, name ? element('b', {}, name) : '', element('span', { class: 'soft' }, text));
  /** @type {(how: string) => HTMLElement} */
  const chip = (how) => element('span', { class: `chip ${how}` });
  return [
    ...Object.entries(messageTypes).flatMap(([type, { says }]) => (says ? [entry(sign(type), type, says)] : [])),
    entry(sign('PreVote'), '', 'other messages'),
    entry(sign('Accept'), '', 'lost', 'lost'),
    entry(element('b', { class: 'mono' }, '2.1'), '', 'a ballot: round 2, of server 1'),
    entry(element('span', { class: 'timer runs' }), '', 'time until an election'),
    entry(chip('colour-0 written'), '', cellText.written),
    entry(chip('colour-0 durable'), '', cellText.durable),
    entry(chip('colour-0 decided'), '', cellText.decided),
    entry(chip('colour-0 decided wrong'), '', 'servers disagree'),
  ];
}
