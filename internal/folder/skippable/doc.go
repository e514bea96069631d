// Package skippable encodes the records of the log that a program may skip without harm, so that they
// do not keep an earlier release from opening the store, not even after a crash.
//
// Every release refuses a log with a record of an unknown type, and skips all records with the type of the
// identity. A skippable record therefore has that type in the log, and its own type in its first byte.
// The identity is text, and begins with a letter that is not the code of any record.
package skippable
