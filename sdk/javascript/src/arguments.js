// Checks of what callers pass. A misplaced string may be a secret, so errors name only its type.

const DEFAULT_PORT = "5000";

/** @param {unknown} value */
export function kindOf(value) {
  if (value === null || ["undefined", "number", "boolean"].includes(typeof value)) return String(value);
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

/**
 * @param {unknown} number
 * @param {string} name
 */
export function natural(number, name) {
  if (typeof number !== "number" || !Number.isSafeInteger(number) || number < 0) {
    throw new RangeError(`${name} must be a non-negative integer, not ${kindOf(number)}`);
  }
  return number;
}

/**
 * @param {unknown} milliseconds
 * @param {string} name
 */
export function positive(milliseconds, name) {
  if (typeof milliseconds !== "number" || !(milliseconds > 0)) {
    throw new RangeError(`${name} must be a positive number of milliseconds, not ${kindOf(milliseconds)}`);
  }
  return milliseconds;
}

/**
 * Returns options if they are an object. A number in their place would be ignored.
 * @template T
 * @param {T} options
 */
export function object(options) {
  if (typeof options !== "object" || !options) throw new TypeError(`expected an object with options, not ${kindOf(options)}`);
  return options;
}

/**
 * Throws for options that a call does not have. With if_length in place of ifLength, an append would lose its condition.
 * @param {object} unknown
 */
export function refuse(unknown) {
  const [name] = Object.keys(unknown);
  if (name !== undefined) throw new TypeError(`unknown option ${name}`);
}

/**
 * Returns the token without the white space around it, or "" for none.
 * @param {unknown} token
 */
export function bearerToken(token) {
  token ??= "";
  if (typeof token !== "string") throw new TypeError(`token must be a string, not of type ${typeof token}`);
  if (/[^ -~]/.test(token.trim())) throw new TypeError("the token contains a line break or another special character");
  return token.trim();
}

/**
 * Returns the URLs to which paths are added. They have no credentials.
 * @param {readonly string[]} servers
 * @param {boolean} tls
 */
export function baseURLs(servers, tls) {
  if (!Array.isArray(servers) || servers.length === 0 || servers.some((address) => typeof address !== "string")) {
    throw new TypeError('servers must be an array of strings, such as ["n1:5000", "n2:5000"]');
  }
  return servers.map((address) => baseURL(address, tls));
}

/**
 * @param {string} address
 * @param {boolean} tls
 */
function baseURL(address, tls) {
  const schemes = tls ? ["https:"] : ["http:", "https:"];
  const port = /:\d+(\/|$)/.test(address) ? "" : `:${DEFAULT_PORT}`;
  const text = address.includes("://") ? address : `${schemes[0]}//${address}${port}`;
  const url = URL.canParse(text) && !/[\s,]/.test(text) ? new URL(text) : undefined;
  if (!url || !schemes.includes(url.protocol)) {
    throw new TypeError(`"${withoutPassword(address)}" is neither host:port nor a URL with ${schemes.join(" or ")}`);
  }
  return url.origin + url.pathname.replace(/\/$/, "");
}

/**
 * Hides all that precedes the last at sign. A parser would miss a password with a character such as a slash.
 * @param {string} address
 */
export function withoutPassword(address) {
  return address.replace(/^(\w+:\/\/)?.*@/s, "$1***@");
}
