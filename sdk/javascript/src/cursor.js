// Positions in the list. A cursor is one as text: INDEX@CLUSTER.FOUNDING, with the index of the entry that was handled last.

import { kindOf, natural } from "./arguments.js";
import { parse } from "./json.js";

export const CLUSTER = "Paxos-Cluster";
export const FOUNDING = "Paxos-Founding";

const CURSOR = /^(-1|\d+)@(?:([0-9a-f]{16})(?:\.([0-9a-f]{16}))?)?$/;

/** @typedef {Record<string, string>} Ids those of a cluster's ids that are known, by the names of their headers */

/** The position of a read or watch, which outlasts its attempts. */
export class Position {
  /** @type {Ids} of the cluster that the index belongs to */
  ids = {};

  /** @param {number | "first"} start */
  constructor(start) {
    /** That of the next entry. For the first retained one, it is undefined until a server has named it. */
    this.index = start === "first" ? undefined : natural(start, "start");
  }

  /**
   * Returns the position that follows a cursor, if there is one.
   * @param {unknown} cursor
   */
  static after(cursor) {
    if (cursor === undefined || cursor === null) return undefined;
    if (typeof cursor !== "string") throw new TypeError(`after must be the cursor of an entry, a string, not ${kindOf(cursor)}`);
    const [, last, cluster, founding] = CURSOR.exec(cursor.trim()) ?? [];
    const next = Number(last) + 1;
    if (!Number.isSafeInteger(next)) throw new RangeError("after must be the whole cursor of an entry: INDEX@CLUSTER.FOUNDING");
    const position = new Position(next);
    if (cluster) position.ids[CLUSTER] = cluster;
    if (founding) position.ids[FOUNDING] = founding;
    return position;
  }

  /**
   * Returns the next entry, and moves past it.
   * @param {string} text
   * @returns {import("./client.js").Entry}
   */
  take(text) {
    const index = natural(this.index, "the index");
    const { [CLUSTER]: cluster = "", [FOUNDING]: founding } = this.ids;
    const cursor = cluster && founding ? `${index}@${cluster}.${founding}` : `${index}@${cluster}`;
    const entry = { index, value: parse(text), text, cursor };
    this.index = index + 1;
    return entry;
  }
}
