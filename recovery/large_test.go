package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/large"
	"paxos/protocol"
)

func TestSalvageReportsTheLargeValuesThatLackData(t *testing.T) {
	run := protocol.Run{Session: 1, First: 1}
	add := func(payload []byte) { run.Count, run.Block = run.Count+1, protocol.AppendPayload(run.Block, payload) }
	store := func(value string) (entries []uint64) {
		for _, f := range large.Fragments([]byte(value), 1) {
			entries = append(entries, uint64(run.Count))
			run.Count, run.Block = run.Count+1, protocol.AppendPart(run.Block, f)
		}
		return entries
	}
	long := strings.Repeat("123", 900) // chunk 1 has only its fragments
	add([]byte("0"))
	add(large.Reference([]byte(long), store(long)))
	add(large.Reference([]byte("22"), store("22")))
	add(large.Reference([]byte("33"), store("another")))
	add([]byte("4"))
	dir := t.TempDir()
	makeStoreOf(t, dir, 2, 1, func(i protocol.Instance) protocol.Value { return valueOf(i).AppendRun(run) }, nil)
	rotChunk(t, dir, 1)

	s, err := OpenStopped(dir)
	must(t, err)
	defer s.Close()
	var got []string
	must(t, s.Salvage(0, func(index uint64, value []byte) error {
		got = append(got, fmt.Sprintf("%d: %s", index, value))
		return nil
	}, func(first, last uint64, _ error) error {
		got = append(got, fmt.Sprintf("%d to %d missing", first, last))
		return nil
	}))
	if want := []string{"0: 0", "1 to 1 missing", "2: 22", "3 to 3 missing", "4: 4"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}
