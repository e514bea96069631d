// Package admission takes the commands of clients in order, packs them into values, and
// gathers the answers. It is the part of the proposer's core that does not depend on ballots.
//
// It keeps a cursor for each session, created from the applied state in every
// leadership. Commands that are applied are acknowledged again, commands in flight are dropped,
// and commands that arrive early wait until the gap is filled. This makes repetitions rare. Only
// the list's rule (seq = last + 1) guarantees that a command is applied exactly once and in order.
package admission
