package recovery

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/core/large"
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

// The survivor's vote for instance 3 was not the decided one, which had the data of instance 4.
func TestANewClusterAdoptsNoLargeValueWithoutItsData(t *testing.T) {
	entry := func(i protocol.Instance, block []byte) protocol.Vote {
		run := protocol.Run{Session: 1, First: protocol.Seq(i - 1), Count: 1, Block: block}
		return protocol.Vote{Ballot: ballot(1), Instance: i, Value: protocol.Value{}.AppendRun(run)}
	}
	dir := t.TempDir()
	makeStore(t, dir, 2, 1,
		entry(2, protocol.AppendPart(nil, large.Fragments([]byte("7"), 1)[0])),
		entry(3, protocol.AppendPayload(nil, large.Reference([]byte("7"), []uint64{0}))),
		entry(4, protocol.AppendPayload(nil, large.Reference([]byte("8"), []uint64{1}))))
	p, dir := found(t, true, dir)
	if got := entries(t, dir); !slices.Equal(got, []string{"7"}) || !strings.Contains(fmt.Sprint(*p), "lacks its data") {
		t.Errorf("the new list is %q: %v", got, *p)
	}
}

// A program with a state machine may have any bytes in its commands, and no image yet.
func TestACommandThatBeginsLikeAReferenceIsNotALargeValue(t *testing.T) {
	for _, command := range []string{"\x00large value", "\x00large values are slow", "\x00large value\x02 sum"} {
		run := protocol.Run{Session: 1, First: 1, Count: 1, Block: protocol.AppendPayload(nil, []byte(command))}
		dir := t.TempDir()
		makeStore(t, dir, 2, 1, protocol.Vote{Ballot: ballot(1), Instance: 2, Value: protocol.Value{}.AppendRun(run)})
		p, dir := found(t, true, dir)
		if got := entries(t, dir); !slices.Equal(got, []string{command}) {
			t.Errorf("the new list is %q, want %q: %v", got, command, p.Lost)
		}
	}
}
