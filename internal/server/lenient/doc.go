// Package lenient owns the rule of `paxos import --lenient` and POST /v1/values for bad lines.
//
// A line or an array's element that cannot be a value is kept as text. Each byte that is not valid
// UTF-8 becomes four characters, such as \xfc. If the string would exceed the limit of a value, it
// becomes several strings, each as long as possible. No cut falls within a character or such an escape.
//
// The journal of an import counts and sums the pieces, so later releases must cut at the same places.
package lenient
