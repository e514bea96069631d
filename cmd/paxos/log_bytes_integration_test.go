//go:build integration

package main

import (
	"strings"
	"testing"

	"paxos/internal/lab/local/servers"
	"paxos/protocol"
	"paxos/server/value"
)

// The values are as long as an entry can be, so that a chunk takes half of the lowest limit.
func TestARestartWithTheLowestLimitCompactsTheLog(t *testing.T) {
	s := serveProcesses(t, servers.Options{Count: 1, Args: []string{"--log-bytes", "1GiB"}})
	chunk := make([]value.Value, protocol.ChunkEntries)
	for i := range chunk {
		chunk[i] = value.String(strings.Repeat("x", protocol.MaxPayload-len(`""`)))
	}
	c := s.largeClient()
	for range 4 {
		_, err := c.AppendAll(s.ctx, chunk)
		ok(t, err)
	}
	ok(t, s.Stop())
	contains(t, s.paxos("inspect", "stats", s.DataDir(1)), "log limit  unknown", "compacted  0 of 4 chunks")

	ok(t, s.Start(1, "--log-bytes", "32MiB"))
	s.until("a log of eight segments, and the prepared next one", func() bool {
		st := statsOf(t, s.DataDir(1))
		return st.LogLimit == 32<<20 && st.Log.Segments <= 9 && st.Compacted.Chunks >= 3
	})
	ok(t, s.Stop())
	s.paxos("inspect", "verify", s.DataDir(1))
}
