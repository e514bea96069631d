// The two ways to send a request, node:http and fetch, at servers that misbehave. client.test.js runs these tests, too.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { promisify } from "node:util";
import { createGzip, gzipSync } from "node:zlib";

import { sendWithNode } from "../src/http.js";
import { Client } from "../src/index.js";

const REFUSAL = '{"error": {"code": "bad_request", "message": "no", "outcome": "not_done"}}\n';
const LIST_HEAD = { "Content-Type": "application/x-ndjson", "Paxos-Length": 3 };

/** Starts a server that answers pings and calls of length, and passes on the other requests. */
async function serve(t, handle) {
  const server = createServer((request, response) => {
    if (request.url === "/v1/list/length" || request.url === "/healthz") response.end('{"length": 0}\n');
    else handle(request, response);
  });
  server.keepAliveTimeout = 0; // it keeps idle connections for ever
  t.after(() => server.close().closeAllConnections());
  await once(server.listen(0, "127.0.0.1"), "listening");
  return [`127.0.0.1:${server.address().port}`, server];
}

/** Returns a handler that passes the first request to fail, and refuses the others for good. */
function failOnce(fail) {
  let requests = 0;
  return (request, response) => (requests++ === 0 ? fail(request, response) : response.writeHead(400).end(REFUSAL));
}

for (const [way, options] of Object.entries({ "node:http": {}, fetch: { fetch } })) {
  const client = (...servers) => new Client(servers, { attemptTimeout: 60_000, ...options });

  test(`${way}: a refused connection is not done`, async (t) => {
    const [closed, server] = await serve(t);
    const [refusing] = await serve(t, (_, response) => response.writeHead(400).end(REFUSAL));
    await once(server.close(), "close");
    await assert.rejects(client(closed, refusing).trim(1), { name: "NotDone", code: "bad_request" });
  });

  for (const reused of [false, true]) {
    for (const [fault, fail] of Object.entries({
      reset: ({ socket }) => socket.resetAndDestroy(),
      close: ({ socket }) => socket.end(),
      "cut head": ({ socket }) => socket.end("HTTP/1.1 400 Bad Request\r\nContent-Le"),
      "cut body": ({ socket }) => socket.end(`HTTP/1.1 400 Bad Request\r\nContent-Length: 1000\r\n\r\n${REFUSAL}`),
    })) {
      test(`${way}: a ${fault} on a ${reused ? "reused" : "new"} connection is unknown`, async (t) => {
        const [address, server] = await serve(t, failOnce(fail));
        let connections = 0;
        let failedOn;
        server.on("connection", () => connections++).on("request", ({ url }) => url === "/v1/trim" && (failedOn ??= connections));
        const log = client(address);
        if (reused) await log.length();
        await new Promise(setImmediate); // only then is fetch sure to have freed the connection
        await assert.rejects(log.trim(1), { name: "OutcomeUnknown", code: "bad_request" });
        assert.equal(failedOn, 1);
      });
    }
  }

  test(`${way}: a change of the protocol is unknown`, { timeout: 30_000 }, async (t) => {
    const upgrade = ({ socket }) => socket.write("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: other\r\n\r\n");
    const [address] = await serve(t, failOnce(upgrade));
    await assert.rejects(client(address).trim(1), { name: "OutcomeUnknown" });
  });

  test(`${way}: a refusal counts without a body, even if that is said to be compressed`, async (t) => {
    const [address] = await serve(t, (_, response) => response.writeHead(413, { "Content-Encoding": "gzip", "Content-Length": 0 }).end());
    await assert.rejects(client(address).trim(1), { name: "NotDone", code: "too_large" });
  });

  test(`${way}: a redirect is not followed`, async (t) => {
    const [address] = await serve(t, failOnce((_, response) => response.writeHead(307, { Location: "/elsewhere" }).end()));
    await assert.rejects(client(address).trim(1), /status 307/);
  });

  test(`${way}: a compressed list is read as it arrives, and continues after a cut`, async (t) => {
    let first;
    const [address] = await serve(t, ({ headers }, response) => {
      assert.match(headers["accept-encoding"], /gzip/);
      response.writeHead(200, { ...LIST_HEAD, "Content-Encoding": "gzip" });
      if (first) return response.end(gzipSync('"é"\n2\n'));
      first = response;
      const gzip = createGzip();
      gzip.pipe(response);
      gzip.write("0\n");
      gzip.flush();
    });
    const entries = client(address).read();
    assert.equal((await entries.next()).value.value, 0);
    first.destroy();
    assert.deepEqual(await Array.fromAsync(entries, ({ value }) => value), ["é", 2]);
  });

  test(`${way}: silence in a body is named, and its connection closed`, async (t) => {
    const closed = [];
    const [address] = await serve(t, (_, response) => {
      closed.push(once(response, "close"));
      response.writeHead(200, LIST_HEAD).flushHeaders();
    });
    await assert.rejects(client(address).read({ timeout: 500 }).next(), { code: "broken", message: /no answer in/ });
    await Promise.all(closed);
  });
}

test("on a reused connection, no error counts as a failure to connect", async (t) => {
  let socket;
  const remember = (message) => (socket = message.socket);
  subscribe("net.client.socket", remember);
  t.after(() => unsubscribe("net.client.socket", remember));
  const garbage = Object.assign(new Error("wrong version number"), { code: "ERR_SSL_WRONG_VERSION_NUMBER" });
  const [address] = await serve(t, failOnce(() => socket.destroy(garbage)));
  const log = new Client([address], { attemptTimeout: 60_000 });
  await log.length();
  await assert.rejects(log.trim(1), { name: "OutcomeUnknown" });
});

test("an aborted body does not look complete, even if all of it has arrived", async (t) => {
  const [address] = await serve(t);
  const request = new AbortController();
  const { body } = await sendWithNode(`http://${address}/healthz`, { signal: request.signal });
  request.abort(new Error("mine"));
  await new Promise(setImmediate);
  await assert.rejects(body.getReader().read(), /mine/);
});

test("fetch is bypassed only while it is Node's own, with its default settings", async (t) => {
  const [address] = await serve(t, ({ headers }, response) => response.end(`{"first": ${headers["sec-fetch-mode"] ? 1 : 0}}\n`));
  const dispatcher = `await fetch("data:,"); const key = Symbol.for("undici.globalDispatcher.2"), old = globalThis[key];`;
  for (const [way, { before = "", options = "{}", after = "", env }] of [
    ["node:http", {}],
    ["node:http", { before: dispatcher }],
    ["fetch", { options: "{ fetch }" }],
    ["fetch", { before: "const own = fetch; globalThis.fetch = function fetch(...args) { return own(...args); };" }],
    ["fetch", { before: "delete process.getBuiltinModule;" }],
    ["fetch", { after: `${dispatcher} globalThis[key] = new old.constructor({ connect: { ca: [] } });` }],
    ["fetch", { after: `${dispatcher} globalThis[key] = old.compose((next) => (request, handler) => next(request, handler));` }],
    ["fetch", { env: { NODE_USE_ENV_PROXY: "1", http_proxy: `http://${address}`, no_proxy: "127.0.0.1" } }],
  ]) {
    // The program must also end by itself, although its connection is still open.
    const program = `
      ${before}
      const { Client } = await import(${JSON.stringify(new URL("../src/index.js", import.meta.url))});
      const log = new Client(["${address}"], ${options});
      ${after}
      console.log((await log.trim(1)) ? "fetch" : "node:http");
      process.once("beforeExit", () => console.log(process.report.getReport().libuv.some(({ type }) => type === "tcp")));`;
    const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { env: env ?? {}, timeout: 60_000 });
    assert.equal(stdout, `${way}\ntrue\n`, program);
  }
});

test("node:http: ending a request closes its connection if the response came before the body was sent", { timeout: 30_000 }, async (t) => {
  const [address] = await serve(t, ({ socket }) => socket.write("HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n"));
  const sockets = [];
  const note = ({ socket }) => sockets.push(socket);
  subscribe("net.client.socket", note);
  t.after(() => unsubscribe("net.client.socket", note));
  const request = new AbortController();
  const reply = await sendWithNode(`http://${address}/`, { method: "POST", body: "x".repeat(64 << 20), signal: request.signal });
  assert.equal((await reply.body.getReader().read()).value, undefined);
  request.abort();
  assert.deepEqual(sockets.map(({ destroyed }) => destroyed), [true]);
});
