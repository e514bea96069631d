// Appends a value, and follows the list up to it. Usage: node example.js HOST:PORT...

import { Client } from "paxos-client";

const log = new Client(process.argv.slice(2));
const index = await log.append({ user: "bob" }); // once, whichever server dies
for await (const entry of log.watch({ start: index })) { // resumes elsewhere, never skips
  console.log(entry.index, entry.value);
  break;
}
