// Package meter has what a process reports of itself. A [Meter] measures its commits, values, checkpoints and
// leaders. A [Probe] gets its [Status] and its other [Figures] from the event loop, and notices if that hangs.
package meter
