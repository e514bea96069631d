// The rule for retries, in simulated time and without a server. client.test.js runs these tests, too.

import assert from "node:assert/strict";
import dns from "node:dns";
import { test } from "node:test";

import { Client } from "../src/index.js";

const NEVER = Infinity;
const values = (count, text = "x".repeat(1000)) => Array(count).fill(text);

/** Returns a client of the servers a and b, whose requests and own lookups take as many milliseconds as the delays return. */
function simulated(t, delay, lookupDelay = () => 0) {
  const step = 10;
  let now = 0;
  let length = 0;
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  performance.now = () => now;
  t.after(() => delete performance.now);
  t.mock.method(dns, "lookup", (_host, done) => setTimeout(done, lookupDelay()));
  const appends = [];
  const fetch = (url, { body = "{}", signal }) =>
    new Promise((resolve, reject) => {
      signal.throwIfAborted();
      signal.addEventListener("abort", () => reject(signal.reason));
      const { values } = JSON.parse(body);
      const request = { server: new URL(url).hostname, body, bytes: Buffer.byteLength(body), values, now };
      if (values) appends.push(request);
      const answer = () => JSON.stringify({ client: 1, length, indexes: values?.map(() => length++) });
      const time = delay(request);
      if (time !== NEVER) setTimeout(() => signal.aborted || resolve(new Response(`${answer()}\n`)), time);
    });
  /** Advances the time until a call has ended, which its timeout ensures. */
  const run = async (call) => {
    let ended = false;
    void Promise.allSettled([call]).then(() => (ended = true));
    for (;;) {
      await new Promise(setImmediate);
      if (ended) return call;
      now += step;
      t.mock.timers.tick(step);
    }
  };
  return { log: new Client(["a", "b"], { fetch }), appends, run };
}

test("batches grow on a fast link, also with slow disks", async (t) => {
  const { log, appends, run } = simulated(t, () => 900);
  await run(log.appendAll(values(700)));
  assert.deepEqual(appends.map(({ values }) => values.length), [32, 128, 261, 261, 18]);
});

test("batches shrink on a slow link, by their bytes", async (t) => {
  const { log, appends, run } = simulated(t, ({ bytes }) => bytes / 21);
  await run(log.appendAll(values(62, "é".repeat(500))));
  assert.deepEqual(appends.map(({ values }) => values.length), [32, 10, 10, 10]);
});

test("a batch in doubt is repeated unchanged, and crosses a link that has become slow", async (t) => {
  let rate = Infinity;
  const { log, appends, run } = simulated(t, ({ bytes }) => bytes / rate);
  await run(log.appendAll(values(200)));
  appends.length = 0;
  rate = 10;
  await run(log.appendAll(values(250)));
  assert.deepEqual(appends.map(({ server }) => server), ["a", "b"]);
  assert.equal(appends[0].body, appends[1].body);
});

test("a call keeps its place when it is split, unless it is long", async (t) => {
  const { log, run } = simulated(t, () => 0);
  const behind = async (count) => (await run(Promise.all([log.appendAll(values(count)), log.append(1)])))[1];
  assert.equal(await behind(200), 200);
  assert((await behind(2000)) < 1000);
});

test("a deadline between the parts of a call reports the leading ones", async (t) => {
  const { log, run } = simulated(t, ({ values }) => (values?.length === 8 ? NEVER : 0));
  await assert.rejects(run(log.appendAll(values(40), { timeout: 500 })), (e) => e.outcome === "unknown" && e.indexes.length === 32);
});

test("a large body is not sent to a frozen server", async (t) => {
  const { log, appends, run } = simulated(t, ({ server, now }) => (server === "a" && now > 0 ? NEVER : 0));
  await run(log.append("x".repeat(1e6)));
  assert.deepEqual(appends.map(({ server }) => server), ["b"]);
  assert(performance.now() < 2500);
});

test("pings do not keep a lost body waiting for ever", async (t) => {
  const { log, appends, run } = simulated(t, ({ server, values }) => (server === "a" && values ? NEVER : 0));
  await run(log.append("x".repeat(80_000)));
  assert.equal(Math.round(appends[1].now / 1000), 2 + 10);
});

test("a server that was silent until a deadline is left", async (t) => {
  const { log, run } = simulated(t, ({ server, values }) => (server === "a" && values ? NEVER : 0));
  await assert.rejects(run(log.append(1, { timeout: 100 })), { outcome: "unknown" });
  assert.equal(await run(log.append(2, { timeout: 100 })), 0);
});

test("a short timeout suffices for servers that are all slow", async (t) => {
  const { log, run } = simulated(t, () => 1200);
  assert.equal(await run(log.length({ timeout: 2000 })), 0);
});

test("calls succeed although each lookup takes 5 s", async (t) => {
  const threads = [0, 0]; // when each has finished its lookups, which no abort ends
  const lookUp = () => {
    const end = Math.max(threads.shift(), performance.now()) + 5000;
    threads.push(end);
    return end - performance.now();
  };
  const { log, run } = simulated(t, lookUp, lookUp);
  assert.equal(await run(log.append(1)), 0);
  assert.equal(await run(log.append(2)), 1);
  assert.equal(await run(log.length()), 2);
});

test("a cut error is not taken for that of another kind of server", async () => {
  const responses = [
    new Response('{"error": {"co', { status: 409, headers: { "Content-Type": "application/json" } }),
    new Response('{"length": 3}\n'),
  ];
  const fetch = async (url) => (url.endsWith("/healthz") ? new Response() : responses.shift());
  assert.equal(await new Client(["127.0.0.1"], { fetch }).length(), 3);
});

test("batches are small again after silence", async (t) => {
  const { log, appends, run } = simulated(t, ({ server, values }) => (server === "a" && values?.[0] === 1 ? NEVER : 0));
  await run(log.appendAll(values(200)));
  await run(log.append(1));
  await run(log.appendAll(values(40)));
  assert.deepEqual(appends.slice(-2).map(({ values }) => values.length), [32, 8]);
});

test("a cursor is checked even if its ids do not reach the server", async () => {
  const headers = { "Paxos-Cluster": "a".repeat(16), "Paxos-Length": "1", "Content-Type": "application/x-ndjson" };
  const log = new Client(["127.0.0.1"], { fetch: async () => new Response("1\n", { headers }) });
  await assert.rejects(log.read({ after: `-1@${"b".repeat(16)}` }).next(), { name: "OtherCluster" });
});

for (const bytes of [1000, 16_000]) {
  test(`batches of values with ${bytes} bytes grow again when a disk has become slow`, async (t) => {
    const { log, appends, run } = simulated(t, ({ values }) => (values ? 800 : 0));
    await run(log.appendAll(values(800_000 / bytes, "x".repeat(bytes))));
    assert(appends.length < 15);
  });
}

test("a large body that is lost on a fast link is soon repeated", async (t) => {
  const { log, run } = simulated(t, ({ server, bytes }) => (server === "a" && bytes > 500_000 ? NEVER : 0));
  await run(log.appendAll(values(200)));
  assert.equal(await run(log.append("x".repeat(500_000), { timeout: 15_000 })), 200);
});

test("a busy client sends one ping before a large body", async (t) => {
  let requests = 0;
  const { log, run } = simulated(t, () => {
    requests++;
    return 0;
  });
  await run(Promise.all(values(40).map(() => log.length())));
  await run(log.append("x".repeat(300_000)));
  assert.equal(requests - 40, ["session", "ping", "append"].length);
});

test("a watch outlasts one pause of its process after each sign of life", async (t) => {
  const timeout = 60_000;
  let now = 0;
  performance.now = () => now;
  t.after(() => delete performance.now);
  const responses = [[], [": alive\n\n"], [], ["id: 0\ndata: 1\n\n"]];
  const fetch = async (url) => {
    if (!url.includes("/v1/watch")) return new Response("ok");
    const parts = responses.shift();
    const pull = (body) => {
      if (parts.length > 0) return body.enqueue(Buffer.from(parts.shift()));
      now += 2 * timeout;
      body.error(new Error("no answer"));
    };
    return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }));
  };
  await assert.rejects(new Client(["127.0.0.1"], { fetch, timeout }).watch({ start: 0 }).next(), { code: "broken" });
  assert.equal(responses.length, 1);
});

test("reads and watches take their options at the call, whatever becomes of the object", async () => {
  const asked = [];
  const fetch = async (url) => {
    asked.push(Number(new URL(url).searchParams.get("from")));
    return new Response(`{"error":{"code":"bad_request","message":"no","outcome":"not_done"}}\n`, { status: 400 });
  };
  const log = new Client(["127.0.0.1"], { fetch });
  const options = {};
  const starts = Array.from({ length: 20 }, () => Math.floor(Math.random() * 1000));
  const calls = starts.map((start) => log[start % 2 ? "read" : "watch"](Object.assign(options, { start })));
  for (const call of calls) await assert.rejects(call.next());
  assert.deepEqual(asked, starts);
  await assert.rejects(log.read({ strat: 0 }).next()); // a mistake is still reported by the loop
});
