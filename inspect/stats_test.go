package inspect

import (
	"os"
	"testing"

	"paxos/internal/node"
	"paxos/wal"
)

func TestStatsCountOnlyChunksInTheDatabaseAsCompacted(t *testing.T) {
	dir := t.TempDir()
	smallStore(t, dir) // its even chunks refer to the log
	f := open(t, dir)
	s, err := f.Stats()
	must(t, err)
	var want Compacted
	must(t, f.Chunks(1, func(c *Chunk) error {
		want = Compacted{Chunks: 1, ChunkBytes: int64(c.Bytes), RawBytes: int64(c.RawBytes)}
		return errEnough
	}))
	if s.Compacted == nil || *s.Compacted != want {
		t.Errorf("compacted %+v, want %+v", s.Compacted, want)
	}

	must(t, os.Remove(wal.SegmentPath(f.logDir(), 1)))
	damaged, err := Open(dir, Options{})
	must(t, err)
	defer damaged.Close()
	if s, _ := damaged.Stats(); len(s.Damaged) == 0 || s.Compacted != nil {
		t.Errorf("a damaged store has %d findings, and compacted %+v", len(s.Damaged), s.Compacted)
	}
}

func TestOnlyARunningNodeHasAKnownLogLimit(t *testing.T) {
	dir := t.TempDir()
	server := startNode(t, dir, func(o *node.Options) { o.LogBytes = 40 << 20 })
	for _, want := range []int64{40 << 20, 0} {
		f, err := Open(dir, Options{})
		must(t, err)
		s, err := f.Stats()
		must(t, err)
		must(t, f.Close())
		if s.LogLimit != want {
			t.Errorf("%s: limit %d, want %d", f.How(), s.LogLimit, want)
		}
		must(t, server.Stop())
	}
}
