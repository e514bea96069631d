package notes

import (
	"encoding/hex"
	"maps"
	"reflect"
	"strings"
	"testing"
	"time"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
)

func entry(index uint64, note []byte) list.Entry {
	return list.Entry{Index: index, Payload: note, Part: true}
}

// after returns the state after notes at the indexes 0, 1 and so on.
func after(all ...[]byte) (s State) {
	for i, note := range all {
		s.Add(entry(uint64(i), note))
	}
	return s
}

// Stores contain these bytes, so every later release must read them.
func TestTheEncodingsStayTheSame(t *testing.T) {
	all := [][]byte{Time(time.Unix(0, 0x0102)), Claim(), Fenced(2, []byte("c")), Metadata(3, "v", []protocol.NodeID{1, 3})}
	state := after(all...)
	want := []string{
		"040201000000000000", "05", "06020000000000000063", "070300000002010000000300000076",
		"897061786f732d6e6f74657300d35e910b7ce801" + "0201000000000000" + "0200000000000000" + "03000000010076",
	}
	for i, encoded := range append(all, state.Piece()) {
		if got := hex.EncodeToString(encoded); got != want[i] {
			t.Errorf("encoded %s, want %s", got, want[i])
		}
	}
	if read, found, err := ReadPiece(state.Piece()); !found || err != nil || !reflect.DeepEqual(read, state) {
		t.Errorf("read %+v, %v, %v; want %+v", read, found, err, state)
	}
}

func TestTheTimeNeverGoesBack(t *testing.T) {
	if s := after(Time(time.Unix(9, 0)), Time(time.Unix(5, 0))); s.Time() != time.Unix(9, 0).UTC() {
		t.Errorf("the time is %v", s.Time())
	}
}

func TestAFencedCommandIsValidOnlyInItsTerm(t *testing.T) {
	s := after(Claim(), Claim())
	for _, c := range []struct {
		index, term uint64
		valid       bool
	}{{5, 2, true}, {5, 1, false}, {5, 3, false}, {5, 0, false}, {1, 2, false}} {
		if _, fenced, valid := s.Unfence(entry(c.index, Fenced(c.term, nil))); !fenced || valid != c.valid {
			t.Errorf("term %d at index %d: valid is %v", c.term, c.index, valid)
		}
	}
}

func TestOnlyTheMetadataOfRemovedMembersIsDropped(t *testing.T) {
	s := after(
		Metadata(1, "removed", nil),
		Metadata(4, "newer", nil),
		Metadata(5, "lags", []protocol.NodeID{1}),
		Metadata(2, "own", []protocol.NodeID{2, 3}),
	)
	if want := map[protocol.NodeID]string{2: "own", 4: "newer", 5: "lags"}; !maps.Equal(s.Metadata, want) {
		t.Errorf("the metadata is %v, want %v", s.Metadata, want)
	}
}

func FuzzNotes(f *testing.F) {
	f.Add(Metadata(3, "v", []protocol.NodeID{1, 3}))
	f.Add([]byte{kindMetadata, 1, 0, 0, 0, 9})
	f.Fuzz(func(t *testing.T, data []byte) {
		_, _, _ = ReadPiece(append([]byte(magic), data...))
		var s State
		if e := entry(1, data); Is(e) {
			s.Unfence(e)
			s.Add(e)
		}
		if read, _, err := ReadPiece(s.Piece()); err != nil || !maps.Equal(read.Metadata, s.Metadata) {
			t.Errorf("read %+v, %v; want %+v", read, err, s)
		}
	})
}

func TestARestoredClusterDoesNotInheritMetadata(t *testing.T) {
	longest := strings.Repeat("v", MaxMetadata)
	s := after(Metadata(1, Qualify(7, longest), nil))
	if own, restored := s.MetadataOf(7, 1), s.MetadataOf(8, 1); own != longest || restored != "" {
		t.Errorf("%d bytes in its cluster, and %d in another", len(own), len(restored))
	}
}

func TestANoteCostsNoMoreThanACommand(t *testing.T) {
	note := Fenced(1, []byte("c"))
	if got, want := large.Cost(entry(1, note)), large.Cost(list.Entry{Payload: note}); got != want {
		t.Errorf("it costs %d, want %d", got, want)
	}
}
