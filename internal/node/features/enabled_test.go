package features

import (
	"testing"

	"paxos/internal/core/control"
	"paxos/internal/core/notes"
	"paxos/list"
	"paxos/protocol"
)

func TestEnableNotesEnablesNoRetention(t *testing.T) {
	l := list.New(list.Options{})
	l.Apply(1, protocol.Value{}.AppendRetain(control.EnableNotes{}.Encode().(*protocol.Retain)), new(protocol.Effects))
	if !notes.Enabled(l.Front()) || Enabled(l, control.FeatureRetention) {
		t.Errorf("front %+v", l.Front())
	}
}
