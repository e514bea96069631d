package features

import (
	"maps"
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/core/control"
	"paxos/internal/core/version"
	"paxos/list"
	"paxos/protocol"
)

// Table is what a process knows of the members' versions. It has no clock or goroutine.
type Table struct {
	self    protocol.Peer
	own     version.Report                    // as configured
	list    *list.State                       // of this process
	role    protocol.Role                     // of the members
	reports version.Reports                   // the last one of each, also from before the start
	heardAt map[protocol.NodeID]protocol.Time // since the start, and since its connection last ended
	askAt   protocol.Time
	rounds  int // of questions so far
	unsaved bool
	needed  bool // Admits has required a version
}

// A member is asked after the start, with growing pauses until it has answered. It is asked again
// from time to time, because version 1 does not report that it has replaced a later one.
const firstPause, longestPause = 100 * time.Millisecond, 10 * time.Second

// NewTable returns the table of a process, with what it has saved before.
func NewTable(self protocol.Peer, own version.Report, l *list.State, saved []byte) *Table {
	t := &Table{self: self, own: own, list: l, role: self.Role, reports: control.DecodeReports(saved), heardAt: map[protocol.NodeID]protocol.Time{}}
	if !self.Role.Votes() {
		t.role = protocol.RoleAcceptor
	}
	return t
}

// Own returns the report of this process. t is nil in learners and clients.
func (t *Table) Own() version.Report {
	if t == nil {
		return version.Report{Runs: version.Latest}
	}
	own := t.own
	// A hold cannot take the cluster back, and version 2 would take a lower one for a member that is too old.
	if own.Hold != 0 {
		own.Hold = max(own.Hold, ClusterVersion(t.list))
	}
	if own.Hold >= own.Runs || !own.Runs.Has(version.Holds) {
		own.Hold = 0
	}
	return own
}

// Reports returns a copy of the members' last reports.
func (t *Table) Reports() version.Reports {
	if t == nil {
		return nil
	}
	reports := maps.Clone(t.reports)
	if t.self.Role.Votes() {
		reports[t.self.ID] = t.Own()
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
		return control.VersionAnswer{Reports: version.Reports{t.self.ID: t.Own()}}.Encode()
	}
	return control.VersionAnswer{Reports: t.Reports()}.Encode()
}

// Hear records what a process has reported of itself, if it is a member.
func (t *Table) Hear(now protocol.Time, from protocol.Peer, r version.Report) {
	if from.Role != t.role || from == t.self || !protocol.HasMember(t.members(), from.ID) {
		return
	}
	t.unsaved = t.unsaved || t.reports[from.ID] != r
	t.reports[from.ID] = r
	t.heardAt[from.ID] = now
}

func (t *Table) members() []protocol.Member {
	members := t.list.Members()
	return members.All()
}

// Lacks reports whether a member is known to run a version without a feature.
func (t *Table) Lacks(id protocol.NodeID, f version.Feature) bool {
	if t == nil {
		return false
	}
	if id == t.self.ID && t.self.Role.Votes() {
		return !t.own.Runs.Has(f)
	}
	r, known := t.reports[id]
	return known && !r.Runs.Has(f)
}

// HeardSince reports whether a member has reported its version on its present connection, and not before the given time.
func (t *Table) HeardSince(id protocol.NodeID, at protocol.Time) bool {
	heardAt, heard := t.heardAt[id]
	return heard && heardAt >= at
}

// Vetoed reports whether a member is known not to permit a feature. That suffices for a feature that
// earlier versions can ignore. One that changes the list needs a Check.
func (t *Table) Vetoed(f version.Feature) bool {
	reports := t.Reports()
	return len(reports) > 0 && slices.ContainsFunc(t.members(), func(m protocol.Member) bool {
		r, known := reports[m.ID]
		return known && !r.Permits(f)
	})
}

// Admits reports whether a process runs at least a version, as far as that is required of it. If it is
// a member that has not reported a version on its present connection, or only a lower one, it is asked.
func (t *Table) Admits(p protocol.Peer, required version.Number, out *protocol.Output) bool {
	if required == version.V1 {
		return true
	}
	// Acceptors have no connections whose end would show a restart. So their reports count only from the first need on.
	if t.role == protocol.RoleAcceptor && !t.needed {
		t.needed = true
		clear(t.heardAt)
	}
	if _, heard := t.heardAt[p.ID]; p.Role != t.role || p == t.self || heard && t.reports[p.ID].Runs >= required {
		return true
	}
	out.SendTo(p, t.Question(p))
	return false
}

// Disconnected makes Admits ask a member again, which may come back with another release.
func (t *Table) Disconnected(id protocol.NodeID) { delete(t.heardAt, id) }

// Ask asks the members that have not reported for long, and forgets the removed ones, if that is due.
func (t *Table) Ask(now protocol.Time, out *protocol.Output) {
	if now < t.askAt {
		return
	}
	t.askAt = now.Add(rtt.BackOff(firstPause, longestPause, t.rounds))
	t.rounds++
	members := t.members()
	maps.DeleteFunc(t.reports, func(id protocol.NodeID, _ version.Report) bool { return !protocol.HasMember(members, id) })
	maps.DeleteFunc(t.heardAt, func(id protocol.NodeID, _ protocol.Time) bool { return !protocol.HasMember(members, id) })
	for _, m := range members {
		if at, heard := t.heardAt[m.ID]; m.ID != t.self.ID && (!heard || now.Sub(at) >= longestPause/2) {
			peer := protocol.Peer{Role: t.self.Role, ID: m.ID}
			out.SendTo(peer, t.Question(peer))
		}
	}
}

// TakeUnsaved returns the encoded reports if they have changed since the last call, and otherwise nil.
func (t *Table) TakeUnsaved() []byte {
	if !t.unsaved {
		return nil
	}
	t.unsaved = false
	return control.EncodeReports(t.Reports())
}
