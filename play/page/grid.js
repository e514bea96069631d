'use strict';

const cellText = { written: 'vote, not on disk yet', durable: 'vote on disk', decided: 'decided', empty: 'nothing yet' };

/**
 * Returns what a server has at an instance: a decided value, a vote, or nothing.
 * @param {{decided: string[], first: number, votes: {instance: number, ballot: string, value: string, durable: boolean}[]}} server
 * @param {number} instance
 * @returns {{value: string, ballot: string, how: keyof cellText}} ballot is that of its vote for the value, if it has one
 */
function cell(server, instance) {
  const value = server.decided[instance - server.first];
  const vote = server.votes.find((v) => v.instance === instance);
  if (value !== undefined) return { value, ballot: vote?.value === value ? vote.ballot : '', how: 'decided' };
  if (vote) return { value: vote.value, ballot: vote.ballot, how: vote.durable ? 'durable' : 'written' };
  return { value: '', ballot: '', how: 'empty' };
}

/**
 * Draws the last instances of all servers into a table: one row for each server, one column for each instance.
 * @param {HTMLTableElement} table
 * @param {{servers: Map<number, object>, violation: ?{servers: number[], instance: number}}} state
 */
function showGrid(table, state) {
  const servers = [...state.servers.values()].filter((s) => s.kind !== 'proposer').sort((a, b) => a.id - b.id);
  const count = Math.max(2, Math.min(6, Math.floor((table.parentElement.clientWidth / scale() - 70) / 86)));
  let newest = Math.max(count, ...servers.flatMap((s) => [s.written, s.applied]));
  const wrong = state.violation?.instance;
  if (wrong) newest = Math.min(Math.max(newest, wrong), wrong + count - 1);
  const instances = Array.from({ length: count }, (_, i) => newest - count + 1 + i);

  const box = (server, instance) => {
    const { value, ballot, how } = cell(server, instance);
    const differs = instance === wrong && state.violation.servers.includes(server.id);
    return element('td', {}, element('span', { class: `cell ${how} ${differs ? 'wrong' : ''}`, title: [value, ballot && `ballot ${ballot}`, cellText[how]].filter(Boolean).join(', ') },
      element('b', {}, value), element('span', { class: 'mono' }, ballot)));
  };
  table.replaceChildren(
    element('tr', {}, element('th', { scope: 'col' }, 'Instance'), ...instances.map((i) => element('th', { scope: 'col' }, i))),
    ...servers.map((s) => element('tr', { class: s.up ? '' : 'down' }, element('th', { scope: 'row' }, s.name), ...instances.map((i) => box(s, i)))));
}

/**
 * Shows the two values of a violation side by side, or hides the box.
 * @param {HTMLElement} box
 * @param {{servers: Map<number, {name: string}>, violation: ?{servers: number[], values: string[], instance: number}}} state
 */
function showConflict(box, { servers, violation }) {
  box.hidden = !violation?.values.length;
  if (box.hidden) return;
  box.replaceChildren(...violation.values.map((value, i) => element('p', {},
    element('span', {}, `${servers.get(violation.servers[i]).name}, instance ${violation.instance}`), element('b', {}, value))));
}
