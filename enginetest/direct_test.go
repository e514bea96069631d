package enginetest

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testutil/needs"
)

// batched is a store with all optional interfaces but Snapshotter. Its fields enable mistakes.
type batched struct {
	store
	position uint64
	calls    uint64 // since the start, so not a part of the state

	countsCommands, sumsCalls, seesBatches, borrows, readsMinutes bool
}

func (b *batched) Applied() uint64 { return b.position }

func (b *batched) ApplyBatch(entries []engine.Entry) {
	for i, e := range entries {
		result := fmt.Sprint(b.Apply(e.Command), e.Time.Unix())
		switch b.calls, b.position = b.calls+1, e.Index+1; {
		case b.countsCommands:
			b.position = uint64(b.total)
		case b.seesBatches:
			result += fmt.Sprint(entries[0].Time.Equal(e.Time))
		case b.borrows:
			slices.Reverse(e.Command)
			slices.Reverse(e.Command)
		case b.readsMinutes:
			result += fmt.Sprint(time.Now().Unix() / 60 / 1e6)
		}
		entries[i].Result = result
	}
}

func (b *batched) Restore(r io.Reader) error {
	b.position = 0
	return b.store.Restore(r)
}

func (b *batched) ReplicaChecksum() uint64 {
	if b.sumsCalls {
		return b.calls + 1
	}
	return uint64(b.total)
}

func batchedOf(mistakes batched) Machine {
	m := machineOf(store{})
	m.FakeClock = true
	m.New = func() engine.Machine {
		b := mistakes
		b.words = map[string]int{}
		return &b
	}
	return m
}

func TestACorrectBatcherPasses(t *testing.T) {
	defer func(n uint64) { *runs = n }(*runs)
	*runs = 2
	Run(t, batchedOf(batched{}))
}

func TestMistakesThatNoClusterShowsAreFound(t *testing.T) {
	for want, mistakes := range map[string]batched{
		"indexes have gaps":        {countsCommands: true},
		"ReplicaChecksum returned": {sumsCalls: true},
		"instead of single ones":   {seesBatches: true},
		"on another date":          {readsMinutes: true},
	} {
		if err := checkDirectly(t, batchedOf(mistakes)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the report is %v, want one with %q", err, want)
		}
	}
}

func TestAChangeOfTheCommandIsFoundThoughItIsUndone(t *testing.T) {
	needs.Linux(t, "memory can be protected")
	defer func(n uint64) { *runs = n }(*runs)
	*runs = 1
	if got := failure(t, batchedOf(batched{borrows: true})); !strings.Contains(got, "modified the bytes") {
		t.Errorf("the report is %q", got)
	}
}
