// Single attempts at the list servers: which server gets one, and what its response means.

import { withoutPassword } from "./arguments.js";
import { CLUSTER, FOUNDING } from "./cursor.js";
import { PaxosError, TEMPORARY, describe, failure } from "./errors.js";
import { Exchange } from "./exchange.js";
import { parse } from "./json.js";
import { IN_BROWSER, Pool } from "./pool.js";
import { SHORTEST_SILENCE } from "./retry.js";

/** @typedef {import("./cursor.js").Ids} Ids */
/** @typedef {import("./http.js").Reply} Reply */

const LONGEST_ATTEMPT = 3_600_000; // in milliseconds; a timer cannot wait for ever

/**
 * Whether fetch may send a POST twice. A browser does so if a reused connection
 * fails, and returns only the second response. Node never does.
 */
export const FETCH_REPEATS = IN_BROWSER;

/**
 * @typedef {object} Attempt
 * @property {string} path
 * @property {string} [body] makes it a POST
 * @property {number} limit the silence limit, in milliseconds
 * @property {number} [quiet] for a watch: for how many milliseconds a working server may send nothing
 * @property {import("./link.js").Upload} [upload] for an append
 * @property {Ids} [ids] of the cluster that must answer; a successful response adds the missing ones
 * @property {AbortSignal} [signal]
 */

/** Sends requests to one server until it fails, and then to the next. */
export class Transport {
  #current = 0;
  /** @type {Record<string, string>} */
  #headers = { "Content-Type": "application/json" };
  /** @type {Ids} from the first response */
  #ids = {};
  /** @type {Set<Exchange>} */
  #inFlight = new Set();
  #closed = false;
  /** In milliseconds: the wait for the latest success, or a longer one since. Reads may be quick while writes are slow. */
  latestWait = { GET: 0, POST: 0 };

  /**
   * @param {string[]} urls
   * @param {{token: string, attemptTimeout: number, fetch: typeof globalThis.fetch, bypass: boolean}} options
   */
  constructor(urls, { token, attemptTimeout, fetch, bypass }) {
    this.servers = urls.map((url) => ({ name: withoutPassword(url), tls: url.startsWith("https:"), pool: Pool.of(fetch, url, bypass) }));
    this.attemptTimeout = Math.min(attemptTimeout, LONGEST_ATTEMPT);
    if (token) this.#headers.Authorization = `Bearer ${token}`;
  }

  close() {
    this.#closed = true;
    for (const exchange of this.#inFlight) exchange.end();
  }

  /**
   * Throws if the client is closed, or the caller has aborted the call.
   * @param {AbortSignal} [signal]
   * @param {import("./errors.js").Outcome} [outcome]
   */
  checkWanted(signal, outcome = "not_done") {
    if (this.#closed) throw failure("closed", "the client was closed", outcome);
    if (signal?.aborted) throw failure("aborted", "the call was aborted", outcome);
  }

  /**
   * Sends a request once, and returns what take makes of the JSON of its response.
   * @template T
   * @param {Attempt} attempt
   * @param {(body: any) => T} take throws if the response is invalid
   * @returns {Promise<T>}
   */
  async call(attempt, take) {
    const results = this.stream(attempt, async function* (lines) {
      let text = "";
      for await (const line of lines) text += line;
      yield take(parse(text));
    });
    for await (const result of results) return result;
    throw new Error("a response has no result");
  }

  /**
   * Sends a request once, and yields what read makes of its successful response. All errors are PaxosErrors.
   * @template T
   * @param {Attempt} attempt
   * @param {(lines: AsyncIterable<string>, headers: Reply["headers"]) => AsyncIterable<T>} read throws if the response is invalid
   * @returns {AsyncGenerator<T, void>}
   */
  async *stream({ path, body, limit, quiet = 0, upload, ids = {}, signal }, read) {
    this.checkWanted(signal);
    const at = this.#current;
    const { name } = this.servers[at];
    const exchange = new Exchange(this.servers[at], limit, quiet);
    const end = () => exchange.end();
    const began = performance.now();
    let response;
    this.#inFlight.add(exchange);
    signal?.addEventListener("abort", end);
    try {
      // The server gives up a little earlier, so that its reason arrives in time.
      const headers = { ...this.#headers, ...this.#ids, ...ids, Timeout: `${Math.ceil(0.9 * (upload?.work ?? limit))}ms` };
      const method = body === undefined ? "GET" : "POST";
      response = await exchange.send(path, { method, headers, body }, upload).finally(() => {
        this.latestWait[method] = Math.max(this.latestWait[method], performance.now() - began);
      });
      if (response.status !== 200) throw refusal(name, response, await exchange.text());
      this.#bind(name, response.headers, ids);
      this.latestWait[method] = performance.now() - began; // a quick failure tells nothing about the other servers
      yield* read(exchange.lines(), response.headers);
    } catch (cause) {
      const error = cause instanceof PaxosError ? cause : failure("bad_answer", `server ${name}: ${describe(cause)}`, "unknown");
      // Callers whose signals are shorter than an attempt must leave a frozen server, too. But every watch ends by an abort.
      const silent = !response && (quiet === 0 || performance.now() - began >= SHORTEST_SILENCE);
      if (!this.#closed && (!signal?.aborted || silent)) this.#changePath(at, error);
      this.checkWanted(signal, "unknown");
      throw error;
    } finally {
      this.#inFlight.delete(exchange);
      signal?.removeEventListener("abort", end);
      end();
    }
  }

  /**
   * Makes the next attempt avoid what may have caused an error.
   * @param {number} at the index of the server
   * @param {PaxosError} error
   */
  #changePath(at, { code }) {
    if (code === "broken") for (const { pool } of this.servers) pool.suspect = true;
    const leave = TEMPORARY.has(code) || code === "other_cluster" || code === "wrong_server";
    if (leave && this.#current === at) this.#current = (at + 1) % this.servers.length; // another call may have moved on
  }

  /**
   * Makes later requests name the cluster of the first response, so that another cluster refuses them.
   * @param {string} server
   * @param {Reply["headers"]} headers
   * @param {Ids} ids those of the call
   */
  #bind(server, headers, ids) {
    /** @type {Ids} */
    const named = {};
    for (const name of [CLUSTER, FOUNDING]) {
      const value = headers.get(name);
      if (!value) continue;
      if ([this.#ids[name], ids[name]].some((known) => known && known !== value)) {
        throw failure("other_cluster", `server ${server} has another ${name}: ${value}`, "unknown");
      }
      named[name] = value;
    }
    Object.assign(this.#ids, named);
    Object.assign(ids, named);
  }
}

/**
 * Returns the error for a response whose status is not 200.
 * @param {string} server
 * @param {Reply} response
 * @param {string} text
 */
function refusal(server, { status, headers }, text) {
  let error;
  try {
    error = JSON.parse(text).error;
  } catch {
    // fetch does not notice every cut: the end of a connection can look like the end of the body.
    if (headers.get("Content-Type") === "application/json") {
      return failure("broken", `server ${server}: the response with status ${status} ended early`, "unknown");
    }
  }
  if (typeof error?.code !== "string") {
    if (status === 413) {
      const reason = "a proxy has refused the request as too large; raise its limit, in nginx client_max_body_size";
      return failure("too_large", `server ${server}: ${reason}`, "not_done");
    }
    const passing = status >= 500 || status === 408 || status === 429; // as from a proxy
    const message = `server ${server}: status ${status} is not from a list server; check the address and TLS`;
    return failure(passing ? "bad_answer" : "wrong_server", message, "unknown");
  }
  // An expired session makes earlier attempts unknown, but the caller keeps track of those.
  let outcome = error.unsent ? "not_done" : error.outcome;
  // These refusals depend on the moment, so an unseen first attempt may have succeeded.
  const momentary = TEMPORARY.has(error.code) || ["session_expired", "no_space", "other_cluster"].includes(error.code);
  if (FETCH_REPEATS && momentary && outcome === "not_done") outcome = "unknown";
  return failure(error.code, `server ${server}: ${error.message}`, outcome, error);
}
