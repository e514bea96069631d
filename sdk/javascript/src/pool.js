// The connections that fetch or node:http keeps. Those of fetch cannot be seen or closed, but aborting a request closes its connection.

import { hasDefaultDispatcher, sendWithNode } from "./http.js";

const { process, MessageChannel } = /** @type {any} */ (globalThis);

/** Any platform but Node is treated as a browser. */
export const IN_BROWSER = process?.release?.name !== "node";

const BROWSER_CONNECTIONS = 6; // to one host and port, with HTTP/1.1
// The pings of a sweep and the retry after them add up to a prime. Otherwise a balancer
// that takes its servers in turn could send each retry to the server that has just failed.
const FEW_PINGS = 10;
const MANY_PINGS = 66;
const LONG_REST = 1000; // in milliseconds
const SHORTEST_SWEEP = 50; // in milliseconds; fetch needs a moment to give each request its connection

/** @type {WeakMap<Function, Map<string, Pool>>} clients with the same fetch share its connections */
const pools = new WeakMap();

/** What is known of the connections to one server. */
export class Pool {
  #fetch;
  #url;
  #bypass;
  /** How many requests are in flight, without pings. */
  busy = 0;
  /** Whether a connection has failed since the last sweep. Whatever killed it may have killed the idle ones, too. */
  suspect = false;
  /** An estimate of how many connections are open. */
  #size = 0;
  /** The shortest wait for a response, in milliseconds. */
  #roundTrip = Infinity;
  /** When the latest response came. */
  #answeredAt = -Infinity;
  /** @type {Promise<boolean> | undefined} */
  #sweeping;

  /**
   * @param {typeof globalThis.fetch} fetch
   * @param {string} url
   * @param {boolean} bypass whether node:http may take the place of fetch
   */
  static of(fetch, url, bypass) {
    const owner = bypass ? sendWithNode : fetch;
    const byURL = pools.get(owner) ?? /** @type {Map<string, Pool>} */ (new Map());
    const pool = byURL.get(url) ?? new Pool(fetch, url, bypass);
    pools.set(owner, byURL.set(url, pool));
    return pool;
  }

  /**
   * @param {typeof globalThis.fetch} fetch
   * @param {string} url
   * @param {boolean} bypass
   */
  constructor(fetch, url, bypass) {
    this.#fetch = fetch;
    this.#url = url;
    this.#bypass = bypass;
  }

  /** Whether the connections were unused for so long that they may have died unnoticed. */
  get rested() {
    return performance.now() - this.#answeredAt > LONG_REST;
  }

  /** Whether a browser may be holding a request back, because the others occupy all connections. */
  get exhausted() {
    return IN_BROWSER && this.busy > BROWSER_CONNECTIONS;
  }

  /**
   * @param {string} path
   * @param {RequestInit} request
   * @returns {Promise<import("./http.js").Reply>}
   */
  async send(path, request) {
    const send = this.#bypass && hasDefaultDispatcher() ? sendWithNode : this.#fetch; // a browser's fetch must not be called as a method
    // Node's fetch frees a connection a moment after its response. A caller that continues at once would need a new one, and its lookup.
    // Test frameworks that imitate a browser remove MessageChannel.
    if (!IN_BROWSER && MessageChannel && send === globalThis.fetch) await nextTurn();
    const began = performance.now();
    const response = await send(this.#url + path, request);
    this.#roundTrip = Math.min(this.#roundTrip, performance.now() - began);
    this.#answeredAt = performance.now();
    this.#size = Math.max(this.#size, this.busy);
    return response;
  }

  /**
   * Sends a small request, and reports whether the server has answered it.
   * @param {AbortSignal} signal
   */
  async ping(signal) {
    // A browser must need no preflight, which cannot be aborted, and must not queue equal requests at its cache.
    /** @type {RequestInit} */
    const options = IN_BROWSER ? { mode: "no-cors", cache: "no-store" } : { redirect: "manual" };
    try {
      const response = await this.send("/healthz", { method: "GET", headers: {}, ...options, signal });
      const reader = response.body?.getReader();
      while ((await reader?.read())?.value); // the end of the body frees the connection
      return response.status < 500; // a proxy answers in place of a dead server
    } catch {
      return false;
    }
  }

  /**
   * Closes the idle connections that are dead: it puts a ping on each, and aborts those without a prompt answer.
   * Reports whether any was answered.
   * @param {number} longest in milliseconds
   */
  sweep(longest) {
    this.#sweeping ??= this.#pingAll(longest).finally(() => {
      this.#sweeping = undefined;
      this.suspect = false;
    });
    return this.#sweeping;
  }

  /** @param {number} longest */
  async #pingAll(longest) {
    if (this.#size === 0) return false;
    // Each ping without an idle connection looks up the name. Node runs two lookups at a time
    // and cannot abort them, so slow ones would hold up all later attempts.
    if (await isSlowToLookUp(this.#url, longest)) {
      this.#size = 0; // so this lookup is not repeated either
      return false;
    }
    // The size is only an estimate, so it counts twice.
    const count = IN_BROWSER || 2 * this.#size <= FEW_PINGS ? FEW_PINGS : MANY_PINGS;
    const pings = Array.from({ length: count }, () => new AbortController());
    const answers = Promise.all(pings.map(({ signal }) => this.ping(signal)));
    const abort = () => pings.forEach((ping) => ping.abort());
    const timer = setTimeout(abort, Math.min(SHORTEST_SWEEP + 2 * this.#roundTrip, longest));
    const alive = (await answers).filter(Boolean).length;
    clearTimeout(timer);
    this.#size = Math.min(this.#size, alive); // so a server that stays silent is not swept again
    return alive > 0;
  }
}

/**
 * Waits for the next turn of the event loop. It uses no timer, because a program's tests may have stopped them all.
 * @returns {Promise<void>}
 */
function nextTurn() {
  const { port1, port2 } = new MessageChannel();
  return new Promise((resolve) => {
    port1.addEventListener("message", () => {
      port1.close();
      resolve();
    });
    port1.start();
    port2.postMessage(null);
  });
}

/**
 * Reports whether the lookup of a server's name exceeds a limit. Only Node can tell.
 * @param {string} url
 * @param {number} limit in milliseconds
 * @returns {Promise<boolean>}
 */
async function isSlowToLookUp(url, limit) {
  const dns = process?.getBuiltinModule?.("node:dns"); // an import would break bundles for browsers
  if (!dns) return false;
  const host = new URL(url).hostname.replace(/^\[|\]$/g, ""); // an IPv6 address has brackets
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, limit, true);
    dns.lookup(host, () => {
      clearTimeout(timer);
      resolve(false);
    });
  });
}
