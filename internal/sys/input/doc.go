// Package input opens the files that users specify, and decodes their text.
//
// [Files.Open] accepts "-" for standard input. [Text] converts text from editors, PowerShell
// and other systems to UTF-8: it accepts byte-order marks, UTF-16 with a mark, and all line endings.
// It guesses no other encoding; [CheckUTF8] rejects a legacy code page where the encoding matters.
//
// [Pipe] reads from a writer that may be silent, and [Growing] from a file that is still being written.
// [Fields] reads a JSON object without losing a field.
// [Unwrap] reads the object that export and list can print around a value.
//
// lenient.go owns the rule of `paxos import --lenient` and POST /v1/values for bad lines.
//
// A line or an array's element that cannot be a value is kept as text. Each byte that is not valid
// UTF-8 becomes four characters, such as \xfc. If the string would exceed the limit of a value, it
// becomes several strings, each as long as possible. No cut falls within a character or such an escape.
//
// The journal of an import counts and sums the pieces, so later releases must cut at the same places.
package input
