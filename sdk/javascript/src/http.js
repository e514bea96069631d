// What the client needs of fetch, on top of node:http, which takes much less CPU time than Node's fetch.

const { process } = /** @type {any} */ (globalThis);

/**
 * The part of a Response that the client uses.
 * @typedef {object} Reply
 * @property {number} status
 * @property {Pick<Headers, "get">} headers
 * @property {{getReader(): Reader} | null} body
 */

/** @typedef {{read(): Promise<{value?: Uint8Array}>}} Reader its value is undefined at the end */

const IDLE_LIMIT = 4000; // in milliseconds, as in Node's fetch: proxies close idle connections, many after 5 s
const DISPATCHER = Symbol.for("undici.globalDispatcher.2");
const OLDER_DISPATCHER = Symbol.for("undici.globalDispatcher.1"); // a program may bring its own, older undici

/** @type {Record<string, unknown>} by module; settings of the global agents do not affect them, as they do not affect fetch */
const agents = {};

/**
 * Reports whether a function is Node's own fetch. A program may have replaced that before it loaded this module.
 * @param {Function} fetch
 */
export function isNodesFetch(fetch) {
  return Boolean(process?.getBuiltinModule) && Function.prototype.toString.call(fetch).includes("internal/deps/undici");
}

/**
 * Reports whether Node's fetch has its default settings. A program can set a dispatcher at any time, for a proxy, certificates
 * or mocks, and NODE_USE_ENV_PROXY sets one. Node has no call that tells, so anything unfamiliar counts as a setting.
 */
export function hasDefaultDispatcher() {
  const dispatcher = /** @type {any} */ (globalThis)[DISPATCHER];
  if (dispatcher === undefined) return !(OLDER_DISPATCHER in globalThis); // fetch has not been loaded
  if (dispatcher.constructor.name !== "Agent" || dispatcher.dispatch !== dispatcher.constructor.prototype.dispatch) return false;
  const symbols = Object.getOwnPropertySymbols(dispatcher);
  const field = (/** @type {string} */ name) => dispatcher[symbols.find(({ description }) => description === name) ?? ""];
  const options = field("options");
  if (!options || field("factory")?.name !== "defaultFactory") return false;
  return Object.values(options).every((value) => value === undefined || value === Infinity);
}

/**
 * Sends a request once, and follows no redirect. As with fetch, the error of the network is the cause of its error.
 * @param {string} url
 * @param {RequestInit} request its body is a string, and its headers are a plain object
 * @returns {Promise<Reply>}
 */
export function sendWithNode(url, { method, headers, body, signal }) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const name = url.startsWith("https:") ? "node:https" : "node:http";
    const http = process.getBuiltinModule(name); // an import would break bundles for browsers
    const agent = (agents[name] ??= new http.Agent({ keepAlive: true, timeout: IDLE_LIMIT })); // idle, it lets the process end
    const outgoing = http.request(url, { agent, method, headers: { ...headers, "Accept-Encoding": "gzip", "User-Agent": "node" } });
    /** @type {any} */
    let incoming;
    signal?.addEventListener("abort", () => {
      // Destroying only the request would drop the unread part of a response, and then end it as if it were complete.
      (incoming ?? outgoing).destroy(signal.reason);
      if (!outgoing.writableFinished) outgoing.destroy(); // a server may answer before it has read the body
    });
    outgoing.on("error", (/** @type {Error} */ cause) => {
      // Whatever the code of the error, the server may have got a request on a connection that had worked before.
      reject(new Error(cause.message, outgoing.reusedSocket ? {} : { cause }));
    });
    outgoing.on("close", () => incoming ?? reject(new Error("the connection was closed"))); // the only event after a status 101
    outgoing.on("response", (/** @type {any} */ response) => {
      incoming = decoded(response).on("error", () => {}); // the next read reports it
      const parts = incoming[Symbol.asyncIterator]();
      resolve({
        status: response.statusCode,
        headers: { get: (name) => response.headers[name.toLowerCase()] ?? null },
        body: { getReader: () => ({ read: () => parts.next() }) },
      });
    });
    outgoing.end(body);
  });
}

/**
 * Returns the stream of a body, which a proxy may have compressed.
 * @param {any} response
 */
function decoded(response) {
  const { "content-encoding": encoding = "", "content-length": length } = response.headers;
  if (!/^(x-)?gzip$/i.test(encoding) || length === "0") return response;
  const gunzip = process.getBuiltinModule("node:zlib").createGunzip();
  return process.getBuiltinModule("node:stream").pipeline(response, gunzip, () => {}); // an error also destroys gunzip
}
