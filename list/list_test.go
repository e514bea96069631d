package list

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"paxos/protocol"
)

// There are a few more sessions and nonces than fit, so that
// evictions, returning clients and unknown sessions are common.
const (
	modelSessions = 4
	modelNonces   = 6
)

// drawItem draws an Open, a run that is often in order, or garbage.
func drawItem(t *rapid.T, w *model) any {
	switch rapid.IntRange(0, 20).Draw(t, "kind") {
	case 0:
		return rapid.SampledFrom([]string{"\x07", "\x01", "\x02cut", "\x01\x01\x01\x02\x01\x00"}).Draw(t, "garbage")
	case 1, 2, 3:
		return nonceOf(rapid.IntRange(1, modelNonces).Draw(t, "nonce"))
	}
	id := protocol.SessionID(rapid.Uint64Range(1, w.opened+1).Draw(t, "session"))
	if len(w.sessions) > 0 && rapid.IntRange(0, 9).Draw(t, "open") > 0 {
		id = rapid.SampledFrom(w.sessions).Draw(t, "session").id
	}
	first := 1
	if s := w.byID(id); s != nil {
		first = max(1, len(s.where)+1+rapid.SampledFrom([]int{0, 0, 0, 0, 1, 5, -1, -5, -500}).Draw(t, "shift"))
	}
	count := rapid.OneOf(rapid.IntRange(1, 5), rapid.IntRange(100, 900)).Draw(t, "count")
	return runOf(id, protocol.Seq(first), count)
}

func drawValue(t *rapid.T, w *model) (v protocol.Value) {
	for range rapid.IntRange(0, 4).Draw(t, "items") {
		v = append(v, value(drawItem(t, w))...)
	}
	return v
}

// TestStateModel compares all results of a State with the model, with
// random repetitions, gaps, overlaps, evictions, garbage and checkpoints.
func TestStateModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, older := &model{limit: modelSessions}, memoryChunks{}
		full, only := newState(Options{}, modelSessions), newState(Options{SessionsOnly: true}, modelSessions)
		for i := range rapid.IntRange(1, 40).Draw(t, "values") {
			v := drawValue(t, w)
			var want, got, gotOnly protocol.Effects
			w.apply(v, &want)
			full.Apply(protocol.Instance(i+1), v, &got)
			only.Apply(protocol.Instance(i+1), v, &gotOnly)
			got.Unknown, gotOnly.Unknown = nil, nil // the model does not tell kinds of garbage apart
			if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(gotOnly, want) {
				t.Fatalf("effects %+v, of sessions only %+v, want %+v", got, gotOnly, want)
			}
			checkSessions(t, full, w)
			checkSessions(t, only, w)
			if rapid.IntRange(0, 9).Draw(t, "checkpoint") == 0 {
				older.checkpoint(full)
			}
		}
		from := rapid.IntRange(0, len(w.list)).Draw(t, "from")
		if got, err := contents(full, uint64(from), older); err != nil || !slices.Equal(got, w.list[from:]) {
			t.Fatalf("list from %d: %d entries (%v), want %d", from, len(got), err, len(w.list)-from)
		}
	})
}

func checkSessions(t rapid.TB, s *State, w *model) {
	if s.Length() != uint64(len(w.list)) || s.Sessions() != len(w.sessions) {
		t.Fatalf("%d entries and %d sessions, want %d and %d", s.Length(), s.Sessions(), len(w.list), len(w.sessions))
	}
	for id := range protocol.SessionID(w.opened + 2) {
		last, ok := s.Session(id)
		ws := w.byID(id)
		if ok != (ws != nil) {
			t.Fatalf("session %d known: %v, want %v", id, ok, ws != nil)
		}
		if ws == nil {
			continue
		}
		if last != protocol.Seq(len(ws.where)) {
			t.Fatalf("session %d: last seq %d, want %d", id, last, len(ws.where))
		}
		for _, back := range []int{0, 1, 7, protocol.SessionWindow - 1, protocol.SessionWindow} {
			checkResult(t, s, ws, len(ws.where)-back)
		}
	}
}

func checkResult(t rapid.TB, s *State, ws *modelSession, seq int) {
	if seq < 1 {
		return
	}
	at, ok := s.Result(ws.id, protocol.Seq(seq))
	inWindow := len(ws.where)-seq < protocol.SessionWindow
	if ok != inWindow || ok && at != ws.where[seq-1] {
		t.Fatalf("session %d, seq %d of %d: %d (%v), want %d", ws.id, seq, len(ws.where), at, ok, ws.where[seq-1])
	}
}

// Replicas that apply the same values are equal byte for
// byte, even if one of them was restored in between.
func TestReplicasAreEqualByteForByte(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &model{limit: modelSessions}
		a, b := newState(Options{}, modelSessions), newState(Options{}, modelSessions)
		only := newState(Options{SessionsOnly: true}, modelSessions)
		chunksA, chunksB := memoryChunks{}, memoryChunks{}
		values := rapid.IntRange(1, 30).Draw(t, "values")
		restoreAt := rapid.IntRange(0, values).Draw(t, "restore at")
		for i := range values {
			v := drawValue(t, w)
			w.apply(v, new(protocol.Effects))
			for _, s := range []*State{a, b, only} {
				s.Apply(protocol.Instance(i+1), v, new(protocol.Effects))
			}
			if i == restoreAt {
				chunksB.checkpoint(b)
				b = restored(t, b.AppendHead(nil), Options{})
				only = restored(t, a.AppendHead(nil), Options{SessionsOnly: true})
			}
		}
		chunksA.checkpoint(a)
		chunksB.checkpoint(b)
		if !bytes.Equal(a.AppendHead(nil), b.AppendHead(nil)) || !reflect.DeepEqual(chunksA, chunksB) {
			t.Fatal("heads or chunks differ after the same values")
		}
		checkSessions(t, only, w)
		if direct := restored(t, a.AppendHead(nil), Options{SessionsOnly: true}); !bytes.Equal(direct.AppendHead(nil), only.AppendHead(nil)) {
			t.Fatal("a full head loses more than its entries in a list of sessions only")
		}
	})
}

func restored(t rapid.TB, head []byte, o Options) *State {
	s := newState(o, modelSessions)
	if err := s.Restore(head); err != nil {
		t.Fatal(err)
	}
	return s
}
