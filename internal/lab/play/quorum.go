package play

import (
	"math"
	"slices"

	"paxos/internal/lab/sim"
	"paxos/protocol"
)

// tally has the servers that have made a vote durable. It keeps a server that later replaces, deletes or
// loses the vote, because a value stays decided.
type tally struct {
	Vote
	servers  []protocol.NodeID
	majority bool // of the voters of its instance
}

// election is the phase 1 of a ballot.
type election struct {
	leader   protocol.NodeID
	ballot   protocol.Ballot
	from     int64              // first instance whose value the candidate did not know
	trim     int64              // highest trim point in the promises
	promised []protocol.NodeID  // servers whose promises the leader has
	complete bool               // they are a majority
	reports  map[int64][]report // the votes in these promises, by instance
}

// report is a vote in the promise of a server.
type report struct {
	Vote
	Server protocol.NodeID `json:"server"`
}

// quorums follows the votes and promises of a run.
type quorums struct {
	instance  int64 // of the last proposal or election
	tallies   map[int64][]*tally
	elections map[protocol.NodeID]*election // the latest one of each server
	won       *election                     // of the latest leader; nil: it no longer leads, or was elected before the first frame
}

// count updates the quorums by an event.
func (s *story) count(e sim.StageEvent) {
	q := &s.quorums
	switch e.Kind {
	case sim.EventSent, sim.EventLost:
		if !e.Again {
			s.countRequest(e)
		}
	case sim.EventArrived:
		if m, ok := e.Message.(*protocol.Promise); ok {
			s.countPromise(e.Server, e.To, m)
		}
	case sim.EventDurable:
		switch r := e.Record.(type) {
		case *protocol.Voted:
			s.countVote(e.Server, r.Vote)
		case *protocol.Promised:
			if r.Ballot.Proposer == e.Server { // a server sends no message to itself
				s.countOwnPromise(e.Server, r.Ballot)
			}
		}
	case sim.EventLeads:
		q.won = q.elections[e.Server]
	case sim.EventFollows, sim.EventStarted:
		if q.won == q.elections[e.Server] {
			q.won = nil
		}
		if e.Kind == sim.EventStarted { // without rule 3, the next election has the same ballot
			delete(q.elections, e.Server)
		}
	case sim.EventDisagrees:
		q.instance = s.number(e.Instance)
	}
}

// countRequest moves the focus to the instance of a Prepare or Accept.
func (s *story) countRequest(e sim.StageEvent) {
	q := &s.quorums
	switch m := e.Message.(type) {
	case *protocol.Prepare:
		if x := q.elections[e.Server]; x == nil || x.ballot != m.Ballot {
			q.instance = int64(len(s.actor(e.Server).decided)) + 1
			q.elections[e.Server] = &election{leader: e.Server, ballot: m.Ballot, from: q.instance, reports: map[int64][]report{}}
		}
	case *protocol.Accept:
		if len(m.Value) > 0 {
			q.instance = max(s.number(m.Instance), 1)
		}
	}
}

// collecting returns a candidate's election if it needs more promises for a ballot, and otherwise nil. A leader
// ignores the promises that arrive after those of a majority.
func (s *story) collecting(candidate protocol.NodeID, b protocol.Ballot) *election {
	x := s.quorums.elections[candidate]
	if x == nil || x.complete || x == s.quorums.won || x.ballot != s.stage.Known(b) {
		return nil
	}
	return x
}

func (s *story) countPromise(from, to protocol.NodeID, m *protocol.Promise) {
	x := s.collecting(to, m.Ballot)
	if x == nil {
		return
	}
	for _, v := range m.Votes {
		x.hear(from, s.vote(v))
	}
	x.trim = max(x.trim, s.number(m.Trim))
	if m.Next == 0 { // its last page
		s.addPromise(x, from)
	}
}

func (s *story) countOwnPromise(id protocol.NodeID, b protocol.Ballot) {
	x := s.collecting(id, b)
	if x == nil {
		return
	}
	for _, v := range s.actor(id).votes {
		x.hear(id, v)
	}
	s.addPromise(x, id)
}

func (s *story) addPromise(x *election, from protocol.NodeID) {
	x.promised = with(x.promised, from)
	// While the members change, phase 1 needs a majority of the old voters and of the new ones (rule 13).
	x.complete = s.isMajority(x.promised, s.instance(x.from)) && s.isMajority(x.promised, latest)
}

// hear records a vote that the promise of a server reports.
func (x *election) hear(from protocol.NodeID, v Vote) {
	x.reports[v.Instance] = append(x.reports[v.Instance], report{Vote: v, Server: from})
}

// highest returns the reported vote with the highest ballot at an instance, or the zero Vote if there is none.
func (x *election) highest(instance int64) (highest Vote) {
	for _, r := range x.reports[instance] {
		if highest.cast.Less(r.cast) {
			highest = r.Vote
		}
	}
	return highest
}

func (s *story) countVote(from protocol.NodeID, vote protocol.Vote) {
	vote.Ballot = s.stage.Known(vote.Ballot)
	v := s.vote(vote)
	t := s.quorums.tally(v)
	if t == nil {
		t = &tally{Vote: v}
		s.quorums.tallies[v.Instance] = append(s.quorums.tallies[v.Instance], t)
	}
	t.servers = with(t.servers, from)
	t.majority = t.majority || s.isMajority(t.servers, vote.Instance)
}

// tally returns the tally of a vote, or nil if no server has made the vote durable.
func (q *quorums) tally(v Vote) *tally {
	for _, t := range q.tallies[v.Instance] {
		if t.Ballot == v.Ballot && t.Value == v.Value {
			return t
		}
	}
	return nil
}

// chosen returns the first majority that has voted for each value at an instance. With all rules, there is at most one.
func (q *quorums) chosen(instance int64) (all []*tally) {
	for _, t := range q.tallies[instance] {
		if t.majority && !slices.ContainsFunc(all, func(first *tally) bool { return first.Value == t.Value }) {
			all = append(all, t)
		}
	}
	return all
}

// isChosen reports whether a majority has voted for a value at an instance, in any ballot.
func (q *quorums) isChosen(instance int64, value string) bool {
	return slices.ContainsFunc(q.chosen(instance), func(t *tally) bool { return t.Value == value })
}

// latest is an instance that the newest members govern.
const latest protocol.Instance = math.MaxUint64

// isMajority reports whether more than half of the voters of an instance are among some servers.
func (s *story) isMajority(ids []protocol.NodeID, i protocol.Instance) bool {
	voters := s.stage.Voters(i)
	among := 0
	for _, id := range voters {
		if slices.Contains(ids, id) {
			among++
		}
	}
	return 2*among > len(voters)
}

// with returns a sorted set with one more server. It makes a copy, because earlier frames have the set.
func with(ids []protocol.NodeID, id protocol.NodeID) []protocol.NodeID {
	all := append(slices.Clone(ids), id)
	slices.Sort(all)
	return slices.Compact(all)
}
