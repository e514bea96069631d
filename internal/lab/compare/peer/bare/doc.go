// Command bare measures what replication costs without a protocol. A leader streams payloads to
// its followers, each replica appends them to a file and syncs it, and a payload is acknowledged when
// two have done so. There are no ballots, checksums, elections or recovery, so a replicated log
// with the same processes on the same machine can hardly be faster.
// The load is generated in the leader's process, as for a library.
package main
