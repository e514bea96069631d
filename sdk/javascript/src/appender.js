// Exactly-once appends: one session, one request at a time, shared by all calls that wait.
//
// Invariants:
// - A batch is *in doubt* from an attempt with an unknown outcome until the list has answered it.
//   Meanwhile it is repeated with the same numbers and values, and nothing else is sent in its session.
// - A value that was in doubt never gets another number.
// - A call is reported as not done only if no request with it can still take effect.

import { failure, withOutcome } from "./errors.js";
import { randomHex } from "./json.js";
import { FETCH_REPEATS, Retry } from "./transport.js";

/** @typedef {import("./errors.js").PaxosError} PaxosError */

const BATCH_VALUES = 1024;
const BATCH_CHARACTERS = 256 << 10; // each has up to 3 bytes, and the servers limit a body to 1 MiB
const LONGEST_TIMER = 2 ** 31 - 1; // setTimeout runs a longer one at once
const IDLE_MS = 1000; // after this, a browser makes sure that its session is still open

/**
 * Values that go into one request.
 * @typedef {object} Call
 * @property {string[]} texts
 * @property {string} condition further fields of the request, each with its comma
 * @property {boolean} alone it must not share a request
 * @property {boolean} sent a request with it may take effect
 * @property {(result: number[] | PaxosError) => void} end sets the result, unless the call has one
 */

class Session {
  /** @type {string | undefined} drawn at the first use, because processes from one startup snapshot must not share it */
  nonce;
  /** @type {number | bigint | undefined} undefined until it is open */
  id;
  /** The number of the next value. */
  seq = 1;
  /** When the list last answered in it. */
  usedAt = 0;
}

/**
 * Yields the values in parts that fit a request.
 * @param {string[]} texts
 */
export function* split(texts) {
  /** @type {string[]} */
  let part = [];
  let size = 0;
  for (const text of texts) {
    if (part.length > 0 && (part.length === BATCH_VALUES || size + text.length > BATCH_CHARACTERS)) {
      yield part;
      part = [];
      size = 0;
    }
    part.push(text);
    size += text.length;
  }
  if (part.length > 0) yield part;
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

  /** @param {import("./transport.js").Transport} transport */
  constructor(transport) {
    this.#transport = transport;
  }

  /**
   * Appends values that fit one request, and returns their indexes.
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
        condition,
        alone: condition !== "",
        sent: false,
        end: (result) => {
          this.#calls.delete(call);
          clearTimeout(timer);
          signal?.removeEventListener("abort", abort);
          if (Array.isArray(result)) resolve(result);
          // Calls that shared a request must not share an error.
          else reject(failure(result.code, result.message, result.outcome, /** @type {{}} */ (result)));
        },
      };
      const abort = () => this.#giveUp(call, "aborted", "the call was aborted");
      const expire = () => this.#giveUp(call, "deadline", "no answer in time");
      const timer = setTimeout(expire, Math.min(Math.max(timeout, 0), LONGEST_TIMER));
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
  }

  async #run() {
    this.#running = true;
    await undefined; // so that the calls of this turn share a request
    const retry = new Retry(this.#transport, Infinity); // each call watches its own deadline
    for (let batch = this.#nextBatch(); batch.length > 0; batch = this.#nextBatch()) {
      try {
        if (this.#needsOpening()) await this.#open(retry.limit());
        else await this.#send(batch, retry.limit());
        retry.restart();
      } catch (caught) {
        const error = /** @type {PaxosError} */ (caught);
        if (this.#failed(batch, error, retry.mayHelp(error))) await retry.pause();
        else retry.restart();
      }
    }
    this.#running = false;
  }

  /** Returns the calls for the next attempt: those in doubt, or else the oldest that fit one request. */
  #nextBatch() {
    if (this.#inDoubt?.some((call) => this.#calls.has(call))) return this.#inDoubt;
    if (this.#inDoubt) this.#endSession(); // no caller waits, but the numbers may still be used
    /** @type {Call[]} */
    const batch = [];
    let count = 0;
    let size = 0;
    for (const call of this.#calls) {
      count += call.texts.length;
      size += call.texts.reduce((sum, text) => sum + text.length, 0);
      if (batch.length > 0 && (call.alone || batch[0].alone || count > BATCH_VALUES || size > BATCH_CHARACTERS)) break;
      batch.push(call);
    }
    return batch;
  }

  #endSession() {
    this.#session = new Session();
    this.#inDoubt = undefined;
  }

  /** An append that finds its session evicted is in doubt if fetch may have repeated it. So a browser asks first. */
  #needsOpening() {
    const { id, usedAt } = this.#session;
    return id === undefined || (FETCH_REPEATS && !this.#inDoubt && Date.now() - usedAt > IDLE_MS);
  }

  /** @param {number} timeout */
  async #open(timeout) {
    const session = this.#session;
    session.nonce ??= randomHex();
    const body = JSON.stringify({ nonce: session.nonce });
    const id = await this.#transport.call({ path: "/v1/sessions", body, timeout }, ({ client }) => BigInt(client));
    session.id ??= id;
    session.usedAt = Date.now();
    if (session.id !== id) this.#endSession(); // it was evicted
  }

  /**
   * @param {Call[]} batch
   * @param {number} timeout for each MiB
   */
  async #send(batch, timeout) {
    const texts = batch.flatMap((call) => call.texts);
    const body = `{"client":${this.#session.id},"seq":${this.#session.seq},${batch[0].condition}"values":[${texts}]}`;
    for (const call of batch) call.sent = true;
    const attempt = { path: "/v1/list", body, timeout: timeout * (1 + (body.length >> 20)) };
    const indexes = await this.#transport.call(attempt, (/** @type {{indexes: number[]}} */ { indexes }) => {
      if (indexes.length !== texts.length) throw new Error(`${indexes.length} indexes for ${texts.length} values`);
      return indexes;
    });
    this.#used(batch);
    for (const call of batch) call.end(indexes.splice(0, call.texts.length));
  }

  /**
   * Records that the list has used the numbers of a batch.
   * @param {Call[]} batch
   */
  #used(batch) {
    for (const call of batch) this.#session.seq += call.texts.length;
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
    this.#lastError = error;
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
