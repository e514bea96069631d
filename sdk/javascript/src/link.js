// How much fits into a request, and how long it may take. The rules are those of internal/base/rtt/uplink.go.

const KIB = 1024;
const MIB = 1024 * KIB;
const SMALLEST_BATCH = 4 * KIB;
const FIRST_BATCH = 32 * KIB;
export const LARGEST_BATCH = 256 * KIB;
const ORDINARY_VALUE = 17 * KIB; // the largest one without --max-value, with a margin
const GROWTH = 4; // a batch is at most this many times as large as one that has crossed
const BATCHES_PER_ATTEMPT = 4;
const MOST_HIDDEN = 2 * MIB; // in buffers on the way
const SLOWEST_LINK = 8; // in bytes per millisecond: 64 kbit/s

/**
 * The times for a request with values, in milliseconds.
 * @typedef {object} Upload
 * @property {number} work for the server, once it has the body
 * @property {number} wait for the response
 * @property {number} [longest] the same while the server answers pings
 */

/** Follows the speed of the link to the servers. */
export class Link {
  /** In bytes. */
  batchSize = FIRST_BATCH;
  /** The time that a batch should need to cross. */
  #target;
  /** The time that even a small request takes, for the distance and the disks. */
  #overhead = Infinity;

  /** @param {number} attemptTimeout */
  constructor(attemptTimeout) {
    this.#target = attemptTimeout / BATCHES_PER_ATTEMPT;
  }

  /**
   * Records an append or the opening of a session.
   * @param {number} bytes
   * @param {number} took in milliseconds
   */
  answered(bytes, took) {
    if (this.batchSize < bytes && bytes <= ORDINARY_VALUE) {
      // The request could not have been smaller. One of twice the size shows whether the link or the disk is slow.
      this.#overhead = took;
      this.batchSize = 2 * bytes;
      return;
    }
    if (took < this.#overhead || bytes <= SMALLEST_BATCH) this.#overhead = took; // the latter notices a disk that has become slow
    const fits = bytes * Math.min(this.#target / (took - this.#overhead), GROWTH);
    if (fits < bytes || fits > this.batchSize) this.batchSize = Math.min(Math.max(fits, SMALLEST_BATCH), LARGEST_BATCH);
  }

  /** Records an attempt without a response. The link may have become slower. */
  unanswered() {
    this.batchSize = Math.min(this.batchSize, FIRST_BATCH);
  }

  /**
   * @param {{bytes: number, limit: number, repeated: boolean}} request limit is the silence limit
   * @returns {Upload}
   */
  upload({ bytes, limit, repeated }) {
    const work = limit * (1 + bytes / MIB);
    const wait = work + (limit * Math.min(bytes, MOST_HIDDEN)) / (BATCHES_PER_ATTEMPT * this.batchSize);
    // A repeated batch may have failed because even the first batch size is too much for the link.
    const large = bytes > (repeated ? SMALLEST_BATCH : this.batchSize);
    const slowest = SLOWEST_LINK * Math.max(this.batchSize / FIRST_BATCH, 1); // more is expected of a link that was fast
    return { work, wait, longest: large ? work + bytes / slowest : undefined };
  }
}
