package large

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"paxos/list"
	"paxos/protocol"
)

// replica is a list, of which the older chunks are not in memory.
type replica struct {
	t      testing.TB
	state  *list.State
	seq    protocol.Seq
	chunks map[uint64][]byte
	all    Incomplete // of all entries
}

func newReplica(t testing.TB) *replica {
	r := &replica{t: t, state: list.New(list.Options{}), chunks: map[uint64][]byte{}, all: Incomplete{Reach: Reach}}
	r.state.Apply(1, protocol.Value{}.AppendOpen(protocol.Nonce{1}), new(protocol.Effects))
	return r
}

// Chunk implements list.ChunkSource.
func (r *replica) Chunk(n uint64) ([]byte, error) {
	if r.chunks[n] == nil {
		return nil, fmt.Errorf("chunk %d is missing", n)
	}
	return r.chunks[n], nil
}

// add appends an entry, and returns it.
func (r *replica) add(payload []byte, part bool) list.Entry {
	r.t.Helper()
	e := list.Entry{Index: r.state.Length(), Payload: payload, Part: part}
	block := protocol.AppendPayload(nil, payload)
	if part {
		block = protocol.AppendPart(nil, payload)
	}
	r.seq++
	v := protocol.Value{}.AppendRun(protocol.Run{Session: 1, First: r.seq, Count: 1, Block: block})
	if r.state.Apply(r.state.Applied()+1, v, new(protocol.Effects)); r.state.Length() != e.Index+1 {
		r.t.Fatalf("entry %d was not appended", e.Index)
	}
	r.all.Add(e)
	return e
}

// store appends the data of a command, each part followed by a few other commands.
func (r *replica) store(command []byte, size, between int) (indexes []uint64) {
	r.t.Helper()
	for _, part := range Data(command, size) {
		indexes = append(indexes, r.add(part, true).Index)
		for range between {
			r.add([]byte("small"), false)
		}
	}
	return indexes
}

// checkpoint moves the closed chunks out of memory.
func (r *replica) checkpoint() {
	for _, c := range r.state.TakeClosed() {
		r.chunks[c.Number] = list.EncodeChunk(nil, c.Raw)
	}
	r.state.Checkpointed(r.state.Length() / protocol.ChunkEntries)
}

func (r *replica) join(last list.Entry) ([]byte, error) { return Join(r.state.View(), r, last, Reach) }

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{byte(n)}).Read(b)
	return b
}

func TestACommandComesBackAsItWas(t *testing.T) {
	for _, c := range []struct{ bytes, size, between int }{
		{1, 1, 0}, {DataBytes, DataBytes, 0}, {DataBytes + 1, DataBytes, 3}, {5000, 3, 1}, {MaxCommand, DataBytes, 5},
	} {
		r := newReplica(t)
		r.add([]byte("before"), false)
		command := randomBytes(c.bytes)
		indexes := r.store(command, c.size, c.between)
		last := r.add(Last(command, indexes), true)
		if got := Indexes(last); !reflect.DeepEqual(got, indexes) {
			t.Fatalf("%+v: indexes %v, want %v", c, got, indexes)
		}
		for range 2 { // from memory, then from the disk
			if got, err := r.join(last); err != nil || !bytes.Equal(got, command) {
				t.Errorf("%+v: %d bytes, %v", c, len(got), err)
			}
			r.checkpoint()
		}
	}
}

func TestCommandsThatOverlapDoNotMix(t *testing.T) {
	r := newReplica(t)
	commands := [][]byte{randomBytes(1000), randomBytes(1001), randomBytes(1002)}
	indexes := make([][]uint64, len(commands))
	var parts [][][]byte
	for _, c := range commands {
		parts = append(parts, Data(c, 100))
	}
	for n := range parts[0] {
		for i := range parts {
			indexes[i] = append(indexes[i], r.add(parts[i][n], true).Index)
		}
	}
	for i := 1; i < len(parts); i++ { // these have one part more
		indexes[i] = append(indexes[i], r.add(parts[i][len(parts[0])], true).Index)
	}
	for i, c := range commands {
		if r.all.None() {
			t.Errorf("none is incomplete, but command %d is", i)
		}
		if got, err := r.join(r.add(Last(c, indexes[i]), true)); err != nil || !bytes.Equal(got, c) {
			t.Errorf("command %d: %d bytes, %v", i, len(got), err)
		}
	}
	if !r.all.None() || r.all.Since() != 0 {
		t.Errorf("all commands are complete: %+v", r.all)
	}
}

func TestOtherPartsCompleteNothing(t *testing.T) {
	r := newReplica(t)
	small := r.add([]byte("small"), false)
	indexes := r.store([]byte("command"), 4, 0)
	at := r.state.Length()
	for name, part := range map[string][]byte{
		"empty":                {},
		"of no kind":           {9, 1},
		"data":                 {kindData, 1},
		"without a checksum":   {kindLast, 0, 0, 0},
		"another checksum":     Last([]byte("Command"), indexes),
		"without indexes":      Last(nil, nil),
		"cut short":            append(Last(nil, nil), 0x80),
		"its own index":        Last([]byte("comm"), []uint64{indexes[0], at}),
		"a later index":        Last(nil, []uint64{at + 5}),
		"an index twice":       Last([]byte("comm"), []uint64{indexes[0], indexes[0]}),
		"an index before":      Last([]byte("and"), []uint64{indexes[1], indexes[0]}),
		"an ordinary command":  Last([]byte("mall"), []uint64{small.Index}),
		"a command, then data": Last([]byte("mallcomm"), []uint64{small.Index, indexes[0]}),
	} {
		if got, err := r.join(list.Entry{Index: at, Payload: part, Part: true}); !errors.Is(err, ErrNone) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if _, err := r.join(list.Entry{Index: at, Payload: Last([]byte("command"), indexes)}); !errors.Is(err, ErrNone) {
		t.Errorf("an ordinary command with the same bytes: %v", err)
	}
}

// A snapshot may replace the data as soon as no command is incomplete. So the data
// must count as long as a last part is valid, and no last part may be valid later.
func TestDataCountsAsLongAsItCanBeUsed(t *testing.T) {
	const parts = Reach / protocol.MaxPayload // that cost Reach together
	for _, others := range []int{parts - 2, parts - 1, parts} {
		r := newReplica(t)
		indexes := r.store([]byte("late"), 4, 0)
		for range others {
			r.add([]byte{0}, true) // costs as much as any part
		}
		valid := others < parts
		if r.all.None() == valid {
			t.Errorf("after %d others: none is incomplete: %t, want %t", others, r.all.None(), !valid)
		}
		if got, err := r.join(r.add(Last([]byte("late"), indexes), true)); valid && string(got) != "late" || !valid && !errors.Is(err, ErrNone) {
			t.Errorf("after %d others: %q, %v", others, got, err)
		}
	}
}

func TestPlainCommandsCountOnlyWhileACommandIsIncomplete(t *testing.T) {
	r := newReplica(t)
	plain := Cost(r.add([]byte("small"), false))
	if got := r.all.Since(); got != 0 {
		t.Errorf("without an incomplete command: %d, want 0", got)
	}
	r.store([]byte("late"), 4, 2)
	if got, want := r.all.Since(), protocol.MaxPayload+2*plain; got != want {
		t.Errorf("after its data and two commands: %d, want %d", got, want)
	}
	r.all.AddCommand(Reach)
	if !r.all.None() || r.all.Since() != 0 {
		t.Errorf("after a command that makes the data void: %+v", r.all)
	}
}

// A machine with its own database starts in the middle of the list.
func TestTheCountIsFoundAgain(t *testing.T) {
	r := newReplica(t)
	r.store([]byte("abandoned"), 2, 700)
	complete := r.store([]byte("complete"), 2, 700)
	r.add(Last([]byte("complete"), complete), true)
	open := r.store([]byte("open"), 2, 10)
	r.checkpoint()
	c, err := IncompleteAt(r.state.View(), r, 0, r.state.Length(), Reach)
	if err != nil || !reflect.DeepEqual(c.data, r.all.data) {
		t.Errorf("%+v, %v, want %+v", c, err, r.all)
	}
	c, err = IncompleteAt(r.state.View(), r, complete[0], open[1], Reach)
	if err != nil || len(c.data) != 1 || c.data[0].index != open[0] {
		t.Errorf("in a part of the list: %+v, %v, want %d", c, err, open[0])
	}
	for _, at := range []uint64{0, 5} {
		if c, err := IncompleteAt(r.state.View(), r, at, at, Reach); err != nil || !c.None() {
			t.Errorf("of no entries at %d: %+v, %v", at, c, err)
		}
	}
	delete(r.chunks, 1)
	if _, err := IncompleteAt(r.state.View(), r, 0, r.state.Length(), Reach); err == nil {
		t.Error("a missing chunk was not reported")
	}
}
