// Package scratch manages buffers that are reused. A [Keeper] keeps a buffer's memory from
// one use to the next, but does not permanently keep the maximum that was ever needed.
// [Borrow] lends one for a moment, to any goroutine. A [Pool] does that for other large items.
//
// A [Ring] keeps something for each instance of a window that moves up.
package scratch
