// The client of the list servers: exactly-once appends, reads and watches, whichever server fails.

export { Client } from "./client.js";
export { ConditionFailed, IndexLost, NotDone, OtherCluster, OutcomeUnknown, PaxosError, Trimmed } from "./errors.js";

/** @typedef {import("./client.js").CallOptions} CallOptions */
/** @typedef {import("./client.js").ClientOptions} ClientOptions */
/** @typedef {import("./client.js").Entry} Entry */
