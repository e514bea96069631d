'use strict';

// The form that appends a value. It numbers its values in a session, so a second try never appends one twice.

/**
 * The next number of a session. The headers name the session's cluster: in another one, its id means something else.
 * @typedef {{client: number, seq: number, headers: Record<string, string>}} Turn
 */

/** @type {?Turn} */
let unusedTurn = null; // null until the first append, and after a failure
/** @type {?{text: string, turn: Turn}} */
let inDoubt = null; // the last value that was sent, while its outcome is unknown
let edited = false; // the user has typed since the last append began
/** @type {?string} */
let answerAfterRecovery = null; // what remains true of the error that is shown; null if none is

/**
 * Returns the input unchanged if it is JSON, so that numbers keep their digits, and otherwise as a string.
 * @param {string} input
 * @returns {string}
 */
function asJSON(input) {
  try {
    JSON.parse(input);
    return input;
  } catch {
    return JSON.stringify(input);
  }
}

/** @type {(text: string) => string} */
const quoted = (text) => `“${shortened(text, 40)}”`;

/**
 * @param {'' | 'bad'} how
 * @param {string} text
 * @param {?string} afterRecovery replaces the text when the server works again
 */
function showAnswer(how, text, afterRecovery = null) {
  $('answer').className = how;
  show('answer', text);
  answerAfterRecovery = afterRecovery;
}

function clearAppendError() {
  if (answerAfterRecovery !== null) showAnswer('bad', answerAfterRecovery);
}

/** @returns {Promise<Turn>} */
async function openSession() {
  const { text, origin } = await ask('/v1/sessions', { method: 'POST', body: '{}' });
  return { client: JSON.parse(text).client, seq: 1, headers: origin };
}

/**
 * Sends a value, and returns its index, or null if it was appended and its index is lost.
 * @param {{text: string, turn: Turn}} value
 * @returns {Promise<?number>}
 */
async function send({ text, turn: { client, seq, headers } }) {
  const body = `{"client": ${client}, "seq": ${seq}, "value": ${asJSON(text)}}`;
  try {
    return JSON.parse((await ask('/v1/list', { method: 'POST', headers, body })).text).index;
  } catch (error) {
    if (error instanceof Refusal && error.outcome === 'done') return null;
    throw error;
  }
}

/**
 * Reports whether an error proves that its request has appended nothing. A browser may send
 * a request twice without telling the page, so a refusal for the moment does not prove it.
 * @param {unknown} error
 */
const provesNotDone = (error) => error instanceof Refusal &&
  (error.unsent || error.outcome === 'not_done' && error.status < 500 && error.status !== 429);

/**
 * Appends a text, shows the outcome, and reports whether the text is known to be in the list.
 * @param {string} text
 */
async function appendText(text) {
  const repeated = inDoubt?.text === text ? inDoubt : null;
  const other = repeated ? null : inDoubt;
  const earlier = other ? ` The earlier ${quoted(other.text)} may have been appended, or may still be, so appending it again may double it.` : '';
  let value = repeated;
  try {
    value ??= { text, turn: unusedTurn ?? await openSession() };
    // Until this number is known to be used, no other text may take it or follow it.
    unusedTurn = null;
    inDoubt = value;
    const index = await send(value);
    unusedTurn = { ...value.turn, seq: value.turn.seq + 1 };
    inDoubt = null;
    const place = index === null ? '' : `, at index ${number.format(index)}`;
    showAnswer('', `${quoted(text)} is on the disks of a majority${place}.${earlier}${edited ? ' The text in the field was not sent.' : ''}`);
    return true;
  } catch (error) {
    const code = error instanceof Refusal ? error.code : undefined;
    // The server's message calls the outcome unknown, but the page may know it.
    const cause = code === 'session_expired' ? 'The session of this page has expired.' : sentence(reasonOf(error));
    // A refusal covers only its own request, not an earlier try.
    if (!value || !repeated && provesNotDone(error)) {
      inDoubt = other;
      showAnswer('bad', `${cause} ${quoted(text)} was not appended.${earlier}`, earlier.trim());
      return false;
    }
    const outcome = code === 'session_expired' || code === 'other_cluster'
      ? `${quoted(text)} may have been appended, and this page cannot find out. If it is not in the list, reload the page and append it.${earlier}`
      : `${quoted(text)} may have been appended, or may still be. To find out, append the same text again, before any other and without leaving this page: the list gets it once.${earlier}`;
    showAnswer('bad', `${cause} ${outcome}`, outcome);
    return false;
  }
}

$('value').addEventListener('input', () => { edited = true; });

$('append').addEventListener('submit', async (event) => {
  event.preventDefault();
  const field = $('value', HTMLInputElement), button = $('send', HTMLButtonElement);
  field.focus();
  if (!field.value) return; // the second half of a double click finds the field empty
  edited = false;
  button.disabled = true; // this also keeps Enter from submitting the form
  showAnswer('', 'Waiting for a majority…');
  if (await appendText(field.value) && !edited) field.value = '';
  button.disabled = false;
  refreshSoon();
});
