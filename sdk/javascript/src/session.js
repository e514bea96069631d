// Sessions, and the text in which a program saves one: SESSION:NEXT@CLUSTER.FOUNDING.

import { ORIGIN, idsIn, originOf } from "./cursor.js";
import { failure } from "./errors.js";
import { randomHex } from "./json.js";

/** The servers can compare a retry with so many of a session's latest values. */
export const WINDOW = 1024;
const TEXT = new RegExp(`^([1-9][0-9]{0,19}):([1-9][0-9]{0,14})@(${ORIGIN})$`);

const START_OVER = "stop the producer, read the list to learn which values it has, and send the others in a new session";
/** @type {Record<string, string | undefined>} */
const REMEDIES = {
  conflict: `send the same values in the same order as before, with the latest text; or ${START_OVER}`,
  other_cluster: `check the addresses; after a restore, ${START_OVER}`,
  out_of_turn: `the session's text was altered; ${START_OVER}`,
  session_expired: START_OVER,
};

export class Session {
  /** @type {string | undefined} drawn at the first use, because processes from one startup snapshot must not share it */
  nonce;
  /** @type {bigint | undefined} undefined until it is open */
  id;
  /** The number of the next value. */
  seq = 1;
  /** When the list last answered in it. */
  usedAt = 0;
  /** Whether the caller keeps it as a text. */
  saved = false;
  /** @type {import("./cursor.js").Ids} of its cluster */
  ids = {};

  /** @param {unknown} text */
  static parse(text) {
    const parts = typeof text === "string" && TEXT.exec(text.trim());
    if (!parts) throw new TypeError("session must be the whole text from openSession or appendIn: SESSION:NEXT@CLUSTER.FOUNDING");
    return Object.assign(new Session(), { id: BigInt(parts[1]), seq: Number(parts[2]), saved: true, ids: idsIn(parts[3]) });
  }

  text() {
    const origin = originOf(this.ids);
    if (!origin) throw failure("bad_answer", "the response names no cluster; a proxy must pass on Paxos-Cluster", "not_done");
    return `${this.id}:${this.seq}@${origin}`;
  }

  /** Returns the request that opens it. */
  opening() {
    this.nonce ??= randomHex();
    return { path: "/v1/sessions", body: JSON.stringify({ nonce: this.nonce }), ids: this.ids };
  }

  /**
   * Returns the error of a call in a saved session.
   * @param {import("./errors.js").PaxosError} error
   * @param {number} first the number of the call's first value
   */
  explain({ code, message }, first) {
    let remedy = REMEDIES[code];
    if (code === "forgotten" || code === "trimmed") {
      remedy =
        "the retry cannot be compared: if this is the latest text and no sent value has changed, " +
        `mark the first ${this.seq - first} as sent and continue with ${this.text()}; otherwise see docs/servers/clients.md`;
    }
    // A server's own remedy, after the semicolon, is for callers that number their values.
    if (remedy) message = `${message.split(";")[0]}; ${remedy}`;
    return failure(code, message, "unknown"); // an earlier process may have sent the values
  }
}
