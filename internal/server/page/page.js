'use strict';

const number = new Intl.NumberFormat('en');
const shownEntries = 20;
// In milliseconds. A server waits 10 s for a majority, and at most 1.5 s for its own status.
const requestTimeout = 15000, statusTimeout = 4000;

// put sets a text, unless it is there already: what a user has selected stays selected, and nothing is read out twice.
/** @type {(e: Element, text: string) => void} */
const put = (e, text) => { if (e.textContent !== text) e.textContent = text; };
/** @type {(id: string, text: string) => void} */
const show = (id, text) => put($(id), text);
/** @type {(text: string, length: number) => string} */
const shortened = (text, length) => (text.length > length ? `${text.slice(0, length)}…` : text);

/** @param {number} n */
function bytes(n) {
  if (n < 0) return 'unknown';
  const units = ['B', 'KB', 'MB', 'GB', 'TB', 'PB'];
  let i = 0;
  for (; n >= 999.5 && i < units.length - 1; i++) n /= 1000;
  return `${n < 9.95 && i ? n.toFixed(1) : n.toFixed(0)} ${units[i]}`;
}

// The token stays in this tab.
let token = '';
try { token = sessionStorage.getItem('token') ?? ''; } catch { /* blocked: it has to be typed again */ }

/** @param {string} text */
function useToken(text) {
  token = text;
  try { sessionStorage.setItem('token', token); } catch { /* blocked */ }
}

// Behind a proxy, the page and the API share a path prefix.
const base = location.origin + location.pathname.replace(/\/+$/, '');

/** @type {?string} */
let cluster = null; // the founding id in the last response, or else the cluster id

// A Refusal is an error that the server reports.
class Refusal extends Error {
  /**
   * @param {number} status
   * @param {{message: string, code?: string, outcome?: string, unsent?: boolean, first?: number}} reason
   */
  constructor(status, { message, code, outcome, unsent, first }) {
    super(message);
    this.status = status;
    this.code = code;
    this.outcome = outcome;
    this.unsent = unsent;
    this.first = first;
  }
}

/**
 * Sends a request to this server. It returns the text of the response, and the headers that name its cluster.
 * It throws a Refusal, or an Error if the server does not answer.
 * @param {string} path
 * @param {{method?: string, headers?: Record<string, string>, body?: string, timeout?: number}} options
 */
async function ask(path, { timeout = requestTimeout, ...options } = {}) {
  const headers = {
    ...options.headers,
    ...(options.body && { 'Content-Type': 'application/json' }),
    ...(token && { Authorization: `Bearer ${token}` }),
  };
  let answer, text;
  try {
    answer = await fetch(base + path, { ...options, headers, signal: AbortSignal.timeout(timeout) });
    text = await beginningOf(answer);
  } catch {
    throw new Error('This server does not answer');
  }
  const origin = Object.fromEntries([...answer.headers].filter(([name]) => name === 'paxos-cluster' || name === 'paxos-founding'));
  cluster = origin['paxos-founding'] ?? origin['paxos-cluster'] ?? cluster;
  if (answer.ok) return { text, origin };
  let reason;
  try { reason = JSON.parse(text).error; } catch { /* the page of a proxy */ }
  if (!reason?.message) throw new Error(`This server does not answer: a proxy reports status ${answer.status}`);
  throw new Refusal(answer.status, reason);
}

/**
 * Returns the text of a response. One with large values is cut off, and its last line ended.
 * @param {Response} answer
 */
async function beginningOf(answer) {
  if (!answer.body) return '';
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  while (text.length < 500000 || text.slice(-400).includes('\n')) {
    const { done, value } = await reader.read();
    if (done) return text;
    text += value;
  }
  reader.cancel();
  return `${text}\n`;
}

// Status

/** @type {?{status: Status, at: number}} */
let before = null; // the last status, and when it came
/** @type {?number} */
let rate = null;
let locked = false; // the server has refused the token
let serving = false; // by the last status, this server takes appends
let reading = false; // a request for entries is in flight

async function refresh() {
  if (locked) return showReadiness();
  const sent = token;
  /** @type {Status} */
  let status;
  try {
    status = JSON.parse((await ask('/v1/status', { timeout: statusTimeout })).text);
  } catch (error) {
    return sent === token && refused(error); // the user may have typed another one meanwhile
  }
  $('unlock').hidden = !status.read_only;
  $('append').hidden = Boolean(status.read_only);
  if (status.read_only) show('without', 'This page is read-only. To append values, enter the servers’ token.');
  $('cluster').hidden = false;
  $('cluster').classList.remove('silent');
  $('others').hidden = true;
  const now = performance.now();
  if (before && before.status.uptime_ms <= status.uptime_ms) {
    const measured = (status.length - before.status.length) / ((now - before.at) / 1000);
    rate = rate === null ? measured : rate + (measured - rate) / 3;
  }
  before = { status, at: now };
  showStatus(status);
  if ($('list').hidden || reading) return;
  // Large entries may take long, and must not delay the next status. After an error, the next refresh asks again.
  reading = true;
  showEntries(status.first, status.length).catch(() => {}).finally(() => { reading = false; });
}

/**
 * Shows why there is no status. Without the token, only whether the server is ready can be seen.
 * @param {unknown} error
 */
async function refused(error) {
  serving = false;
  warn([]);
  if (!(error instanceof Refusal) || error.status !== 401) {
    state('bad', error instanceof Refusal ? `This server refuses: ${error.message}` : `${reasonOf(error)}. If its process has ended, the last line of its log has the reason.`);
    $('cluster').classList.add('silent'); // the form stays, with its text and the outcome of the last append
    if (before) showOthers(before.status);
    return;
  }
  $('cluster').hidden = true;
  $('others').hidden = true;
  locked = !token; // after a wrong token, find out what can be seen without one
  $('unlock').hidden = false;
  if (token) $('refused').hidden = false;
  useToken('');
  show('without', 'The servers require a token. Without it, this page shows only whether this server works.');
  $('token').focus();
  await showReadiness();
}

/** @type {(m: Member, text: string) => HTMLElement} */
const linkTo = (m, text) => element('a', { href: `${location.protocol}//${m.address}/` }, text);

/**
 * Links to the other members, in place of a status.
 * @param {Status} s the last one
 */
function showOthers(s) {
  show('self', `server ${s.id}, ${s.address}`);
  const others = s.members.filter((m) => m.id !== s.id);
  if (!$('others').hidden || !others.length) return; // a link that has the focus keeps it
  $('others').hidden = false;
  $('others').replaceChildren('The cluster may work without it. Try ',
    ...others.flatMap((m, i) => [linkTo(m, `server ${m.id} (${m.address})`), i < others.length - 1 ? ' or ' : '.']));
}

async function showReadiness() {
  try {
    await ask('/readyz', { timeout: statusTimeout });
    state('good', 'This server works, knows a leader, and is up to date.');
  } catch (reason) {
    state('bad', reason instanceof Refusal ? `This server is not ready: ${reason.message}` : 'This server does not answer.');
  }
}

/**
 * @param {'good' | 'bad'} how
 * @param {string} text
 */
function state(how, text) {
  $('state').className = `state ${how}`;
  show('state', text);
}

/** @type {(s: Status) => boolean} */
const sick = (s) => Boolean(s.problem) && !s.removed && s.condition !== 'electing';
/** @type {(s: Status) => number[]} */
const lowPeers = (s) => s.peers.filter((p) => p.low).map((p) => p.id);
/** @type {(text: string) => string} */
const sentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}.`;

/** @param {Status} s */
function showStatus(s) {
  const peer = (/** @type {number} */ id) => s.peers.find((p) => p.id === id);
  const connected = (/** @type {number} */ id) => id === s.id || Boolean(peer(id)?.connected);
  const voters = s.members.filter((m) => m.voter);
  const reached = voters.filter((m) => connected(m.id)).length;
  // A follower needs only its leader, which steps down without a majority.
  const majority = reached > voters.length / 2 || Boolean(s.leader) && !s.leads && connected(s.leader);
  const slow = s.peers.some((p) => p.connected && p.bad);
  const serves = majority && Boolean(s.leader) && !s.removed && !s.full && !sick(s);
  if (serves && !serving) clearAppendError();
  serving = serves;

  if (s.removed) state('bad', 'This server was removed from the cluster.');
  else if (!majority) state('bad', `Nothing can be appended here: only ${reached} of ${voters.length} voters are connected.`);
  else if (sick(s)) state('bad', 'This server cannot do its part.');
  else if (!s.leader) state('bad', 'The servers are electing a leader.');
  else if (reached <= voters.length / 2) state('bad', `Server ${s.leader} leads, but this server reaches only ${reached} of ${voters.length} voters.`);
  else if (slow) state('bad', `Server ${s.leader} leads, but this server has a bad link to ${s.peers.filter((p) => p.bad).length} of ${s.peers.length} peers.`);
  else if (lowPeers(s).length) state('bad', `Server ${s.leader} leads, but disk space is low on server ${lowPeers(s).join(' and ')}.`);
  else state(s.full ? 'bad' : 'good', `Server ${s.leader} leads, and ${reached} of ${voters.length} voters are connected.`);

  document.title = `${s.address} – Paxos list`;
  show('self', `server ${s.id}, ${s.address}, release ${s.version.split(' ')[0]}, up for ${duration(s.uptime_ms)}`);
  show('length', number.format(s.length));
  show('first', number.format(s.first));
  $('front').hidden = !s.first;
  showRetention(s.retention);
  show('rate', rate === null ? '…' : number.format(rate < 10 ? Math.round(rate * 10) / 10 : Math.round(rate)));
  show('leader', s.leader ? `server ${s.leader}` : 'none');
  show('ballot', s.ballot);
  show('disk', bytes(s.log_bytes + s.database_bytes));
  show('free', bytes(s.free_bytes));

  const applied = (/** @type {number} */ id) => (id === s.id ? s.applied : connected(id) && peer(id)?.applied) || undefined;
  const furthest = Math.max(s.decided, s.applied);
  const rows = $('members').children;
  while (rows.length > s.members.length) rows[0].remove();
  while (rows.length < s.members.length) $('members').append(element('tr', {}, ...Array.from({ length: 6 }, () => element('td'))));
  s.members.forEach((m, i) => {
    const known = applied(m.id), p = peer(m.id);
    [
      String(m.id), m.address, !connected(m.id) ? [m.kind, 'unreachable'].filter(Boolean).join(', ') : m.id === s.leader ? 'leader' : roleOf(m),
      known === undefined ? '–' : number.format(known), known === undefined ? '–' : number.format(Math.max(0, furthest - known)),
      m.id === s.id ? '–' : !connected(m.id) ? 'none' : p?.bad ? 'bad' : p?.queued_bytes ? `${bytes(p.queued_bytes)} queued` : 'good',
    ].forEach((text, column) => put(rows[i].children[column], text));
    rows[i].classList.toggle('self', m.id === s.id);
    rows[i].lastElementChild?.classList.toggle('bad', !connected(m.id) || Boolean(p?.bad));
  });
  const leader = s.members.find((m) => m.id === s.leader);
  $('elsewhere').hidden = s.leads || !leader;
  if (leader && !s.leads && $('elsewhere').dataset.at !== leader.address) {
    $('elsewhere').dataset.at = leader.address;
    $('elsewhere').replaceChildren('Only the leader knows how far the others are: see the ', linkTo(leader, `page of server ${leader.id}`), '.');
  }
  $('list').hidden = s.members.some((m) => m.id === s.id && m.kind === 'witness');
  warn(warnings(s, connected, majority));
}

/** @param {Status['retention']} policy */
function showRetention(policy) {
  const limits = [
    policy.max_bytes && bytes(policy.max_bytes),
    policy.max_entries && `${number.format(policy.max_entries)} ${policy.max_entries === 1 ? 'entry' : 'entries'}`,
    policy.max_age_seconds && `an age of ${duration(1000 * policy.max_age_seconds)}`,
  ].filter(Boolean);
  $('retention').hidden = !limits.length;
  show('retention', `The oldest entries are trimmed beyond ${limits.join(' or ')}.`);
}

/**
 * Returns the role of a member that does not lead.
 * @param {Member} m
 */
function roleOf(m) {
  if (m.kind === 'learner' || m.kind && m.voter) return m.kind;
  return m.voter ? 'follower' : 'catching up';
}

/** @param {number} ms */
function duration(ms) {
  const seconds = Math.floor(ms / 1000), minutes = Math.floor(seconds / 60), hours = Math.floor(minutes / 60), days = Math.floor(hours / 24);
  return days ? `${days} d ${hours % 24} h` : hours ? `${hours} h ${minutes % 60} min` : minutes ? `${minutes} min` : `${seconds} s`;
}

/**
 * Returns the warning about a peer that is connected, but answers late or not at all.
 * @param {Peer} peer
 * @returns {string[]} the problem and its remedy
 */
function linkWarning(peer) {
  const seconds = (peer.round_trip_ms / 1000).toFixed(1);
  return [`The link to server ${peer.id} is bad: round trip ${seconds} s, backlog ${bytes(peer.backlog_bytes ?? 0)}.`,
    'Check the network between the two servers, and their load. To see all bad links, run: paxos status FILE'];
}

/**
 * Returns what is wrong, each with its remedy.
 * @param {Status} s
 * @param {(id: number) => boolean} connected
 * @param {boolean} majority
 */
function warnings(s, connected, majority) {
  const all = [];
  if (s.problem && sick(s)) {
    const [what, ...remedy] = s.problem.split('; ').map(sentence);
    if (s.catch_up && s.catch_up.left_ms >= 0) remedy.unshift(`It is ${s.catch_up.percent} % done, with about ${duration(s.catch_up.left_ms)} left.`);
    if (s.stale_ms > 5000) remedy.push(`It was last up to date ${duration(s.stale_ms)} ago. Linearizable reads wait; others return old data.`);
    all.push([what, remedy.join(' ')]);
  }
  if (s.removed) all.push(['This server was removed.', 'Stop it. Its store is not needed any more.']);
  for (const m of s.members) {
    if (s.peers.some((p) => p.id === m.id && p.wrong_token)) {
      all.push([`Wrong token between this server and server ${m.id} (${m.address}).`, 'Give all servers the same token files.']);
      continue;
    }
    if (s.removed || connected(m.id)) continue;
    const remedy = m.kind ? `remove it, and add a new ${m.kind}: paxos member remove FILE ${m.id}; paxos member add FILE HOST:PORT --${m.kind}`
      : `put a new server in its place: paxos member replace FILE ${m.id} HOST:PORT`;
    all.push([`Server ${m.id} (${m.address}) is not connected.`,
      majority ? `If it has stopped, start it again on its own store. If its disk is lost, ${remedy}`
        : 'Start it again on its own store. With a majority the cluster continues, and nothing that was acknowledged is lost.']);
  }
  if (!s.removed) all.push(...s.peers.filter((p) => p.connected && p.bad).map(linkWarning));
  for (const id of lowPeers(s)) {
    all.push([`The disk of server ${id} is nearly full.`, 'Free space on it. To see how many more servers may fail, run: paxos status FILE']);
  }
  if (s.full) {
    all.push(['Appends are refused, because no majority of the voters runs and has disk space.',
      'Start the voters that are down, free disk space, or drop old values: paxos trim FILE --before N. Appends then resume automatically.']);
  }
  if (s.integrity.problem) {
    all.push([s.integrity.needs_operator ? 'The store of this server needs an operator.' : 'The store of this server waits for its peers.',
      sentence(s.integrity.problem)]);
  }
  if (s.only_copy) {
    all.push(['The disk of this server may have the only copy of older values.',
      'Keep it, and start or replace the other full server.']);
  }
  return all;
}

/** @param {string[][]} all problems, each with its remedy */
function warn(all) {
  const text = JSON.stringify(all);
  if ($('warnings').dataset.shown === text) return; // a selection in it stays
  $('warnings').dataset.shown = text;
  $('warnings').replaceChildren(...all.map(([what, remedy]) => element('div', { class: 'message' }, what, element('p', {}, remedy))));
}

// The list

let next = 0; // the index after the last entry that is shown
/** @type {?string} */
let shownCluster = null; // that these entries belong to

/**
 * @param {number} first
 * @param {number} length
 */
async function showEntries(first, length) {
  if (next > length || shownCluster !== cluster) {
    $('entries').replaceChildren();
    next = 0;
    shownCluster = cluster;
  }
  let from = Math.max(next, length - shownEntries), text = '';
  // A policy can overtake the page between two requests. The error has the new first index.
  for (let tries = 0; tries < 3; tries++) {
    from = Math.max(from, first);
    if (from === length) break;
    try {
      ({ text } = await ask(`/v1/list?from=${from}&limit=${from < length ? length - from : shownEntries}&consistency=local&format=ndjson`));
      break;
    } catch (error) {
      if (!(error instanceof Refusal) || error.first === undefined) throw error;
      first = error.first;
    }
  }
  for (const entry of $('entries').querySelectorAll('li')) {
    if (Number(entry.firstChild?.textContent) < first) entry.remove();
  }
  const lines = text.split('\n').slice(0, -1); // as they are: a number can be too long for JavaScript
  lines.forEach((line, i) => $('entries').prepend(element('li', {},
    element('span', {}, from + i), element('span', {}, shortened(line, 300)))));
  next = from + lines.length;
  while ($('entries').children.length > shownEntries) $('entries').lastChild?.remove();
}

$('unlock').addEventListener('submit', (event) => {
  event.preventDefault();
  useToken($('token', HTMLInputElement).value);
  $('token', HTMLInputElement).value = '';
  $('refused').hidden = true;
  locked = false;
  refreshSoon();
});

// One refresh at a time, and none while the page is hidden.
/** @type {(value?: unknown) => void} */
let refreshSoon;
(async () => {
  for (;;) {
    const pause = new Promise((resolve) => {
      refreshSoon = resolve;
      setTimeout(resolve, 1000);
    });
    if (!document.hidden) await refresh().catch(() => {});
    await pause;
  }
})();
