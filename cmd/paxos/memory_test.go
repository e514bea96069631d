// The race detector multiplies the memory of a process.

//go:build !race

package main

import (
	"testing"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/server/value"
)

func TestAServerTakesLessMemoryThanItsList(t *testing.T) {
	needs.Linux(t, "/proc has the memory of a process")
	const (
		valueBytes = 8 << 10
		batchBytes = 512 << 10
		listBytes  = 192 << 20
		limit      = listBytes / 2
	)
	s := serveProcesses(t, servers.Options{Count: 1})
	c := s.largeClient()
	batch := make([]value.Value, batchBytes/valueBytes)
	for i := range batch {
		batch[i] = document(valueBytes + i) // each size has another text
	}
	var peak int64
	for range listBytes / batchBytes {
		_, err := c.AppendAll(s.ctx, batch)
		ok(t, err)
		usage, err := s.Process(1).Usage()
		ok(t, err)
		peak = max(peak, usage.RSSAnon)
	}
	t.Logf("%d MiB of anonymous memory for a list of %d MiB", peak>>20, listBytes>>20)
	if peak == 0 || peak > limit {
		t.Errorf("want more than 0, and at most %d MiB", limit>>20)
	}
}
