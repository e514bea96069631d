// Package value defines the entries of the replicated list, which are JSON
// values. The server and the client share it, so that they agree on the encoding.
//
// In the list an entry is its canonical JSON text. That is:
//
//   - an integer is its digits, with a minus sign if it is negative; -0 becomes 0;
//   - a string is quoted. Only quotes, backslashes, control characters, U+2028 and U+2029
//     are escaped, as by encoding/json without HTML escaping; the rest is plain UTF-8;
//   - a number with a fraction or an exponent stays as it was written, with every digit;
//   - an array or an object has no white space. An object keeps the order of its fields, and duplicates.
//
// So a response can copy entries unchanged, and no entry contains a line break: each
// fits in one line of NDJSON or of an event stream.
//
// [Scan] parses the value at the front of a JSON text, for servers. It copies nothing if
// the text is a canonical number or string. [Value] is the type for programs.
// Strings that are not valid Unicode (broken UTF-8, half a surrogate pair) are not
// values, because they could not be returned unchanged. Nor is nesting beyond [MaxDepth].
package value
