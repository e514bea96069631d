package features

import (
	"maps"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/core/control"
	"paxos/list"
	"paxos/protocol"
)

// Table is what a voter or proposer knows of the versions of the others. It has no clock or goroutine.
type Table struct {
	self    protocol.Peer
	own     control.VersionReport
	list    *list.State                             // of this process
	role    protocol.Role                           // of the members
	reports control.VersionReports                  // the last one of each member, also from before the start
	current map[protocol.Peer]control.VersionReport // heard since the start, and since the sender's connection last ended
	refused []protocol.Peer                         // see TakeRefused
	askAt   protocol.Time
	rounds  int // of questions so far
	unsaved bool
}

// A member is asked after the start, with growing pauses until it has answered.
const firstPause, longestPause = 100 * time.Millisecond, 10 * time.Second

// maxCurrent bounds Table.current (rule 8). A process that is forgotten is asked again.
const maxCurrent = 4 * protocol.MaxAcceptors

// NewTable returns the table of a process, with what it has saved before.
func NewTable(self protocol.Peer, own control.VersionReport, l *list.State, saved []byte) *Table {
	t := &Table{self: self, own: own, list: l, role: self.Role, reports: control.DecodeReports(saved), current: map[protocol.Peer]control.VersionReport{}}
	if !self.Role.Votes() {
		t.role = protocol.RoleAcceptor
	}
	return t
}

// Own returns the report of this process. t is nil in learners and clients.
func (t *Table) Own() control.VersionReport {
	if t == nil {
		return control.VersionReport{Runs: control.LatestVersion}
	}
	return t.own
}

// Reports returns a copy of the members' last reports.
func (t *Table) Reports() control.VersionReports {
	if t == nil {
		return nil
	}
	reports := maps.Clone(t.reports)
	if t.self.Role.Votes() {
		reports[t.self.ID] = t.own
	}
	return reports
}

// Question returns the request for the version of a process.
func (t *Table) Question(to protocol.Peer) protocol.Message {
	return control.VersionQuestion{Target: to, Sender: t.Own()}.Encode()
}

// Answer returns the answer to such a request.
func (t *Table) Answer() protocol.Message {
	if !t.self.Role.Votes() { // its id may also be that of a member
		return control.VersionAnswer{Reports: control.VersionReports{t.self.ID: t.own}}.Encode()
	}
	return control.VersionAnswer{Reports: t.Reports()}.Encode()
}

// follows reports whether the table takes the reports of a process. A learner of any release has none.
func (t *Table) follows(p protocol.Peer) bool {
	return t != nil && p != t.self && (p.Role.Votes() || p.Role == protocol.RoleProposer)
}

// Hear records what a process has reported of itself.
func (t *Table) Hear(from protocol.Peer, r control.VersionReport) {
	if !t.follows(from) {
		return
	}
	before, heard := t.current[from]
	if !heard && len(t.current) == maxCurrent {
		clear(t.current)
	}
	t.current[from] = r
	if r.Runs < control.OldestVersion && r != before {
		t.refused = append(t.refused, from)
	}
	if from.Role == t.role && protocol.HasMember(t.members(), from.ID) {
		t.unsaved = t.unsaved || t.reports[from.ID] != r
		t.reports[from.ID] = r
	}
}

func (t *Table) members() []protocol.Member {
	members := t.list.Members()
	return members.All()
}

// Admits returns false for a process that is known to be too old. A process that has not
// reported is admitted, so that no election waits for a report. Both are asked for their version.
func (t *Table) Admits(p protocol.Peer, out *protocol.Output) bool {
	if !t.follows(p) {
		return true
	}
	t.askUnlessSupported(p, out)
	r, heard := t.current[p]
	return !heard || r.Runs >= control.OldestVersion
}

// askUnlessSupported also asks a process that was too old, because it may have been upgraded since.
func (t *Table) askUnlessSupported(p protocol.Peer, out *protocol.Output) {
	if t.current[p].Runs < control.OldestVersion {
		out.SendTo(p, t.Question(p))
	}
}

// MayHaveMachine reports whether a process is a list server that has not denied a state machine on its present connection.
func (t *Table) MayHaveMachine(p protocol.Peer) bool {
	if !t.follows(p) || p.Role != protocol.RoleServer {
		return false
	}
	r, heard := t.current[p]
	return !heard || r.Machine
}

// Disconnected makes the table ask a list server again, which may come back as another program.
func (t *Table) Disconnected(id protocol.NodeID) {
	delete(t.current, protocol.Peer{Role: protocol.RoleServer, ID: id})
}

// Ask asks the members that have not reported, and forgets the removed ones, if that is due.
func (t *Table) Ask(now protocol.Time, out *protocol.Output) {
	if now < t.askAt {
		return
	}
	t.askAt = now.Add(rtt.BackOff(firstPause, longestPause, t.rounds))
	t.rounds++
	members := t.members()
	maps.DeleteFunc(t.reports, func(id protocol.NodeID, _ control.VersionReport) bool { return !protocol.HasMember(members, id) })
	for _, m := range members {
		if m.ID == t.self.ID {
			continue
		}
		peer := protocol.Peer{Role: t.role, ID: m.ID}
		if r, heard := t.current[peer]; heard {
			t.Hear(peer, r) // it may have reported before this list had it as a member
		}
		t.askUnlessSupported(peer, out)
	}
}

// TakeRefused returns the processes that have turned out to be too old since the last call.
func (t *Table) TakeRefused() (peers []protocol.Peer) {
	if t != nil {
		peers, t.refused = t.refused, nil
	}
	return peers
}

// TakeUnsaved returns the encoded reports if they have changed since the last call, and otherwise nil.
func (t *Table) TakeUnsaved() []byte {
	if !t.unsaved {
		return nil
	}
	t.unsaved = false
	return control.EncodeReports(t.Reports())
}
