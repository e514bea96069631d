import { Appender } from "./appender.js";
import { baseURLs, bearerToken, kindOf, natural, object, positive, refuse } from "./arguments.js";
import { Position } from "./cursor.js";
import { PaxosError, failure, withOutcome } from "./errors.js";
import { isNodesFetch } from "./http.js";
import { interruptible } from "./interruptible.js";
import { stringify } from "./json.js";
import { Retry } from "./retry.js";
import { Session, WINDOW } from "./session.js";
import { Transport } from "./transport.js";

/** @typedef {import("./http.js").Reply} Reply */

/** An idle watch gets a comment this often, in milliseconds. */
const KEEP_ALIVE = 2000;

/**
 * @typedef {object} Entry
 * @property {number} index
 * @property {any} value the parsed JSON, in which integers from 2^53 on are BigInts
 * @property {string} text its JSON, with every digit of every number
 * @property {string} cursor names the entry and its cluster; save it, and pass it as after to continue
 */

/**
 * @typedef {object} ClientOptions
 * @property {string | null} [token] the bearer token, if the servers require one
 * @property {boolean} [tls] use HTTPS
 * @property {number} [timeout] the default limit of a call, in milliseconds; 60,000
 * @property {number} [attemptTimeout] the milliseconds of silence after which the next server is asked; 2,000
 * @property {typeof fetch} [fetch] sends the requests, for example with your own certificates; it must not repeat them
 */

/**
 * @typedef {object} CallOptions
 * @property {number} [timeout] in milliseconds; for read and watch, it limits the time without progress
 * @property {AbortSignal} [signal] ends the call with the code aborted
 */

/** @typedef {{timeout: number, signal?: AbortSignal}} Limits checked CallOptions */

/**
 * A client of the list servers. Calls may overlap, and a program needs only one client.
 * Each call is repeated, at any server, until it has a result or its timeout has passed.
 */
export class Client {
  #transport;
  #appender;
  #timeout;

  /**
   * @param {readonly string[]} servers each is "host:port", "host" (port 5000) or a URL
   * @param {ClientOptions} [options]
   */
  constructor(servers, options = {}) {
    const { token, tls = false, timeout = 60_000, attemptTimeout = 2000, fetch = globalThis.fetch, ...unknown } = object(options);
    refuse(unknown);
    if (typeof tls !== "boolean") throw new TypeError("tls must be true or false; set NODE_EXTRA_CA_CERTS for your own authority");
    if (typeof fetch !== "function") throw new TypeError(`fetch must be a function, not ${kindOf(fetch)}`);
    this.#transport = new Transport(baseURLs(servers, tls), {
      token: bearerToken(token),
      attemptTimeout: positive(attemptTimeout, "attemptTimeout"),
      fetch,
      bypass: options.fetch === undefined && isNodesFetch(fetch),
    });
    this.#appender = new Appender(this.#transport);
    this.#timeout = positive(timeout, "timeout");
  }

  /** Ends all calls, with the code closed. An idle client holds nothing that needs closing. */
  close() {
    this.#appender.close();
    this.#transport.close();
  }

  /**
   * Appends a JSON value exactly once, and returns its index. Overlapping calls of append keep their order.
   * With ifLength, it throws ConditionFailed unless the list has that length.
   * @param {unknown} value
   * @param {CallOptions & {ifLength?: number}} [options]
   * @returns {Promise<number>}
   */
  async append(value, options) {
    const [index] = await this.appendAll([value], options);
    return index;
  }

  /**
   * Appends values in their order, each exactly once, and returns their indexes.
   *
   * With atomic or ifLength, 1 to 1,024 values are appended at consecutive indexes, or none.
   * Otherwise a failure can leave the leading values in the list, and is then OutcomeUnknown.
   * @param {readonly unknown[]} values
   * @param {CallOptions & {atomic?: boolean, ifLength?: number}} [options]
   * @returns {Promise<number[]>}
   */
  async appendAll(values, options = {}) {
    const { atomic = false, ifLength, ...rest } = object(options);
    const { timeout, signal } = this.#limits(rest);
    const texts = stringifyAll(values);
    let condition = atomic ? '"atomic":true,' : "";
    if (ifLength !== undefined) condition = `"if_length":${natural(ifLength, "ifLength")},`;
    if (texts.length === 0 && !condition) return [];
    return this.#appender.append(texts, condition, { timeout, signal });
  }

  /**
   * Opens a session that outlasts this process, and returns it as a text. Save that before the first appendIn.
   * @param {CallOptions} [options]
   * @returns {Promise<string>}
   */
  async openSession(options) {
    const session = new Session();
    session.id = await this.#call(session.opening(), ({ client }) => BigInt(client), options);
    return session.text();
  }

  /**
   * Appends up to 1,024 values in their order, and returns the session's next text.
   *
   * Save that text in the transaction that marks the values as sent. After a crash or an error, pass the saved
   * text and the unmarked values in the same order: those that are in the list are not appended again.
   * @param {string} session
   * @param {readonly unknown[]} values
   * @param {CallOptions} [options]
   * @returns {Promise<string>}
   */
  async appendIn(session, values, options = {}) {
    const limits = this.#limits(options);
    const resumed = Session.parse(session);
    const texts = stringifyAll(values);
    if (texts.length > WINDOW) {
      throw new RangeError(`appendIn takes up to ${WINDOW} values, not ${texts.length}; save the session between batches`);
    }
    const first = resumed.seq;
    try {
      if (texts.length > 0) await this.#appendCompared(resumed, texts, limits);
    } catch (error) {
      throw resumed.explain(/** @type {PaxosError} */ (error), first);
    }
    return resumed.text();
  }

  /**
   * Appends in a saved session. The servers accept any retry of a trimmed value, so this fails for one.
   * @param {Session} session
   * @param {string[]} texts
   * @param {{timeout: number, signal: AbortSignal | undefined}} limits
   */
  async #appendCompared(session, texts, { timeout, signal }) {
    const deadline = performance.now() + timeout;
    const left = () => ({ timeout: Math.max(Math.ceil(deadline - performance.now()), 1), signal });
    /** @param {"first" | "length"} field */
    const bound = (field) => this.#call({ path: "/v1/list/length", ids: session.ids }, (answer) => natural(answer[field], field), left());
    const length = await bound("length");
    const [index] = await this.#appender.resume(session).append(texts, "", left());
    const retried = index < length;
    if (retried && index < (await bound("first"))) throw failure("trimmed", `the value at index ${index} was trimmed`, "unknown");
  }

  /**
   * Returns the index after the last value. Like all reads, it is linearizable.
   * @param {CallOptions} [options]
   * @returns {Promise<number>}
   */
  async length(options) {
    return this.#call({ path: "/v1/list/length" }, ({ length }) => natural(length, "length"), options);
  }

  /**
   * Drops the values before an index, and returns the first index that the list retains.
   * @param {number} before
   * @param {CallOptions} [options]
   * @returns {Promise<number>}
   */
  async trim(before, options) {
    const body = `{"before":${natural(before, "before")}}`;
    return this.#call({ path: "/v1/trim", body }, ({ first }) => natural(first, "first"), options);
  }

  /**
   * Yields the entries from start on, up to limit of them or to the end of the list, in constant memory.
   * It never skips an entry: if the next one was trimmed, it throws Trimmed.
   * With the cursor of an entry as after, it ignores start and continues behind that entry, or throws OtherCluster.
   * @param {CallOptions & {start?: number | "first", after?: string | null | undefined, limit?: number}} [options]
   * @returns {AsyncGenerator<Entry, void>}
   */
  read(options = {}) {
    return interruptible((signal) => {
      const { start = "first", after, limit, ...rest } = object(options);
      const left = limit === undefined ? Infinity : natural(limit, "limit");
      return this.#read(Position.after(after) ?? new Position(start), left, { ...this.#limits(rest), signal });
    }, options?.signal);
  }

  /**
   * Yields the entries from start on, including future ones, each once and in order. The default
   * is the end of the list when the loop begins. If the next entry was trimmed, it throws Trimmed.
   * It takes after as read does. The signal and the iterator's return end it at once, also while it waits.
   * @param {CallOptions & {start?: number | "first" | "end", after?: string | null | undefined}} [options]
   * @returns {AsyncGenerator<Entry, void>}
   */
  watch(options = {}) {
    return interruptible((signal) => {
      const { start = "end", after, ...rest } = object(options);
      const position = Position.after(after) ?? (start === "end" ? undefined : new Position(start));
      return this.#watch(position, { ...this.#limits(rest), signal });
    }, options?.signal);
  }

  /**
   * @param {Position | undefined} start undefined for the end of the list
   * @param {Limits} limits
   */
  async *#watch(start, limits) {
    const position = start ?? new Position(await this.length(limits));
    // A read learns the first index, even of an empty list, before a policy can move it.
    if (position.index === undefined) yield* this.#read(position, Infinity, limits);
    const request = () => ({ path: `/v1/watch?from=${position.index}`, ids: position.ids, quiet: KEEP_ALIVE });
    yield* this.#stream(request, limits, async function* (lines, headers) {
      checkAnswers(headers, position.index);
      for await (const line of lines) {
        if (line.startsWith("id: ") && line !== `id: ${position.index}`) throw new Error(`${line} in place of ${position.index}`);
        if (line.startsWith("data: ")) yield position.take(line.slice("data: ".length));
        else if (line.startsWith(":")) yield undefined;
      }
      throw new Error("the server ended the watch");
    });
  }

  /**
   * @param {Position} position
   * @param {number} left how many entries are wanted at most
   * @param {Limits} limits
   */
  #read(position, left, limits) {
    const start = () => (position.index === undefined ? "" : `&from=${position.index}`);
    const limit = () => (left === Infinity ? "" : `&limit=${left}`);
    const request = () => ({ path: `/v1/list?format=ndjson${start()}${limit()}`, ids: position.ids });
    return this.#stream(request, limits, async function* (lines, headers) {
      const from = position.index ?? natural(Number(headers.get("Paxos-First") ?? 0), "Paxos-First"); // a proxy may drop the header
      checkAnswers(headers, from, "application/x-ndjson");
      position.index = from;
      const length = natural(Number(headers.get("Paxos-Length") ?? NaN), "Paxos-Length");
      left = Math.min(left, Math.max(length - position.index, 0));
      for await (const line of lines) {
        if (left === 0) throw new Error("more values than announced");
        const entry = position.take(line);
        left--;
        yield entry;
      }
      if (left > 0) throw new Error("the response ended early");
    });
  }

  /**
   * Checks the options that all calls have, and adds the default.
   * @param {CallOptions} options
   */
  #limits(options) {
    const { timeout = this.#timeout, signal, ...unknown } = object(options);
    refuse(unknown);
    if (signal !== undefined && !(signal instanceof AbortSignal)) throw new TypeError("signal must be an AbortSignal");
    return { timeout: positive(timeout, "timeout"), signal };
  }

  /**
   * Repeats an idempotent request, and returns what take makes of its response.
   * @template T
   * @param {Pick<import("./transport.js").Attempt, "path" | "body" | "ids">} request
   * @param {(answer: any) => T} take
   * @param {CallOptions} [options]
   */
  async #call({ path, body, ids }, take, options = {}) {
    const { timeout, signal } = this.#limits(options);
    const retry = new Retry(this.#transport, body === undefined ? "GET" : "POST", timeout);
    let inDoubt = false;
    for (;;) {
      try {
        const attempt = { path, body, ids, limit: retry.limit(), signal };
        return await this.#transport.call(attempt, take);
      } catch (caught) {
        const error = /** @type {PaxosError} */ (caught);
        inDoubt ||= body !== undefined && error.outcome !== "not_done";
        if (!(retry.mayHelp(error) && (await retry.pause()))) throw withOutcome(error, inDoubt ? "unknown" : "not_done");
      }
    }
  }

  /**
   * Yields the entries of attempts until one ends without an error.
   * @param {() => Omit<import("./transport.js").Attempt, "limit">} request returns that of the next attempt
   * @param {Limits} limits
   * @param {(lines: AsyncIterable<string>, headers: Reply["headers"]) => AsyncIterable<Entry | undefined>} read
   *   yields undefined for a sign of life
   * @returns {AsyncGenerator<Entry, void>}
   */
  async *#stream(request, { timeout, signal }, read) {
    const retry = new Retry(this.#transport, "GET", timeout);
    for (;;) {
      const attempt = { ...request(), limit: retry.limit(), signal };
      let watching = false;
      const entries = this.#transport.stream(attempt, (lines, headers) => {
        watching = attempt.quiet !== undefined;
        return read(lines, headers);
      });
      try {
        for await (const entry of entries) {
          if (entry) yield entry;
          retry.restart(); // after the caller's turn, which may take any time
          this.#transport.checkWanted(signal);
        }
        return;
      } catch (caught) {
        if (!(caught instanceof PaxosError)) throw caught; // the caller has thrown it into this generator
        if (watching) retry.excuse();
        if (!(retry.mayHelp(caught) && (await retry.pause()))) throw withOutcome(caught, "not_done");
      }
    }
  }
}

/** @param {readonly unknown[]} values */
function stringifyAll(values) {
  if (!Array.isArray(values)) throw new TypeError("expected an array of values; write [value] for one");
  return Array.from(values, (value) => stringify(value));
}

/**
 * Throws unless a response has the first index and the format that the query named.
 * @param {Reply["headers"]} headers
 * @param {number | undefined} start
 */
function checkAnswers(headers, start, mediaType = "") {
  const begins = Number(headers.get("Paxos-From") ?? start); // a proxy may drop the header
  if (begins !== start || !(headers.get("Content-Type") ?? "").startsWith(mediaType)) {
    throw new Error("the response does not match the request; a proxy must pass on the query string");
  }
}
