import { Appender, split } from "./appender.js";
import { PaxosError, withOutcome } from "./errors.js";
import { parse, stringify } from "./json.js";
import { Retry, Transport } from "./transport.js";

/** An idle watch gets a comment this often, in milliseconds. */
const KEEP_ALIVE = 2000;

/**
 * @typedef {object} Entry
 * @property {number} index
 * @property {any} value the parsed JSON, in which integers from 2^53 on are BigInts
 * @property {string} text its JSON, with every digit of every number
 */

/**
 * @typedef {object} ClientOptions
 * @property {string} [token] the bearer token, if the servers require one
 * @property {boolean} [tls] use HTTPS
 * @property {number} [timeout] the default limit of a call, in milliseconds; 60,000
 * @property {number} [attemptTimeout] the milliseconds after which the next server is asked; 2,000
 * @property {typeof fetch} [fetch] sends the requests, for example with your own certificates; it must not repeat them
 */

/**
 * @typedef {object} CallOptions
 * @property {number} [timeout] in milliseconds; for read and watch, it limits the time without progress
 * @property {AbortSignal} [signal] ends the call with the code aborted
 */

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
    const { token = "", tls = false, timeout = 60_000, attemptTimeout = 2000, fetch = globalThis.fetch, ...unknown } = options;
    refuse(unknown);
    if (typeof tls !== "boolean") throw new TypeError("tls must be true or false; set NODE_EXTRA_CA_CERTS for your own authority");
    this.#transport = new Transport(servers, { token: token.trim(), tls, attemptTimeout: positive(attemptTimeout), fetch });
    this.#appender = new Appender(this.#transport);
    this.#timeout = positive(timeout);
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
    if (!Array.isArray(values)) throw new TypeError("appendAll takes an array of values; use append for one");
    const texts = Array.from(values, (value) => stringify(value));
    const deadline = performance.now() + timeout;
    if (ifLength !== undefined || atomic) {
      const condition = ifLength === undefined ? '"atomic":true,' : `"if_length":${natural(ifLength)},`;
      return this.#appender.append(texts, condition, { timeout, signal });
    }
    /** @type {number[]} */
    const indexes = [];
    for (const part of split(texts)) {
      try {
        indexes.push(...(await this.#appender.append(part, "", { timeout: deadline - performance.now(), signal })));
      } catch (caught) {
        const error = /** @type {PaxosError} */ (caught);
        if (part.length === texts.length || (indexes.length === 0 && error.outcome === "not_done")) throw error;
        throw Object.assign(withOutcome(error, "unknown"), { indexes });
      }
    }
    return indexes;
  }

  /**
   * Returns the index after the last value. Like all reads, it is linearizable.
   * @param {CallOptions} [options]
   * @returns {Promise<number>}
   */
  async length(options) {
    return this.#call("/v1/list/length", undefined, "length", options);
  }

  /**
   * Drops the values before an index, and returns the first index that the list retains.
   * @param {number} before
   * @param {CallOptions} [options]
   * @returns {Promise<number>}
   */
  async trim(before, options) {
    return this.#call("/v1/trim", `{"before":${natural(before)}}`, "first", options);
  }

  /**
   * Yields the entries from start on, up to limit of them or to the end of the list, in constant memory.
   * It never skips an entry: if the next one was trimmed, it throws Trimmed.
   * @param {CallOptions & {start?: number | "first", limit?: number}} [options]
   * @returns {AsyncGenerator<Entry, void>}
   */
  async *read(options = {}) {
    const { start = "first", limit, ...rest } = object(options);
    yield* this.#read(new Cursor(start), limit === undefined ? Infinity : natural(limit), rest);
  }

  /**
   * Yields the entries from start on, including future ones, each once and in order. The default
   * is the end of the list when the loop begins. If the next entry was trimmed, it throws Trimmed.
   * @param {CallOptions & {start?: number | "first" | "end"}} [options]
   * @returns {AsyncGenerator<Entry, void>}
   */
  async *watch(options = {}) {
    const { start = "end", ...rest } = object(options);
    const cursor = new Cursor(start === "end" ? await this.length(rest) : start);
    // A read learns the first index, even of an empty list, before a policy can move it.
    if (cursor.index === undefined) yield* this.#read(cursor, Infinity, rest);
    yield* this.#stream(() => `/v1/watch?from=${cursor.index}`, KEEP_ALIVE, rest, async function* (lines) {
      for await (const line of lines) {
        if (line.startsWith("id: ") && line !== `id: ${cursor.index}`) throw new Error(`${line} in place of ${cursor.index}`);
        if (line.startsWith("data: ")) yield cursor.take(line.slice("data: ".length));
        else if (line.startsWith(":")) yield undefined;
      }
      throw new Error("the server ended the watch");
    });
  }

  /**
   * @param {Cursor} cursor
   * @param {number} left how many entries are wanted at most
   * @param {CallOptions} options
   */
  #read(cursor, left, options) {
    const start = () => (cursor.index === undefined ? "" : `&from=${cursor.index}`);
    const limit = () => (left === Infinity ? "" : `&limit=${left}`);
    return this.#stream(() => `/v1/list?format=ndjson${start()}${limit()}`, 0, options, async function* (lines, headers) {
      cursor.index ??= natural(Number(headers.get("Paxos-First") ?? 0)); // a release that cannot trim sends no header
      const length = natural(Number(headers.get("Paxos-Length") ?? NaN));
      left = Math.min(left, Math.max(length - cursor.index, 0));
      for await (const line of lines) {
        const entry = cursor.take(line);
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
    return { timeout: positive(timeout), signal };
  }

  /**
   * Repeats an idempotent request, and returns a field of its response.
   * @param {string} path
   * @param {string | undefined} body
   * @param {string} field
   * @param {CallOptions} [options]
   */
  async #call(path, body, field, options = {}) {
    const { timeout, signal } = this.#limits(options);
    const retry = new Retry(this.#transport, timeout);
    let inDoubt = false;
    for (;;) {
      try {
        return await this.#transport.call({ path, body, timeout: retry.limit(), signal }, (answer) => natural(answer[field]));
      } catch (caught) {
        const error = /** @type {PaxosError} */ (caught);
        inDoubt ||= body !== undefined && error.outcome !== "not_done";
        if (!(retry.mayHelp(error) && (await retry.pause()))) throw withOutcome(error, inDoubt ? "unknown" : "not_done");
      }
    }
  }

  /**
   * Yields the entries of attempts until one ends without an error.
   * @param {() => string} path returns that of the next attempt
   * @param {number} silence for how many milliseconds a working server may send nothing
   * @param {CallOptions} options
   * @param {(lines: AsyncIterable<string>, headers: Headers) => AsyncIterable<Entry | undefined>} read
   *   yields undefined for a sign of life
   * @returns {AsyncGenerator<Entry, void>}
   */
  async *#stream(path, silence, options, read) {
    const { timeout, signal } = this.#limits(options);
    const retry = new Retry(this.#transport, timeout);
    for (;;) {
      try {
        for await (const entry of this.#transport.stream({ path: path(), timeout: retry.limit() + silence, signal }, read)) {
          if (entry) yield entry;
          retry.restart(); // after the caller's turn, which may take any time
          this.#transport.checkWanted(signal);
        }
        return;
      } catch (caught) {
        if (!(caught instanceof PaxosError)) throw caught; // the caller has thrown it into this generator
        if (!(retry.mayHelp(caught) && (await retry.pause()))) throw withOutcome(caught, "not_done");
      }
    }
  }
}

/** The position of a read or watch, which outlasts its attempts. */
class Cursor {
  /** @param {number | "first"} start */
  constructor(start) {
    /** That of the next entry. For the first retained one, it is undefined until a server has named it. */
    this.index = start === "first" ? undefined : natural(start);
  }

  /**
   * @param {string} text
   * @returns {Entry}
   */
  take(text) {
    const entry = { index: natural(this.index), value: parse(text), text };
    this.index = entry.index + 1;
    return entry;
  }
}

/** @param {unknown} number */
function natural(number) {
  if (typeof number !== "number" || !Number.isSafeInteger(number) || number < 0) {
    throw new RangeError(`expected a non-negative integer, not ${typeof number} ${String(number)}`);
  }
  return number;
}

/** @param {number} milliseconds */
function positive(milliseconds) {
  if (typeof milliseconds !== "number" || !(milliseconds > 0)) {
    throw new RangeError(`a timeout must be a positive number of milliseconds, not ${milliseconds}`);
  }
  return milliseconds;
}

/**
 * Returns options if they are an object. A number in their place would be ignored.
 * @template T
 * @param {T} options
 */
function object(options) {
  if (typeof options !== "object") throw new TypeError(`expected an object with options, not ${String(options)}`);
  return options;
}

/**
 * Throws for options that a call does not have. With if_length in place of ifLength, an append would lose its condition.
 * @param {object} unknown
 */
function refuse(unknown) {
  const [name] = Object.keys(unknown);
  if (name !== undefined) throw new TypeError(`unknown option ${name}`);
}
