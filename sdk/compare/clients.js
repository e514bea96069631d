// Generates load with a Node client: node clients.js CLIENT HOST:PORT. See internal/lab/compare/measure/clients.go.

import { randomBytes } from "node:crypto";
import { createInterface } from "node:readline";

import { jetstream } from "@nats-io/jetstream";
import { connect } from "@nats-io/transport-node";

import { Client } from "../javascript/src/index.js";

const STREAM = "list";
const PULL = 10_000; // messages that JetStream's consumer asks for at a time; the default of 100 is slower

/**
 * @typedef {{text: string}} Value
 * @typedef {object} List
 * @property {(value: Value) => Promise<unknown>} append
 * @property {(start: number, count: number, take: (value: Value) => void) => Promise<void>} replay
 */

/** @type {Record<string, (address: string) => Promise<List>>} */
const clients = {
  async "paxos-node"(address) {
    const log = new Client([address]);
    return {
      append: (value) => log.append(value),
      async replay(start, limit, take) {
        for await (const entry of log.read({ start, limit })) take(entry.value);
      },
    };
  },
  async "nats-node"(address) {
    const js = jetstream(await connect({ servers: address }));
    return {
      append: (value) => js.publish(STREAM, JSON.stringify(value)),
      async replay(start, count, take) {
        const consumer = await js.consumers.get(STREAM, { opt_start_seq: start + 1 }); // an ordered one, without acknowledgements
        for await (const message of await consumer.consume({ max_messages: PULL })) {
          take(message.json());
          if (--count === 0) break;
        }
      },
    };
  },
};

const [name, address] = process.argv.slice(2);
const list = await clients[name](address);
for await (const line of createInterface({ input: process.stdin })) {
  const { start, replay, callers, bytes, seconds } = JSON.parse(line);
  const characters = bytes - '{"text":""}'.length;
  let done = 0;
  if (replay) {
    let first = 0;
    await list.replay(start, replay, ({ text }) => {
      const number = parseInt(text.slice(0, 16), 16);
      if (done === 0) first = number;
      if (text.length !== characters || number !== first + done) throw new Error(`value ${done} is ${text}`);
      done++;
    });
  } else {
    const end = performance.now() + 1000 * seconds;
    const appendUntilEnd = async () => {
      const value = { text: randomBytes(characters).toString("hex").slice(characters) };
      do {
        await list.append(value);
        done++;
      } while (performance.now() < end);
    };
    await Promise.all(Array.from({ length: callers }, appendUntilEnd));
  }
  console.log(done);
}
process.exit(); // JetStream's connection would keep the process alive
