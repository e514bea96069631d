// Exactly-once appends: one session, one request at a time, shared by all calls that wait.
//
// Invariants:
// - A batch is *in doubt* from an attempt with an unknown outcome until the list has answered it.
//   Meanwhile it is repeated with the same numbers and values, and nothing else is sent in its session.
// - A value that was in doubt never gets another number.
// - A call is reported as not done only if no request with it can still take effect.

import { failure, withOutcome } from "./errors.js";
import { LONGEST_TIMER } from "./exchange.js";
import { byteLength } from "./json.js";
import { LARGEST_BATCH, Link } from "./link.js";
import { Retry } from "./retry.js";
import { Session } from "./session.js";
import { FETCH_REPEATS } from "./transport.js";

/** @typedef {import("./errors.js").PaxosError} PaxosError */

const BATCH_VALUES = 1024;
const IDLE_MS = 1000; // after this, a browser makes sure that its session is still open

/**
 * Values to append in their order, one part after the other.
 * @typedef {object} Call
 * @property {string[]} texts
 * @property {number[]} indexes of the leading values, which are in the list
 * @property {Part} part the values that follow those, as far as they are in the present batch
 * @property {{values: number, bytes: number}} turn what it has appended since it joined the queue
 * @property {number} timeout in milliseconds
 * @property {string} condition further fields of the request, each with its comma
 * @property {boolean} alone it must not share a request
 * @property {boolean} sent a request with its part may take effect
 * @property {(error?: PaxosError) => void} end sets the result, unless the call has one
 */

/** @typedef {{texts: string[], bytes: number}} Part */

/**
 * Returns as many of the next values of a call as fit a batch, and at least one. A call with a condition cannot be split.
 * @param {Call} call
 * @param {number} batchSize in bytes
 * @returns {Part}
 */
function nextPart({ texts, indexes, condition }, batchSize) {
  const from = indexes.length;
  let to = from;
  let bytes = 0;
  for (; to < texts.length; to++) {
    const size = byteLength(texts[to]) + ",".length;
    if (!condition && to > from && (to - from === BATCH_VALUES || bytes + size > batchSize)) break;
    bytes += size;
  }
  return { texts: texts.slice(from, to), bytes };
}

/**
 * Returns the error of a call whose part has failed. Calls that shared a request must not share an error.
 * @param {Call} call
 * @param {PaxosError} error
 */
function errorOf({ texts, indexes, part }, error) {
  const coversAll = indexes.length === 0 && (error.outcome === "not_done" || part.texts.length === texts.length);
  const own = failure(error.code, error.message, coversAll ? error.outcome : "unknown", /** @type {{}} */ (error));
  own.indexes = [...indexes]; // a request in flight may add more
  return own;
}

export class Appender {
  #transport;
  /** @type {Set<Call>} those without a result, in order, including those in flight */
  #calls = new Set();
  #running = false;
  /** @type {PaxosError | undefined} since the last success */
  #lastError;
  #session = new Session();
  /** @type {Call[] | undefined} */
  #inDoubt;
  #link;
  /** @type {{waiting: Set<Call>, request: AbortController} | undefined} the attempt in flight, and the calls that need it */
  #attempt;

  /** @param {import("./transport.js").Transport} transport */
  constructor(transport) {
    this.#transport = transport;
    this.#link = new Link(transport.attemptTimeout);
  }

  /**
   * Returns an appender that advances a saved session. It must not be used after an error.
   * @param {Session} session
   */
  resume(session) {
    const appender = new Appender(this.#transport);
    appender.#link = this.#link;
    appender.#session = session;
    return appender;
  }

  /**
   * Appends values, and returns their indexes.
   * @param {string[]} texts
   * @param {string} condition
   * @param {{timeout: number, signal?: AbortSignal}} options
   * @returns {Promise<number[]>}
   */
  append(texts, condition, { timeout, signal }) {
    return new Promise((resolve, reject) => {
      this.#transport.checkWanted(signal);
      /** @type {Call} */
      const call = {
        texts,
        indexes: [],
        part: { texts: [], bytes: 0 },
        turn: { values: 0, bytes: 0 },
        timeout,
        condition,
        alone: condition !== "",
        sent: false,
        end: (error) => {
          this.#calls.delete(call);
          clearTimeout(timer);
          signal?.removeEventListener("abort", abort);
          if (error) reject(errorOf(call, error));
          else resolve(call.indexes);
        },
      };
      const abort = () => this.#giveUp(call, "aborted", "the call was aborted");
      const expire = () => this.#giveUp(call, "deadline", "no answer in time");
      const timer = setTimeout(expire, Math.min(timeout, LONGEST_TIMER));
      signal?.addEventListener("abort", abort);
      this.#calls.add(call);
      if (!this.#running) void this.#run();
    });
  }

  close() {
    for (const call of this.#calls) this.#giveUp(call, "closed", "the client was closed");
  }

  /**
   * @param {Call} call
   * @param {string} code
   * @param {string} message
   */
  #giveUp(call, code, message) {
    const reason = this.#lastError ? `; last error: ${this.#lastError.message}` : "";
    call.end(failure(code, message + reason, call.sent ? "unknown" : "not_done"));
    // The next call must not wait behind an attempt that no call needs, and must go to another server.
    this.#attempt?.waiting.delete(call);
    if (this.#attempt?.waiting.size === 0) this.#attempt.request.abort();
  }

  async #run() {
    this.#running = true;
    await undefined; // so that the calls of this turn share a request
    const retry = new Retry(this.#transport, "POST", Infinity); // each call watches its own deadline
    for (let batch = this.#nextBatch(); batch.length > 0; batch = this.#nextBatch()) {
      const waiting = batch.filter((call) => this.#calls.has(call));
      const limit = retry.limit(Math.min(...waiting.map((call) => call.timeout)));
      const opening = this.#needsOpening();
      const request = new AbortController();
      this.#attempt = { waiting: opening ? this.#calls : new Set(waiting), request };
      try {
        if (opening) await this.#open(limit, request.signal);
        else await this.#send(batch, limit, request.signal);
        retry.restart();
      } catch (caught) {
        const error = /** @type {PaxosError} */ (caught);
        if (error.code === "broken" || error.code === "aborted") this.#link.unanswered();
        if (this.#failed(batch, error, retry.mayHelp(error))) await retry.pause();
        else retry.restart();
      }
    }
    this.#attempt = undefined;
    this.#running = false;
  }

  /** Returns the calls for the next attempt: those in doubt, or else the oldest that fit one request. */
  #nextBatch() {
    if (this.#inDoubt?.some((call) => this.#calls.has(call))) return this.#inDoubt;
    if (this.#inDoubt) this.#endSession(); // no caller waits, but the numbers may still be used
    /** @type {Call[]} */
    const batch = [];
    let count = 0;
    let bytes = 0;
    const { batchSize } = this.#link;
    for (const call of this.#calls) {
      call.part = nextPart(call, batchSize);
      count += call.part.texts.length;
      bytes += call.part.bytes;
      if (batch.length > 0 && (call.alone || batch[0].alone || count > BATCH_VALUES || bytes > batchSize)) break;
      batch.push(call);
      if (call.indexes.length + call.part.texts.length < call.texts.length) break; // later calls must not pass its rest
    }
    return batch;
  }

  #endSession() {
    this.#session = new Session();
    this.#inDoubt = undefined;
  }

  /** An append that finds its session evicted is in doubt if fetch may have repeated it. So a browser asks first. */
  #needsOpening() {
    const { id, usedAt, saved } = this.#session;
    if (saved) return false;
    return id === undefined || (FETCH_REPEATS && !this.#inDoubt && Date.now() - usedAt > IDLE_MS);
  }

  /**
   * @param {number} limit
   * @param {AbortSignal} signal
   */
  async #open(limit, signal) {
    const session = this.#session;
    const request = session.opening();
    const began = performance.now();
    const id = await this.#transport.call({ ...request, limit, signal }, ({ client }) => BigInt(client));
    this.#link.answered(request.body.length, performance.now() - began);
    session.id ??= id;
    session.usedAt = Date.now();
    if (session.id !== id) this.#endSession(); // it was evicted
  }

  /**
   * @param {Call[]} batch
   * @param {number} limit
   * @param {AbortSignal} signal
   */
  async #send(batch, limit, signal) {
    const texts = batch.flatMap((call) => call.part.texts);
    const bytes = batch.reduce((sum, call) => sum + call.part.bytes, 0);
    const body = `{"client":${this.#session.id},"seq":${this.#session.seq},${batch[0].condition}"values":[${texts}]}`;
    for (const call of batch) call.sent = true;
    const upload = this.#link.upload({ bytes, limit, repeated: batch === this.#inDoubt });
    const attempt = { path: "/v1/list", body, ids: this.#session.ids, limit, upload, signal };
    const began = performance.now();
    const indexes = await this.#transport.call(attempt, (/** @type {{indexes: number[]}} */ { indexes }) => {
      if (indexes.length !== texts.length) throw new Error(`${indexes.length} indexes for ${texts.length} values`);
      return indexes;
    });
    this.#link.answered(bytes, performance.now() - began);
    this.#used(batch);
    for (const call of batch) this.#advance(call, indexes.splice(0, call.part.texts.length));
  }

  /**
   * Records that the part of a call is in the list.
   * @param {Call} call
   * @param {number[]} indexes
   */
  #advance(call, indexes) {
    call.indexes.push(...indexes);
    call.sent = false;
    if (call.indexes.length === call.texts.length) return call.end();
    // A long call lets others pass. One that fits the largest batch keeps its place, so that its order does not depend on the link.
    call.turn.values += indexes.length;
    call.turn.bytes += call.part.bytes;
    if (call.turn.values < BATCH_VALUES && call.turn.bytes < LARGEST_BATCH) return;
    call.turn = { values: 0, bytes: 0 };
    if (this.#calls.delete(call)) this.#calls.add(call);
  }

  /**
   * Records that the list has used the numbers of a batch.
   * @param {Call[]} batch
   */
  #used(batch) {
    for (const call of batch) this.#session.seq += call.part.texts.length;
    this.#session.usedAt = Date.now();
    this.#inDoubt = undefined;
    this.#lastError = undefined;
  }

  /**
   * Handles a failed attempt, and reports whether its calls are sent again.
   * @param {Call[]} batch
   * @param {PaxosError} error
   * @param {boolean} temporary
   */
  #failed(batch, error, temporary) {
    if (error.code !== "aborted") this.#lastError = error;
    if (error.code === "condition_failed" || error.outcome === "done") {
      this.#used(batch); // it is the answer to all attempts
    } else {
      if (error.outcome === "unknown" && batch[0].sent) this.#inDoubt = batch;
      if (this.#mayRepeat(batch, error, temporary)) return true;
      error = withOutcome(error, this.#inDoubt ? "unknown" : "not_done");
      if (this.#inDoubt || error.code === "conflict") this.#endSession(); // its numbers may be taken
    }
    for (const call of batch) call.end(error);
    return false;
  }

  /**
   * Prepares another attempt, if that is safe and may help.
   * @param {Call[]} batch
   * @param {PaxosError} error
   * @param {boolean} temporary
   */
  #mayRepeat(batch, error, temporary) {
    // An earlier process may have sent the values of a saved session, so no other session may take them.
    // All earlier numbers were acknowledged, so a gap will not close.
    if (this.#session.saved) return temporary && error.code !== "out_of_turn";
    if (this.#inDoubt) return temporary;
    for (const call of batch) call.sent = false;
    if (error.code === "session_expired") {
      this.#endSession();
      return true;
    }
    if ((error.code === "bad_request" || error.code === "too_large") && batch.length > 1) {
      for (const call of batch) call.alone = true; // only the call with the bad value must fail
      return true;
    }
    return temporary;
  }
}
