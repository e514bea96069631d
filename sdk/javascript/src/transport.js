// Single HTTP requests to the list servers, and the pace at which they are repeated.

import { PaxosError, failure } from "./errors.js";
import { parse } from "./json.js";

const DEFAULT_PORT = "5000";
const LONGEST_ATTEMPT = 3_600_000; // in milliseconds; a timer cannot wait for ever
const ID_HEADERS = ["Paxos-Cluster", "Paxos-Founding"];

/** After these errors, another attempt or another server may succeed. */
const TEMPORARY = new Set([
  "bad_answer", "broken", "busy", "damaged", "internal", "out_of_turn", "timeout", "unavailable", "unreachable",
]);

/**
 * Whether fetch may send a POST twice. A browser does so if a reused connection
 * fails, and returns only the second response. Node never does.
 */
export const FETCH_REPEATS = /** @type {any} */ (globalThis).process?.release?.name !== "node";

/**
 * @typedef {object} Attempt
 * @property {string} path
 * @property {string} [body] makes it a POST
 * @property {number} timeout for each wait, in milliseconds
 * @property {AbortSignal} [signal]
 */

/** Sends requests to one server until it fails, and then to the next. */
export class Transport {
  #current = 0;
  /** @type {Record<string, string>} */
  #headers = { "Content-Type": "application/json" };
  #fetch;
  /** @type {Set<AbortController>} */
  #inFlight = new Set();
  #closed = false;

  /**
   * @param {readonly string[]} servers
   * @param {{token: string, tls: boolean, attemptTimeout: number, fetch: typeof fetch}} options
   */
  constructor(servers, { token, tls, attemptTimeout, fetch }) {
    if (!Array.isArray(servers) || servers.length === 0) {
      throw new TypeError('servers must be an array such as ["n1:5000", "n2:5000"]');
    }
    if (/[^ -~]/.test(token)) throw new TypeError("the token contains a line break or another special character");
    this.servers = servers.map((address) => baseURL(address, tls));
    this.attemptTimeout = Math.min(attemptTimeout, LONGEST_ATTEMPT);
    this.#fetch = fetch;
    if (token) this.#headers.Authorization = `Bearer ${token}`;
  }

  close() {
    this.#closed = true;
    for (const request of this.#inFlight) request.abort();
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
   * @param {(lines: AsyncIterable<string>, headers: Headers) => AsyncIterable<T>} read throws if the response is invalid
   * @returns {AsyncGenerator<T, void>}
   */
  async *stream({ path, body, timeout, signal }, read) {
    this.checkWanted(signal);
    const at = this.#current;
    const server = this.servers[at];
    const request = new AbortController();
    const abort = () => request.abort();
    /** @type {<R>(step: Promise<R>) => Promise<R>} */
    const inTime = async (step) => {
      const timer = setTimeout(() => request.abort(new Error(`no answer in ${Math.round(timeout)} ms`)), timeout);
      try {
        return await step;
      } catch (error) {
        throw networkFailure(server, error);
      } finally {
        clearTimeout(timer);
      }
    };
    this.#inFlight.add(request);
    signal?.addEventListener("abort", abort);
    try {
      // The server gives up a little earlier, so that its reason arrives in time.
      const headers = { ...this.#headers, Timeout: `${Math.ceil(0.9 * timeout)}ms` };
      const method = body === undefined ? "GET" : "POST";
      const send = this.#fetch; // a browser's fetch must not be called as a method
      const response = await inTime(send(server + path, { method, headers, body, redirect: "manual", signal: request.signal }));
      if (response.status !== 200) throw refusal(server, response.status, await inTime(response.text()));
      this.#bind(server, response.headers);
      const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
      yield* read(linesOf(() => inTime(reader.read())), response.headers);
    } catch (cause) {
      const error =
        cause instanceof PaxosError ? cause : failure("bad_answer", `server ${server}: ${describe(cause)}`, "unknown");
      // This includes an aborted request: callers whose signals are shorter than an attempt must leave a frozen server, too.
      if (TEMPORARY.has(error.code) || error.code === "other_cluster" || error.code === "wrong_server") {
        this.#current = (at + 1) % this.servers.length;
      }
      this.checkWanted(signal, "unknown");
      throw error;
    } finally {
      this.#inFlight.delete(request);
      signal?.removeEventListener("abort", abort);
      abort(); // has no effect on a response that was read to its end
    }
  }

  /**
   * Makes later requests name the cluster of the first response, so that another cluster refuses them.
   * @param {string} server
   * @param {Headers} headers
   */
  #bind(server, headers) {
    for (const name of ID_HEADERS) {
      const value = headers.get(name);
      if (!value) continue;
      this.#headers[name] ??= value;
      if (this.#headers[name] !== value) {
        throw failure("other_cluster", `server ${server} has another ${name}: ${value}`, "unknown");
      }
    }
  }
}

/**
 * @param {string} address
 * @param {boolean} tls
 */
function baseURL(address, tls) {
  const schemes = tls ? ["https:"] : ["http:", "https:"];
  const port = /:\d+(\/|$)/.test(address) ? "" : `:${DEFAULT_PORT}`;
  const text = address.includes("://") ? address : `${schemes[0]}//${address}${port}`;
  const url = URL.canParse(text) && !/[\s,]/.test(text) ? new URL(text) : undefined;
  if (!url || !schemes.includes(url.protocol)) {
    throw new TypeError(`"${address}" is neither host:port nor a URL with ${schemes.join(" or ")}`);
  }
  return url.origin + url.pathname.replace(/\/$/, "");
}

/**
 * Yields the complete lines of a body, without their ends.
 * @param {() => Promise<{value?: Uint8Array}>} next returns the next part, and none at the end
 */
async function* linesOf(next) {
  const decoder = new TextDecoder();
  let begun = "";
  for (let part = await next(); part.value; part = await next()) {
    const lines = decoder.decode(part.value, { stream: true }).split("\n");
    lines[0] = begun + lines[0];
    begun = lines.pop() ?? "";
    yield* lines;
  }
}

/**
 * Returns the error for a failure of fetch. Only Node tells whether it had a connection.
 * @param {string} server
 * @param {any} error
 */
function networkFailure(server, error) {
  const cause = error?.cause?.errors?.[0] ?? error?.cause ?? error; // a name with several addresses has several errors
  const message = `server ${server}: ${describe(cause)}`;
  if (/CERT|^UNABLE_TO_VERIFY|WRONG_VERSION_NUMBER/.test(cause?.code)) return failure("wrong_server", message, "not_done");
  if (["connect", "getaddrinfo"].includes(cause?.syscall)) return failure("unreachable", message, "not_done");
  return failure("broken", message, "unknown");
}

/** @param {unknown} error */
function describe(error) {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Returns the error for a response whose status is not 200.
 * @param {string} server
 * @param {number} status
 * @param {string} text
 */
function refusal(server, status, text) {
  let error;
  try {
    error = JSON.parse(text).error;
  } catch {
    // It is reported below.
  }
  if (typeof error?.code !== "string") {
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

/** The attempts of one call. */
export class Retry {
  #transport;
  #timeout;
  #began = performance.now();
  #failures = 0;
  #wrongServers = 0;

  /**
   * @param {Transport} transport
   * @param {number} timeout in milliseconds
   */
  constructor(transport, timeout) {
    this.#transport = transport;
    this.#timeout = timeout;
  }

  /** Begins anew, because the call has made progress. */
  restart() {
    this.#began = performance.now();
    this.#failures = 0;
    this.#wrongServers = 0;
  }

  /** Returns the timeout of the next attempt. It grows, because all servers may be slow. */
  limit() {
    const elapsed = performance.now() - this.#began;
    const base = this.#transport.attemptTimeout;
    return Math.max(Math.min(Math.max(base, elapsed / 2), 8 * base, this.#timeout - elapsed), 1);
  }

  /**
   * Records a failure, and reports whether another attempt may succeed.
   * @param {PaxosError} error
   */
  mayHelp(error) {
    this.#failures++;
    this.#wrongServers = error.code === "wrong_server" ? this.#wrongServers + 1 : 0;
    if (error.code === "wrong_server") return this.#wrongServers < this.#transport.servers.length;
    return TEMPORARY.has(error.code) && error.outcome !== "done";
  }

  /** Waits for up to 250 ms, at random so that clients spread out. Reports whether time is left. */
  async pause() {
    const pause = 2 ** Math.min(this.#failures, 8) * (0.5 + Math.random() / 2);
    const left = this.#began + this.#timeout - performance.now();
    await new Promise((resolve) => setTimeout(resolve, Math.max(Math.min(pause, left), 0)));
    return pause < left;
  }
}
