package features

import (
	"testing"

	"paxos/internal/core/control"
	"paxos/internal/core/version"
	"paxos/list"
	"paxos/protocol"
)

func TestEnableNotesEnablesNoRetention(t *testing.T) {
	l := list.New(list.Options{})
	if Enabled(l, version.Notes) {
		t.Error("an empty list may have notes")
	}
	l.Apply(1, protocol.Value{}.AppendRetain(control.EnableNotes{}.Encode().(*protocol.Retain)), new(protocol.Effects))
	if !Enabled(l, version.Notes) || Enabled(l, version.Retention) {
		t.Errorf("front %+v", l.Front())
	}
}
