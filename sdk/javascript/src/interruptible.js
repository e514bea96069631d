import { PaxosError } from "./errors.js";

/**
 * Returns a generator whose return and throw also end a next that waits. Those of a plain generator queue behind it.
 * @template T
 * @param {(signal: AbortSignal) => AsyncGenerator<T, void>} generate must fail with the code aborted after the signal
 * @param {AbortSignal} [signal] the caller's; if it ends the generator, that is an error
 * @returns {AsyncGenerator<T, void>}
 */
export function interruptible(generate, signal) {
  const stop = new AbortController();
  const abort = () => stop.abort();
  let interrupted = false;
  /** @type {unknown} what the caller has passed to throw */
  let thrown;

  // generate reads the caller's options, so it runs at once. Its error belongs to the first next.
  /** @type {AsyncGenerator<T, void> | undefined} */
  let items;
  /** @type {unknown} */
  let refusal;
  try {
    items = generate(stop.signal); // it checks the caller's signal
  } catch (error) {
    refusal = error;
  }

  async function* run() {
    if (!items) throw refusal;
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    try {
      yield* items;
    } catch (error) {
      if (!(interrupted && error instanceof PaxosError && error !== thrown)) throw error;
    } finally {
      signal?.removeEventListener("abort", abort);
    }
  }

  const generator = run();
  for (const name of /** @type {const} */ (["return", "throw"])) {
    const queue = generator[name].bind(generator);
    generator[name] = (/** @type {any} */ argument) => {
      interrupted = true;
      thrown = argument;
      abort();
      return queue(argument);
    };
  }
  return generator;
}
