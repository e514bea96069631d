// A program that uses the packed client. sdk/check compiles it for each kind of module, and runs it with a server's address.

import { Client, ConditionFailed, type Entry } from "paxos-client";

declare const process: { argv: string[] }; // the package must not need the types of Node

async function main() {
  const log = new Client(process.argv.slice(2), { token: null });
  const start: number = await log.append("packed");
  const entries: Entry[] = [];
  for await (const entry of log.read({ start, after: null })) entries.push(entry);
  if (!entries[0].cursor.startsWith(`${start}@`)) throw new Error(`read ${JSON.stringify(entries)}`);

  const refused = await log.append("late", { ifLength: start }).catch((error: unknown) => error);
  if (!(refused instanceof ConditionFailed)) throw new Error(`a wrong condition gave ${refused}`);

  const session: string = await log.appendIn(await log.openSession(), ["saved"]);
  if (!session.includes(":2@")) throw new Error(`the next session is ${session}`);

  // @ts-expect-error: if the types were lost, this would compile
  log.watch({ after: start });
}

void main();
