// JSON in which integers keep every digit. While JSON.parse or JSON.stringify handles
// a large integer, it is a string that begins with a marker, which no value can contain.

/** Returns 128 random bits as hexadecimal digits. */
export function randomHex() {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

const MARKER = randomHex();
const MARKED = new RegExp(`"${MARKER}(-?\\d+)"`, "g");
const TOKEN = /\\.|"|-?\d[\d.eE+-]*/g; // an escape, a quote or a number
const EXPONENT_FROM = 1e21; // smaller numbers are written without an exponent, so they look exact

/**
 * Parses JSON. An integer that a number cannot hold exactly becomes a BigInt.
 * @param {string} text
 * @returns {any}
 */
export function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  let inString = false;
  const marked = text.replace(TOKEN, (token) => {
    if (token === '"') inString = !inString;
    const isLarge = !inString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token));
    return isLarge ? `"${MARKER}${token}"` : token;
  });
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(MARKER) ? BigInt(value.slice(MARKER.length)) : value,
  );
}

/**
 * Returns the JSON of a value, which may contain BigInts. It throws where JSON.stringify would lose data.
 * @param {unknown} value
 * @returns {string}
 */
export function stringify(value) {
  /** @type {string | undefined} */
  const text = JSON.stringify(value, function (key, part) {
    if (typeof part === "bigint") return MARKER + part;
    if (Number.isInteger(part) && !Number.isSafeInteger(part) && Math.abs(part) < EXPONENT_FROM) {
      throw new RangeError(`${part} may have been rounded: use a BigInt for integers from 2^53 on`);
    }
    const original = this[key]; // before its toJSON
    if (isLost(part) || (part === undefined && Array.isArray(this)) || (part === null && original instanceof Date)) {
      throw new TypeError(`JSON has no value for ${String(original)}`);
    }
    return part;
  });
  if (text === undefined) throw new TypeError("JSON has no value for undefined");
  return text.replace(MARKED, "$1");
}

/**
 * Reports whether JSON.stringify would drop a value, or replace it by null or {}.
 * @param {unknown} value
 */
function isLost(value) {
  if (typeof value === "number") return !Number.isFinite(value);
  if (typeof value === "function" || typeof value === "symbol") return true;
  // Built-in objects such as a Map or an Error keep their data outside of their properties.
  return typeof value === "object" && !/^\[object (Object|Array|Null)]$/.test(Object.prototype.toString.call(value));
}

/**
 * Returns the length of JSON in UTF-8.
 * @param {string} text
 */
export function byteLength(text) {
  return /[^ -~]/.test(text) ? new TextEncoder().encode(text).length : text.length;
}
