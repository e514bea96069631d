// Package format has the parts of a store's format that package storage shares with the code that reads a folder
// or drives a store: the buckets and keys of the database, the types and sizes of the log's records, and the answer
// on the inspect socket. docs/internals/storage.md describes the format.
package format
