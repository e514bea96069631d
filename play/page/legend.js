'use strict';

/**
 * Returns the entries of the legend.
 * @returns {HTMLElement[]}
 */
function legend() {
  const entry = (picture, name, text, kind = '') => element('li', { class: kind }, picture, name ? element('b', {}, name) : '', element('span', { class: 'soft' }, text));
  return [
    ...Object.entries(messageTypes).filter(([, { says }]) => says).map(([type, { says }]) => entry(sign(type), type, says)),
    entry(sign('PreVote'), '', 'grey: other messages'),
    entry(sign('Accept'), '', 'red outline: it is lost', 'lost'),
    entry(element('b', { class: 'mono' }, '2.1'), '', 'a ballot: round 2, of server 1'),
    entry(element('span', { class: 'timer runs' }), '', 'time until an election'),
    ...['written', 'durable', 'decided'].map((how) => entry(element('span', { class: `cell ${how}` }), '', cellText[how])),
    entry(element('span', { class: 'cell wrong' }), '', 'servers disagree'),
  ];
}
