package server

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/core/health"
	"paxos/internal/discovery"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/internal/node/metrics"
	"paxos/protocol"
	"paxos/server/listclient"
)

// status handles GET /v1/status.
func (x *exchange) status() error {
	if _, err := x.query(); err != nil {
		return err
	}
	f, known := x.s.figures() // unlike Status, it does not wait for a loop that is stuck
	st := f.Status
	if !known || isClosed(x.s.engine.Done()) {
		st = x.s.engine.Status()
	}
	return x.replyJSON(listclient.Status{
		ID: st.Self.ID, Address: st.Self.Address, Version: x.s.version,
		Leads: st.Leads, Leader: st.Leader, Ballot: st.Ballot.String(),
		Decided: st.Decided, Applied: st.Applied, Trim: st.Trim,
		First: st.Front.First, Retention: listclient.Retention(st.Front.Policy),
		Length: st.Length, Sessions: st.Sessions, Waiting: st.Waiting,
		LogBytes: st.Store.Log.DiskBytes, DatabaseBytes: st.Store.DatabaseBytes, FreeBytes: st.FreeBytes, Full: st.Full, Low: st.Low, OnlyCopy: st.OnlyCopy, Removed: st.Removed,
		StaleMillis: knownMillis(st.Stale), UptimeMillis: st.Uptime.Milliseconds(),
		Members: memberList(st.Members), Changing: st.Changing, Peers: x.s.peerList(&st), ReadOnly: x.s.readOnly(x.r),
		Condition: string(st.Condition), Problem: st.Condition.Problem(), CatchUp: catchUp(st.CatchUp),
		Integrity: listclient.Integrity(st.Integrity), ClusterVersion: st.ClusterVersion, Versions: versionList(st.Versions),
	})
}

func catchUp(c *stats.Progress) *listclient.CatchUp {
	if c == nil {
		return nil
	}
	return &listclient.CatchUp{Percent: c.Percent, LeftMillis: knownMillis(c.Left)}
}

// knownMillis rounds a duration up to milliseconds. It returns -1 for a negative one, which is unknown.
func knownMillis(d time.Duration) int64 {
	if d < 0 {
		return -1
	}
	return (d + time.Millisecond - 1).Milliseconds()
}

func memberList(members []node.Member) []listclient.Member {
	all := []listclient.Member{} // not nil: an empty array in JSON
	for _, m := range members {
		all = append(all, listclient.Member(m))
	}
	return all
}

func versionList(members []meter.MemberVersion) (all []listclient.MemberVersion) {
	for _, m := range members {
		all = append(all, listclient.MemberVersion(m))
	}
	return all
}

func (s *Server) peerList(st *node.Status) []listclient.Peer {
	all := []listclient.Peer{}
	for _, p := range s.peerStatus() {
		peer := listclient.Peer{ID: p.ID, Address: p.Address, Connected: p.Connected, QueuedBytes: p.QueuedBytes, Shed: p.Shed, WrongToken: p.WrongToken}
		link := discovery.Link(st.Links, p.ID, p.Connected, p.QueuedBytes)
		peer.RoundTripMillis = link.RoundTrip.Milliseconds()
		peer.BacklogBytes = int64(link.Backlog)
		peer.Bad = link.Bad
		for _, f := range st.Followers {
			if f.ID == p.ID {
				peer.Applied, peer.Low = f.Applied, f.Low
			}
		}
		all = append(all, peer)
	}
	return all
}

// replyJSON sends answer as JSON.
func (x *exchange) replyJSON(answer any) error {
	text, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	x.out = append(append(x.out[:0], text...), '\n')
	return x.reply()
}

// isClosed reports whether a channel that carries no values is closed.
func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Healthy returns the reason why the process cannot work, or nil if
// it can. GET /healthz reports the same, here and on other listeners.
func (s *Server) Healthy() error {
	if isClosed(s.engine.Done()) {
		return errors.New("the server has failed")
	}
	return metrics.Source(s.engine.Figures).Health()
}

// health handles GET /healthz, which reports whether the process works.
func (x *exchange) health() error {
	if err := x.s.Healthy(); err != nil {
		return unavailable("%v", err)
	}
	return x.sendAs(typePlain, []byte("ok\n"))
}

// ready handles GET /readyz, which reports whether this server can answer requests.
func (x *exchange) ready() error {
	if isClosed(x.s.engine.Done()) {
		return unavailable("the server has failed")
	}
	f, known := x.s.figures()
	if !known {
		return unavailable("the server has not opened its store yet")
	}
	if x.s.draining.Load() {
		return unavailable("the server is stopping")
	}
	st := &f.Status
	if st.Self.Voter && !st.Changing {
		x.s.promoted.Store(true)
	}
	mayNameMembers := x.s.authorizeRoute(&route{public: true}, x.r) == nil
	switch {
	case x.s.witness && !st.Removed:
		return unavailable("this server is a witness: it votes, and answers no requests for the list")
	case st.Leader == 0 && !st.Removed && f.Unanswered == 0 && !health.NeedsRestart(st.Condition):
		reason := ""
		if mayNameMembers {
			reason = x.s.noMajority()
			if i := st.Integrity; i.Recovering || i.NeedsOperator {
				reason = strings.TrimPrefix(reason+"; "+i.Problem, "; ")
			}
		}
		return unavailable("%s", cmp.Or(reason, health.Electing.Problem()))
	case st.Condition == health.Behind && mayNameMembers: // it may be its own leader, and wait for data
		return unavailable("%s", cmp.Or(x.s.noMajority(), st.Condition.Problem()))
	case st.Condition != health.OK:
		return unavailable("%s", st.Condition.Problem())
	case !st.Integrity.RebuiltAt.IsZero() && st.Self.Kind != protocol.KindLearner && !x.s.promoted.Load():
		// Otherwise a rolling restart would go on to one of the two remaining voters.
		return unavailable("this server was rebuilt, and does not vote yet; it needs free disk space for that")
	}
	return x.sendAs(typePlain, []byte("ok\n"))
}

// noMajority describes the voters that this server has no connection to if
// there is no majority, or no leader, without them. Otherwise it returns an empty string.
func (s *Server) noMajority() string {
	peers := s.peerStatus()
	if len(peers) == 0 {
		return "" // no peers, or their state is unknown
	}
	connected, all := make(map[protocol.NodeID]bool), true
	for _, p := range peers {
		connected[p.ID] = p.Connected
		all = all && p.Connected
	}
	if all {
		return "" // without a call to the engine, whose event loop may hang
	}
	f, _ := s.engine.Figures()
	var voters discovery.Voters
	for _, m := range f.Members {
		if m.Voter {
			voters.Add(m.ID, m.Address, m.ID == f.Self.ID || connected[m.ID])
			voters.Witness = voters.Witness || connected[m.ID] && m.Kind == protocol.KindWitness
		}
	}
	return cmp.Or(voters.MissingDataAt(f.Self.ID, f.Leader, f.Leads), voters.NoMajority())
}
