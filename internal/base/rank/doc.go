// Package rank decides which work goes first on a busy disk.
//
// A disk serves its requests in the order of their arrival, so the only way to go first is to find
// its queue short. Work therefore gives way by not asking: a step that took long, and ends while
// work of a higher rank is pending, is followed by a rest. On a disk that keeps up, only chunks of many MiB take long.
//
// A rest has a limited length, whatever the other work does. So every rank makes progress.
package rank
