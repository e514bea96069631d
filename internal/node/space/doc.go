// Package space keeps a process that is below its reserve of disk space from storing values. Its acceptor abstains by itself.
//
// Invariant: such a process applies only what it may have to vote for, and what fits its allowance. So it falls behind
// instead of filling its disk, and can still vote on a trim. docs/internals/protocol.md#full-disks gives the argument.
package space
