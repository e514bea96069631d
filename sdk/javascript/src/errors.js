/** @typedef {"not_done" | "unknown" | "done"} Outcome */

/** After these errors, another attempt or another server may succeed. */
export const TEMPORARY = new Set([
  "bad_answer", "broken", "busy", "damaged", "internal", "out_of_turn", "timeout", "unavailable", "unreachable",
]);

/**
 * A call has failed. The outcome covers all of its attempts.
 *
 * The code is that of the HTTP API, or one of the client's own: unreachable,
 * broken, bad_answer, wrong_server, deadline, aborted and closed.
 */
export class PaxosError extends Error {
  name = "PaxosError";

  /**
   * After appendAll: the indexes of the leading values that are known to be in the list.
   * @type {number[]}
   */
  indexes = [];

  /**
   * @param {string} code
   * @param {string} message
   * @param {Outcome} outcome
   */
  constructor(code, message, outcome) {
    super(message);
    this.code = code;
    this.outcome = outcome;
  }
}

/** The call has had no effect, and never will. */
export class NotDone extends PaxosError {
  name = "NotDone";
}

/** The call may have taken effect, or may still do so, once. */
export class OutcomeUnknown extends PaxosError {
  name = "OutcomeUnknown";
}

/** The values are in the list, but their indexes are not known. */
export class IndexLost extends PaxosError {
  name = "IndexLost";
}

/** The list did not have the length in ifLength. */
export class ConditionFailed extends NotDone {
  name = "ConditionFailed";
  /** The length that the list had. */
  length = 0;
}

/** The next entry is no longer in the list. */
export class Trimmed extends NotDone {
  name = "Trimmed";
  /** The first index that the list retains. */
  first = 0;
}

/**
 * The servers have another list than the client or a cursor knows, as after a restore.
 * Read it from "first", with a new Client if this one has used the old list.
 */
export class OtherCluster extends PaxosError {
  name = "OtherCluster";
}

/**
 * Returns the error of the class for a code and an outcome.
 * @param {string} code
 * @param {string} message
 * @param {Outcome} outcome
 * @param {{first?: number, length?: number}} [details]
 * @returns {PaxosError}
 */
export function failure(code, message, outcome, { first = 0, length = 0 } = {}) {
  if (code === "other_cluster") return new OtherCluster(code, message, outcome);
  if (outcome === "done") return new IndexLost(code, message, outcome);
  if (outcome !== "not_done") return new OutcomeUnknown(code, message, "unknown");
  if (code === "condition_failed") return Object.assign(new ConditionFailed(code, message, outcome), { length });
  if (code === "trimmed") return Object.assign(new Trimmed(code, message, outcome), { first });
  return new NotDone(code, message, outcome);
}

/**
 * Returns the error of an attempt as that of a call with the given outcome.
 * @param {PaxosError} error
 * @param {Outcome} outcome
 */
export function withOutcome(error, outcome) {
  return error.outcome === outcome ? error : failure(error.code, error.message, outcome);
}

/** @param {unknown} error */
export function describe(error) {
  return error instanceof Error ? error.message : String(error);
}
