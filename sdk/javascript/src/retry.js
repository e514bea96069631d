// The pace of attempts. See docs/servers/clients.md.

import { TEMPORARY } from "./errors.js";

export const SHORTEST_SILENCE = 250; // in milliseconds
const ATTEMPTS_PER_CALL = 3; // that a short timeout should have room for

/** The attempts of one call. */
export class Retry {
  #transport;
  #method;
  #timeout;
  #began = performance.now();
  #excused = false;
  #failures = 0;
  #wrongServers = 0;

  /**
   * @param {import("./transport.js").Transport} transport
   * @param {"GET" | "POST"} method
   * @param {number} timeout in milliseconds
   */
  constructor(transport, method, timeout) {
    this.#method = method;
    this.#transport = transport;
    this.#timeout = timeout;
  }

  /** Begins anew, because the call has made progress. */
  restart() {
    this.#began = performance.now();
    this.#failures = 0;
    this.#wrongServers = 0;
    this.#excused = false;
  }

  /** Begins anew when a watch breaks off, once until the next progress: this process may have been paused. */
  excuse() {
    if (this.#excused) return;
    this.restart();
    this.#excused = true;
  }

  /**
   * Returns the silence limit of the next attempt. It grows, because all servers may be slow.
   * @param {number} timeout of the most impatient caller
   */
  limit(timeout = this.#timeout) {
    const elapsed = performance.now() - this.#began;
    const base = this.#transport.attemptTimeout;
    const grown = Math.min(Math.max(base, elapsed / 2), 8 * base);
    const needed = 2 * Math.max(this.#transport.latestWait[this.#method], elapsed);
    const hurried = Math.max(timeout / ATTEMPTS_PER_CALL, SHORTEST_SILENCE, needed);
    return Math.max(Math.min(grown, hurried, this.#timeout - elapsed), 1);
  }

  /**
   * Records a failure, and reports whether another attempt may succeed.
   * @param {import("./errors.js").PaxosError} error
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
