'use strict';

const cellText = { written: 'vote, not on disk yet', durable: 'vote on disk', decided: 'decided', empty: 'nothing yet' };

/**
 * Returns what a server has at an instance: a decided value, a vote, or nothing.
 * @param {Server} server
 * @param {number} instance
 * @returns {{value: string, ballot: string, how: keyof typeof cellText}} ballot is that of its vote for the value, if it has one
 */
function cell(server, instance) {
  const vote = server.votes.find((v) => v.instance === instance);
  if (instance <= server.applied) {
    const value = server.decided[instance - server.first] ?? '…'; // a server lists only its last values
    return { value, ballot: vote?.value === value ? vote.ballot : '', how: 'decided' };
  }
  if (vote) return { value: vote.value, ballot: vote.ballot, how: vote.durable ? 'durable' : 'written' };
  return { value: '', ballot: '', how: 'empty' };
}

/**
 * Draws the last instances of all servers into the grid: one row for each server, one column for each instance.
 * @param {State} state
 */
function showGrid({ servers: all, violation, palette }) {
  const table = $('grid');
  const servers = [...all.values()].filter((s) => s.kind !== 'proposer').sort((a, b) => a.id - b.id);
  const count = Math.max(2, Math.min(6, Math.floor((table.offsetWidth / scale() - 70) / 92)));
  let newest = Math.max(count, ...servers.flatMap((s) => [s.written, s.applied]));
  const wrong = violation?.instance;
  if (wrong) newest = Math.min(Math.max(newest, wrong), wrong + count - 1);
  const instances = Array.from({ length: count }, (_, i) => newest - count + 1 + i);

  /** @type {(server: Server, instance: number) => HTMLElement} */
  const box = (server, instance) => {
    const { value, ballot, how } = cell(server, instance);
    const differs = instance === wrong && violation?.servers.includes(server.id);
    const title = [value, ballot && `ballot ${ballot}`, cellText[how]].filter(Boolean).join(', ');
    return element('td', { title }, palette.chip(value, ballot, `${how} ${differs ? 'wrong' : ''}`));
  };
  table.replaceChildren(
    element('tr', {}, element('th', { scope: 'col' }, 'Instance'), ...instances.map((i) => element('th', { scope: 'col' }, i))),
    ...servers.map((s) => element('tr', { class: s.up ? '' : 'down' }, element('th', { scope: 'row' }, s.name), ...instances.map((i) => box(s, i)))));
}
