// Package logged estimates the size of a record in the log: for a store, which
// fits records into batches, and for a node, which bounds its log with checkpoints.
package logged
