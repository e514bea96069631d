// Package uplink estimates how many bytes a client should send at a time, so that the
// size of its batches follows its link. docs/reference/retries.md states the rule.
package uplink
