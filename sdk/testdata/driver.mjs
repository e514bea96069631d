// Executes the requests of drivers_test.go with the JavaScript client, in Node or in a browser.

import * as paxos from "../javascript/src/index.js";
import { parse, stringify } from "../javascript/src/json.js";

const classes = new Map([
  [paxos.NotDone, "not done"],
  [paxos.OutcomeUnknown, "unknown"],
  [paxos.ConditionFailed, "condition failed"],
  [paxos.Trimmed, "trimmed"],
  [paxos.OtherCluster, "other cluster"],
  [TypeError, "bad argument"],
  [RangeError, "bad argument"],
]);

let client, watching;

const show = (entries) => ({
  entries: entries.map((entry) => `${entry.index}=${stringify(entry.value)}`),
  cursor: entries.at(-1)?.cursor,
});

const operations = {
  open({ servers, token, authority }) {
    const way = globalThis.process?.argv[2] === "fetch" ? { fetch } : {};
    client = new paxos.Client(servers, { token, tls: authority !== undefined, ...way });
  },
  async append({ values, atomic, ifLength, timeout }) {
    if (values.length === 1) return { numbers: [await client.append(parse(values[0]), { ifLength, timeout })] };
    return { numbers: await client.appendAll(values.map(parse), { atomic, ifLength, timeout }) };
  },
  async session() {
    return { session: await client.openSession() };
  },
  async resume({ session, values = [], timeout }) {
    return { session: await client.appendIn(session, values.map(parse), { timeout }) };
  },
  async together({ lanes }) {
    const run = async (lane) => {
      const results = [];
      for (const step of lane) results.push(await handle(step));
      return results;
    };
    return { lanes: await Promise.all(lanes.map(run)) };
  },
  async length({ timeout }) {
    return { numbers: [await client.length({ timeout })] };
  },
  async trim({ start }) {
    return { numbers: [await client.trim(start)] };
  },
  async read({ start, after, count }) {
    const entries = [];
    for await (const entry of client.read({ start, after, limit: count })) entries.push(entry);
    return show(entries);
  },
  watch({ start, after, timeout }) {
    watching = client.watch({ start, after, timeout });
  },
  async next({ count }) {
    const entries = [];
    while (entries.length < count) entries.push((await watching.next()).value);
    return show(entries);
  },
  async interrupt() {
    const ending = new Promise((resolve) => setTimeout(resolve, 100)).then(() => watching.return());
    const [{ done, value }] = await Promise.all([watching.next(), ending]);
    return done ? {} : show([value]);
  },
};

export async function handle(request) {
  try {
    return (await operations[request.op](request)) ?? {};
  } catch (e) {
    if (!classes.has(e.constructor)) throw e;
    const numbers = [e.first, e.length].filter((n) => n !== undefined);
    return { class: classes.get(e.constructor), code: e.code, message: e.message, numbers };
  }
}

if (globalThis.process) {
  const { createInterface } = await import("node:readline");
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(JSON.stringify(await handle(JSON.parse(line))));
  }
}
