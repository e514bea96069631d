// Package input opens the files that users specify, and decodes their text.
//
// [Open] accepts "-" for standard input. [Text] converts text from editors, PowerShell
// and other systems to UTF-8: it accepts byte-order marks, UTF-16 with a mark, and all line endings.
// It guesses no other encoding; [CheckUTF8] rejects a legacy code page where the encoding matters.
//
// [Pipe] reads from a writer that may be silent, and [Growing] from a file that is still being written.
// [Fields] reads a JSON object without losing a field.
// [Unwrap] reads the object that export and list can print around a value.
package input
