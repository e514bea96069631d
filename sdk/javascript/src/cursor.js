// Positions in the list. A cursor is one as text: INDEX@CLUSTER.FOUNDING, with the index of the entry that was handled last.

import { kindOf, natural } from "./arguments.js";
import { parse } from "./json.js";

export const CLUSTER = "Paxos-Cluster";
export const FOUNDING = "Paxos-Founding";

/** Both ids, as a cursor or a session names them. */
export const ORIGIN = "[0-9a-f]{16}(?:[.][0-9a-f]{16})?";
const CURSOR = new RegExp(`^(-1|[0-9]+)@(${ORIGIN}|)$`);

/** @typedef {Record<string, string>} Ids those of a cluster's ids that are known, by the names of their headers */

/**
 * @param {string} origin
 * @returns {Ids}
 */
export function idsIn(origin) {
  const [cluster, founding] = origin.split(".");
  return { ...(cluster && { [CLUSTER]: cluster }), ...(founding && { [FOUNDING]: founding }) };
}

/** @param {Ids} ids */
export function originOf({ [CLUSTER]: cluster = "", [FOUNDING]: founding }) {
  return cluster && founding ? `${cluster}.${founding}` : cluster;
}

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
    const [, last, origin] = CURSOR.exec(cursor.trim()) ?? [];
    const next = Number(last) + 1;
    if (!Number.isSafeInteger(next)) throw new RangeError("after must be the whole cursor of an entry: INDEX@CLUSTER.FOUNDING");
    const position = new Position(next);
    position.ids = idsIn(origin);
    return position;
  }

  /**
   * Returns the next entry, and moves past it.
   * @param {string} text
   * @returns {import("./client.js").Entry}
   */
  take(text) {
    const index = natural(this.index, "the index");
    const cursor = `${index}@${originOf(this.ids)}`;
    const entry = { index, value: parse(text), text, cursor };
    this.index = index + 1;
    return entry;
  }
}
