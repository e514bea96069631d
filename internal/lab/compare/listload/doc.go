// Package listload generates the loads of readers, crowds and bulk work, which are the same for every system.
//
// A system's client implements [Server] with the calls that are fastest for it.
// A [Generator] runs the operations of package load for which OnList is true.
//
// read.go has the reads, write.go the crowds and the appends beside bulk work,
// and watched.go the appends whose delivery is timed.
// readers.go has the watchers and replayers beside those, and watches.go their goroutines. value.go
// has the values. Each carries a number, by which a read is checked and a delivery is timed.
// fill.go fills a list and verifies a copy, and kinds.go has the values for bulk work.
package listload
