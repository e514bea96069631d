// Package demo runs a complete cluster on this host, kills parts of it under load, and
// checks that no value is lost, duplicated or reordered. It implements `paxos demo`.
//
//   - run.go: the cluster, from its start to the report;
//   - story.go: the sequence of events;
//   - source.go: the clients and their values;
//   - check.go: the learners' output, and the three checks of it;
//   - report.go: the report, as text and JSON.
//
// Values are written to the clients in slices, as fast as they accept them. Each kill follows
// directly after a slice, so that values are in flight. The report contains their number.
package demo
