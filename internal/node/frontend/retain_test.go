package frontend

import (
	"slices"
	"testing"

	"paxos/internal/core/control"
	"paxos/protocol"
)

func TestARequestForNotesIgnoresTheVersionsOfTheMembers(t *testing.T) {
	d := newTestFrontend(t)
	d.EnableNotes(d.now, NewCall(nil))
	from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: 2}}
	d.Hear(d.now, from, control.VersionAnswer{Reports: control.VersionReports{2: {Runs: control.LatestVersion, Machine: true}}}.Encode())
	enables := func(m protocol.Message) bool { return control.Decode(1, m) == control.EnableNotes{} }
	if sent := d.sent(); !slices.ContainsFunc(sent, enables) || len(d.TakeFinished()) > 0 {
		t.Errorf("it has sent %v, or has ended", sent)
	}
}
