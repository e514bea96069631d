// What the table of scenarios cannot express. 'go test -tags integration ./sdk' runs this with a server,
// once as it is, and once with the argument fetch.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { Readable } from "node:stream";
import { test } from "node:test";

import { Client, IndexLost, NotDone, OutcomeUnknown } from "../src/index.js";
import { parse, stringify } from "../src/json.js";
import "./http.test.js";
import "./retries.test.js";

const server = process.env.LIST_SERVER;
const way = process.argv[2] === "fetch" ? { fetch } : {};
const client = (options) => new Client([server], { token: `${process.env.LIST_TOKEN}\n`, ...way, ...options });

/** Returns a client whose requests get the responses in turn, and the bodies that it sends. */
function stubbed(...responses) {
  const bodies = [];
  const fetch = async (_, { body }) => {
    bodies.push(body);
    const [status, text] = responses.shift();
    return new Response(`${text}\n`, { status });
  };
  return [client({ fetch }), bodies];
}

test("integers keep every digit", () => {
  const value = { safe: 2 ** 53 - 1, large: [2n ** 53n, -(10n ** 30n)], text: '"9007199254740993\\', real: 6.02e23 };
  assert.deepEqual(parse(stringify(value)), value);
  assert.equal(parse("[0.12345678901234567890]")[0], 0.12345678901234568);
  const long = ["\n".repeat(4 << 20), 2n ** 64n];
  assert.deepEqual(parse(stringify(long)), long);
});

test("bad arguments fail at once", async () => {
  const log = client();
  const length = await log.length();
  for (const call of [
    () => new Client(server),
    () => new Client([]),
    () => new Client(["a:1,b:2"]),
    () => new Client(["a:port"]),
    () => new Client(["http://a"], { tls: true }),
    () => new Client(["a"], { token: "x\ny" }),
    () => new Client(["a"], { Token: "x" }),
    () => log.append(2 ** 53),
    () => log.append({ n: NaN }),
    () => log.append(undefined),
    () => log.append([undefined]),
    () => log.append(new Map([[1, 2]])),
    () => log.append({ error: new Error("lost") }),
    () => log.append({ at: new Date(NaN) }),
    () => log.append(1, { signal: new AbortController() }),
    () => log.length({ signal: new AbortController() }),
    () => log.append(1, { if_length: 0 }),
    () => log.append(1, { ifLength: null }),
    () => log.append(1, { timeout: 0 }),
    () => log.append(1, 0),
    () => log.appendAll("text"),
    () => log.appendAll([1].values()), // a repeated call would find it used up
    async () => log.appendIn(await log.openSession(), [1].values()),
    () => log.appendIn(undefined, [1]),
    async () => log.appendIn(await log.openSession(), "text"),
    async () => log.appendIn(await log.openSession(), [1], { atomic: true }),
    () => log.read(5).next(),
    () => log.read({ from: 5 }).next(),
    () => log.watch({ start: "last" }).next(),
    () => log.trim(1.5),
  ]) {
    await assert.rejects(async () => call(), (e) => e instanceof TypeError || e instanceof RangeError, String(call));
  }
  assert.equal(await log.length(), length);
});

test("close ends a call in a saved session", async () => {
  const log = client({
    fetch: (url, request) => {
      if (request.body?.includes('"values"')) log.close();
      return fetch(url, request);
    },
  });
  await assert.rejects(log.appendIn(await log.openSession(), [1]), { code: "closed" });
});

test("overlapping appends keep their order, and share requests", async () => {
  let requests = 0;
  const log = client({ fetch: (...args) => (requests++, fetch(...args)), attemptTimeout: 60_000 });
  const indexes = await Promise.all(Array.from({ length: 3000 }, (_, n) => log.append(n)));
  assert.deepEqual(indexes, indexes.map((_, n) => indexes[0] + n));
  assert.equal(requests, 1 + 3);
});

test("a batch that fails halfway is not reported as not done", async () => {
  const error = await client().appendAll([...Array(1024).fill(0), "x".repeat(20_000)]).catch((e) => e);
  assert(error instanceof OutcomeUnknown);
  assert.equal(error.indexes.length, 1024);
});

test("a signal ends a watch, and an append that was not sent", async () => {
  const log = client();
  const start = await log.append("seen");
  const controller = new AbortController();
  const watch = log.watch({ start, signal: controller.signal });
  assert.equal((await watch.next()).value.value, "seen");
  const calls = [watch.next(), log.append("never", { signal: controller.signal })];
  controller.abort();
  await Promise.all(calls.map((call) => assert.rejects(call, { name: "NotDone", code: "aborted" })));
  assert.equal(await log.append("next"), start + 1);
});

test("calls that a signal ends leave a silent server", async () => {
  const controller = new AbortController();
  const urls = [];
  const log = new Client(["a", "b"], {
    fetch: async (url, { signal }) => {
      if (urls.push(url) === 1) controller.abort();
      signal.throwIfAborted();
      return new Response('{"length": 0}\n');
    },
  });
  await assert.rejects(log.length({ signal: controller.signal }), { code: "aborted" });
  await log.length();
  assert.deepEqual(urls, ["http://a:5000/v1/list/length", "http://b:5000/v1/list/length"]);
});

test("timeouts can be infinite", async () => {
  const log = client({ timeout: Infinity, attemptTimeout: Infinity });
  assert.equal((await log.append(1, { timeout: 60_000 })) + 1, await log.length());
});

test("close ends all calls", async () => {
  const log = client();
  const calls = [log.watch({ start: 2 ** 40 }).next(), log.append(1)];
  log.close();
  await Promise.all([...calls, log.length()].map((call) => assert.rejects(call, { code: "closed" })));
});

test("another kind of server is named", async () => {
  const [log] = stubbed([404, "<html>"]);
  await assert.rejects(log.append(1), (e) => e instanceof NotDone && /404 is not from a list server/.test(e.message));
  await assert.rejects(client({ tls: true }).append(1), { name: "NotDone", code: "wrong_server" });
});

test("a value without its index has used its number", async () => {
  const lost = '{"error": {"code": "forgotten", "message": "", "outcome": "done"}}';
  const [log, bodies] = stubbed([200, '{"client": 9007199254740993}'], [410, lost], [200, '{"indexes": [7]}']);
  await assert.rejects(log.append("a"), IndexLost);
  assert.equal(await log.append("b"), 7);
  assert.equal(bodies.at(-1), '{"client":9007199254740993,"seq":2,"values":["b"]}');
});

test("an unused client has no nonce that copies of the process would share", async (t) => {
  const [log, bodies] = stubbed([200, '{"client":1}'], [200, '{"indexes":[0]}']);
  t.mock.method(crypto, "getRandomValues", (bytes) => bytes.fill(0x11));
  await log.append(1);
  assert.equal(JSON.parse(bodies[0]).nonce, "1".repeat(32));
});

test("an option of the wrong type is named", () => {
  for (const [name, value] of Object.entries({ token: 5, tls: "ca.pem", timeout: "5", attemptTimeout: null, fetch: {} })) {
    assert.throws(() => client({ [name]: value }), { message: new RegExp(`^${name} must be`) });
  }
  assert.throws(() => new Client([undefined]), /array of strings/);
  assert.throws(() => new Client(["a"], "token"), /an object with options, not a string/);
});

test("a missing token is none", async () => {
  for (const token of [null, undefined]) await assert.rejects(client({ token }).length(), { code: "unauthorized" });
});

test("no error has the password of a URL", async () => {
  const fetch = async () => new Response("", { status: 404 });
  for (const address of ["http://u:hush@a", "u:hush@a", "ftp://u:hush@a", "http://u:@hush@a:port", "http://u:1/hush@a"]) {
    await assert.rejects(async () => new Client([address], { fetch }).length(), (e) => !e.stack.includes("hush"));
  }
  assert.equal(await new Client([`http://u:hush@${server}`], { token: process.env.LIST_TOKEN }).length(), await client().length());
});

test("only a whole cursor is accepted", async () => {
  const log = client();
  const [start] = await log.appendAll(["a", "b"]);
  const first = async (options) => {
    for await (const entry of log.read(options)) return entry;
  };
  const { cursor } = await first({ start, after: null });
  assert.equal((await first({ start: 0, after: ` ${cursor}\n` })).value, "b");
  assert.equal((await first({ after: "-1@" })).index, 0);
  for (const after of ["", "5", 5, "-2@", `${2 ** 53}@`, cursor.slice(0, -1), `${cursor}0`]) {
    await assert.rejects(first({ after }), /after must be/);
  }
});

test("a waiting watch ends at once, and its server is kept", async () => {
  for (const begin of [
    (watch) => {
      const next = watch.next();
      return async () => assert.deepEqual((await Promise.all([next, watch.return()]))[0], { done: true, value: undefined });
    },
    (watch, controller) => {
      const next = watch.next();
      return () => (controller.abort(), assert.rejects(next, { code: "aborted" }));
    },
    (watch) => {
      const stream = Readable.from(watch).resume();
      return () => once(stream.destroy(), "close");
    },
    (watch) => {
      const stream = Readable.from(watch).resume();
      return () => assert.rejects(once(stream.destroy(new Error("mine")), "close"), /mine/);
    },
  ]) {
    const requests = [];
    const events = new EventTarget();
    const log = new Client([server, `http://${server}/second`], {
      token: process.env.LIST_TOKEN,
      timeout: Infinity,
      attemptTimeout: Infinity,
      fetch: (url, options) => {
        requests.push({ path: new URL(url).pathname, signal: options.signal });
        return fetch(url, options).finally(() => setImmediate(() => events.dispatchEvent(new Event("head"))));
      },
    });
    const controller = new AbortController();
    const end = begin(log.watch({ start: 2 ** 40, signal: controller.signal }), controller);
    await once(events, "head");
    const ended = end();
    assert(requests[0].signal.aborted);
    await ended;
    await log.length();
    assert.deepEqual(requests.map(({ path }) => path), ["/v1/watch", "/v1/list/length"]);
  }
});

test("calls that follow each other need one connection, and so one lookup", async (t) => {
  const sockets = new Set();
  const server = createServer(({ socket }, response) => {
    sockets.add(socket);
    response.end('{"length": 3}\n');
  });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const log = new Client([`127.0.0.1:${server.address().port}`], { attemptTimeout: Infinity, ...way });
  for (let i = 0; i < 3; i++) await log.length();
  assert.equal(sockets.size, 1);
});

test("calls that need no retry succeed under fake timers", () => {
  const fake = `mock.timers.enable({ apis: ["setTimeout", "setInterval", "setImmediate"] });`;
  const load = `const { Client } = await import(${JSON.stringify(new URL("../src/index.js", import.meta.url))});`;
  const imitateBrowser = `await fetch("data:,"); delete globalThis.MessageChannel;`; // Node's fetch needs it while it loads
  for (const setUp of [fake + load, load + fake, imitateBrowser + fake + load]) {
    const program = `
      import { mock } from "node:test";
      ${setUp}
      const log = new Client([process.env.LIST_SERVER], { token: process.env.LIST_TOKEN, ${Object.keys(way)} });
      const start = await log.append("faked");
      await log.appendIn(await log.openSession(), [1]);
      for await (const entry of log.read({ start, limit: 1 })) console.log(entry.value);
      console.log((await log.watch({ start }).next()).value.value);
      process.exit();`;
    const options = { encoding: "utf8", timeout: 60_000 };
    assert.equal(execFileSync(process.execPath, ["--no-warnings", "--input-type=module", "-e", program], options), "faked\nfaked\n");
  }
});
