// One request and its response. It ends after silence, but not while it makes progress.

import { describe, failure } from "./errors.js";
import { IN_BROWSER } from "./pool.js";

export const LONGEST_TIMER = 2 ** 31 - 1; // setTimeout runs a longer one at once
const PINGS_PER_LIMIT = 2;
const SWEEP_SHARE = 1 / 4; // of the silence limit
const ENDED = new DOMException("the request was ended", "AbortError"); // the default reason records a stack for each request
const EXHAUSTED =
  "; a browser has only 6 connections to a server, and each watch holds one: share one watch, or use a proxy with HTTP/2";

/**
 * @typedef {object} Server
 * @property {string} name for messages
 * @property {boolean} tls
 * @property {import("./pool.js").Pool} pool
 */

export class Exchange {
  #server;
  #limit;
  #request = new AbortController();
  /** When the present wait ends. */
  #deadline = 0;
  /** @type {import("./http.js").Reader | undefined} */
  #reader;
  /** @type {Uint8Array | undefined} the first part of the body, if it was read together with the head */
  #peeked;
  #bodyLimit;

  /**
   * @param {Server} server
   * @param {number} limit the silence limit, in milliseconds
   * @param {number} quiet for how long a working server may pause in the body
   */
  constructor(server, limit, quiet) {
    this.#server = server;
    this.#limit = limit;
    this.#bodyLimit = limit + quiet;
    server.pool.busy++;
    this.#request.signal.addEventListener("abort", () => server.pool.busy--);
  }

  /** Closes the connection, unless the response was read to its end. */
  end() {
    this.#request.abort(ENDED);
  }

  /**
   * Sends the request, and returns the response once its head is complete.
   * @param {string} path
   * @param {RequestInit} request
   * @param {import("./link.js").Upload} [upload]
   */
  async send(path, request, upload) {
    const { pool } = this.#server;
    const { signal } = this.#request;
    const longest = upload?.longest;
    if (pool.suspect || longest) {
      const answered = (pool.suspect || pool.rested) && (await pool.sweep(SWEEP_SHARE * this.#limit));
      // The long wait for a large body must not be spent on a dead connection or a frozen server.
      if (longest && !answered) await this.#within(this.#limit, pool.ping(signal));
    }
    const stopPings = longest ? this.#extendWhileAlive(upload.wait, longest) : undefined;
    const sending = pool.send(path, { ...request, redirect: "manual", signal });
    const response = await this.#within(upload?.wait ?? this.#limit, sending).finally(stopPings);
    this.#reader = response.body?.getReader();
    // Without TLS, Chromium takes the end of a connection for the end of the head. The proof that
    // the head is whole is the header that the servers send after their own ones, or a part of the body.
    if (IN_BROWSER && !this.#server.tls && this.#reader && !response.headers.get("X-Content-Type-Options")) {
      this.#peeked = await this.#read();
      if (!this.#peeked) throw networkFailure(this.#server.name, "the response ended early");
    }
    return response;
  }

  /** Returns the whole body. */
  async text() {
    let text = "";
    for await (const part of this.#parts()) text += part;
    return text;
  }

  /** Yields the complete lines of the body, without their ends. */
  async *lines() {
    let begun = "";
    for await (const part of this.#parts()) {
      const lines = part.split("\n");
      lines[0] = begun + lines[0];
      begun = lines.pop() ?? "";
      yield* lines;
    }
  }

  async *#parts() {
    const decoder = new TextDecoder();
    for (let part = this.#peeked ?? (await this.#read()); part; part = await this.#read()) {
      yield decoder.decode(part, { stream: true });
    }
  }

  /** Returns the next part of the body, and none at its end. */
  async #read() {
    return this.#reader && (await this.#within(this.#bodyLimit, this.#reader.read())).value;
  }

  /**
   * Counts answers to pings as progress, because fetch shows none of an upload. Returns a function that stops the pings.
   * @param {number} wait after each answer, in milliseconds; pings queue behind the upload, so the silence limit is too short
   * @param {number} longest in all; the upload's own connection may have died
   */
  #extendWhileAlive(wait, longest) {
    const last = performance.now() + longest;
    /** @type {Set<AbortController>} */
    const pings = new Set();
    // Pings overlap, because the upload fills the link, and a ping that loses a packet takes long.
    const timer = setInterval(async () => {
      if (pings.size === PINGS_PER_LIMIT) return;
      const ping = new AbortController();
      pings.add(ping);
      if (await this.#server.pool.ping(ping.signal)) {
        this.#deadline = Math.max(this.#deadline, Math.min(performance.now() + wait, last));
      }
      pings.delete(ping);
    }, this.#limit / PINGS_PER_LIMIT);
    return () => {
      clearInterval(timer);
      for (const ping of pings) ping.abort();
    };
  }

  /**
   * Waits for a step of fetch, and aborts the request if that takes too long.
   * @template T
   * @param {number} wait in milliseconds
   * @param {Promise<T>} step
   */
  async #within(wait, step) {
    const began = performance.now();
    this.#deadline = began + wait;
    const expire = () => {
      const now = performance.now();
      if (now < this.#deadline) {
        timer = setTimeout(expire, Math.min(this.#deadline - now, LONGEST_TIMER));
        return;
      }
      const hint = !this.#reader && this.#server.pool.exhausted ? EXHAUSTED : "";
      this.#request.abort(new Error(`no answer in ${Math.round(this.#deadline - began)} ms${hint}`));
    };
    let timer = setTimeout(expire, Math.min(wait, LONGEST_TIMER));
    try {
      return await step;
    } catch (error) {
      throw networkFailure(this.#server.name, error);
    } finally {
      clearTimeout(timer);
    }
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
  const withoutTLS = cause?.code === "EPROTO" && message.includes("wrong version number"); // as node:https reports it
  if (withoutTLS || /CERT|^UNABLE_TO_VERIFY|WRONG_VERSION_NUMBER/.test(cause?.code)) return failure("wrong_server", message, "not_done");
  if (["connect", "getaddrinfo"].includes(cause?.syscall)) return failure("unreachable", message, "not_done");
  return failure("broken", message, "unknown");
}
