package servers

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paxos/internal/core/health"
	"paxos/internal/discovery"
	"paxos/internal/sys/config"
	"paxos/protocol"
	"paxos/server/listclient"
)

// ClusterView is the state of the servers as they report it.
type ClusterView struct {
	Leader  protocol.NodeID `json:"leader"` // known to a majority of the voters; 0: none
	Servers []ServerView    `json:"servers"`
	Error   string          `json:"error,omitempty"` // names the leaders of different lists
	MayFail int             `json:"may_fail"`        // further voters whose failure the cluster survives

	ClusterVersion int                        `json:"cluster_version,omitempty"` // 0: unknown
	Versions       []listclient.MemberVersion `json:"versions,omitempty"`        // of the members, as far as they are known
}

// ServerView is what status reports about one server.
type ServerView struct {
	ID      protocol.NodeID    `json:"id"` // 0: unknown, and the server does not answer
	Address string             `json:"address"`
	Error   string             `json:"error,omitempty"`  // why there is no status
	Status  *listclient.Status `json:"status,omitempty"` // as GET /v1/status has it
	cause   error              // of Error
	silent  bool               // Error means that no answer came
	ids     listIDs            // that came with Status
}

// fillMissingIDs gives servers that do not answer the id that other servers list for their address, or
// 0. Their position in the file is not their id after a membership change.
func (v *ClusterView) fillMissingIDs() {
	members := v.members()
	for i := range v.Servers {
		s := &v.Servers[i]
		if s.Status != nil {
			continue
		}
		s.ID = 0
		for _, m := range members {
			if config.SameAddress(m.Address, s.Address) {
				s.ID = m.ID
			}
		}
	}
}

// members returns the members that the servers list, with duplicates.
func (v *ClusterView) members() (all []listclient.Member) {
	for _, s := range v.Servers {
		if s.Status != nil {
			all = append(all, s.Status.Members...)
		}
	}
	return all
}

// leader returns the server that a majority of the voters, in that server's list of members,
// considers the leader. It returns 0 if there is none.
func (v *ClusterView) leader() protocol.NodeID {
	for _, s := range v.Servers {
		if s.Status != nil && s.Status.Leads && v.majorityFollows(votersOf(s.Status), s.ID) {
			return s.ID
		}
	}
	return 0
}

func (v *ClusterView) majorityFollows(voters []listclient.Member, leader protocol.NodeID) bool {
	agree := 0
	for _, m := range voters {
		if v.follows(m.ID, leader) {
			agree++
		}
	}
	return agree > len(voters)/2
}

func votersOf(st *listclient.Status) []listclient.Member {
	return slices.DeleteFunc(slices.Clone(st.Members), func(m listclient.Member) bool { return !m.Voter })
}

// voters returns the voters that the leader lists, or without one the most advanced server.
func (v *ClusterView) voters() []listclient.Member {
	latest := v.leaderStatus()
	for _, s := range v.Servers {
		if v.Leader == 0 && s.Status != nil && s.Status.Applied >= latest.Applied {
			latest = *s.Status
		}
	}
	return votersOf(&latest)
}

// server returns the server with an id, preferably at an address that has answered, or the zero value.
func (v *ClusterView) server(id protocol.NodeID) (found ServerView) {
	for _, s := range v.Servers {
		if s.ID == id && found.Status == nil {
			found = s
		}
	}
	return found
}

// follows reports whether server id considers leader the leader.
func (v *ClusterView) follows(id, leader protocol.NodeID) bool {
	return slices.ContainsFunc(v.Servers, func(s ServerView) bool {
		return s.Status != nil && s.ID == id && s.Status.Leader == leader
	})
}

// noMajority names the voters that do not answer if there is no majority without them.
func (v *ClusterView) noMajority() string { return v.silence().NoMajority() }

// silence returns the voters that the first answering server lists, else the servers of the file.
func (v *ClusterView) silence() *discovery.Voters {
	var voters discovery.Voters
	for _, s := range v.Servers {
		voters.Add(s.ID, s.Address, !s.silent)
	}
	if i := slices.IndexFunc(v.Servers, func(s ServerView) bool { return s.Status != nil }); i >= 0 {
		voters = discovery.Voters{}
		for _, m := range v.Servers[i].Status.Members {
			if m.Voter {
				silent := slices.ContainsFunc(v.Servers, func(s ServerView) bool { return s.silent && s.ID == m.ID })
				voters.Add(m.ID, m.Address, !silent)
				voters.Witness = voters.Witness || !silent && m.Kind == protocol.KindWitness
			}
		}
	}
	return &voters
}

// Err returns why there is no leader, or nil if there is one.
func (v *ClusterView) Err() error {
	switch {
	case v.Leader != 0:
		return nil
	case v.Error != "":
		return errors.New(v.Error)
	}
	voters := v.voters()
	for _, m := range voters {
		if s := v.server(m.ID); s.Error != "" && v.majorityFollows(voters, m.ID) {
			return fmt.Errorf("a majority of the voters follows server %s, but this command gets no status from it: %s; check that server, and the connection to it", s.ID, s.Error)
		}
	}
	if v.noMajority() == "" && v.voterDisks().stopAppends() {
		return errors.New("no majority of the servers has the same leader; fix the disks that are full or hang, and start any server that is down")
	}
	if slices.ContainsFunc(v.Servers, hasWrongToken) {
		return errors.New("no majority of the servers has the same leader, and some refuse each other's token; " + sameTokens)
	}
	// The advice below needs evidence: a cluster that this command cannot ask may be healthy.
	if i := slices.IndexFunc(v.Servers, refusesQuery); i >= 0 {
		return queryError{v.Servers[i]}
	}
	if i := slices.IndexFunc(v.Servers, v.onlyPeersReach); i >= 0 && v.noMajority() != "" {
		return fmt.Errorf("%w; a peer is connected to it, but this command reaches no majority: check that server, and the network from here", queryError{v.Servers[i]})
	}
	if !slices.ContainsFunc(v.Servers, func(s ServerView) bool { return !s.silent }) {
		return fmt.Errorf("%w; no server answers: check the addresses and the network, or start the servers and read their logs", queryError{v.Servers[0]})
	}
	if reason := v.silence().MissingData(); reason != "" {
		return fmt.Errorf("%s; only if it has lost its store for good, see paxos repair new-cluster", reason)
	}
	return fmt.Errorf("%s; start the servers, and read their logs; only if a majority has lost its stores for good, see paxos repair new-cluster",
		cmp.Or(v.noMajority(), "no majority of the servers has the same leader"))
}

// refusesQuery reports whether a server has answered, but told nothing about its state, as with a wrong token or certificate.
func refusesQuery(s ServerView) bool {
	answer, ok := errors.AsType[*listclient.Error](s.cause)
	unavailable := ok && answer.Code == "unavailable" // for example, it has no store
	return s.Status == nil && !s.silent && !unavailable
}

// hasWrongToken reports whether a server has a peer with another token.
func hasWrongToken(s ServerView) bool {
	return s.Status != nil && slices.ContainsFunc(s.Status.Peers, func(p listclient.Peer) bool { return p.WrongToken })
}

// onlyPeersReach reports whether a server is silent, although another one has a good link to it.
func (v *ClusterView) onlyPeersReach(s ServerView) bool {
	good := func(p listclient.Peer) bool { return p.ID == s.ID && p.Connected && !p.Bad }
	return s.silent && slices.ContainsFunc(v.Servers, func(other ServerView) bool {
		return other.Status != nil && slices.ContainsFunc(other.Status.Peers, good)
	})
}

// queryError reports why a server has no status, in the words of the table.
type queryError struct{ server ServerView }

func (e queryError) Error() string {
	return fmt.Sprintf("cannot ask %s for its status: %s", e.server.Address, e.server.Error)
}

func (e queryError) Unwrap() error { return e.server.cause }

// condition returns what a server that has answered reports.
func (s *ServerView) condition() health.Condition { return health.Condition(s.Status.Condition) }

// foreign reports whether the ids of a server contradict those of the leader.
func (v *ClusterView) foreign(s ServerView) bool {
	return slices.ContainsFunc(v.Servers, func(l ServerView) bool {
		return l.ID == v.Leader && l.Status != nil && l.Status.Leads && l.ids.contradict(s.ids)
	})
}

// unlisted reports whether the leader's members are known, and lack a server.
func (v *ClusterView) unlisted(s ServerView) bool {
	members := v.leaderStatus().Members
	return len(members) > 0 && !slices.ContainsFunc(members, func(m listclient.Member) bool { return m.ID == s.ID })
}

// sick reports whether a member that has answered cannot do its part.
func (s *ServerView) sick() bool { return !s.Status.Removed && !health.Dependable(s.condition()) }

// leaderStatus returns what the leader has reported, or the zero value.
func (v *ClusterView) leaderStatus() listclient.Status {
	for _, s := range v.Servers {
		if s.Status != nil && s.ID == v.Leader {
			return *s.Status
		}
	}
	return listclient.Status{}
}

// redundancy counts the voters in the leader's list, those that can do their part, and how many of these may fail.
func (v *ClusterView) redundancy() (voters, healthy, mayFail int) {
	leader := v.leaderStatus()
	members := votersOf(&leader)
	dependable := map[protocol.NodeID]*listclient.Status{}
	for _, s := range v.Servers {
		if s.Status != nil && health.Dependable(s.condition()) {
			dependable[s.ID] = s.Status
		}
	}
	voters = len(members)
	members = slices.DeleteFunc(members, func(m listclient.Member) bool { return dependable[m.ID] == nil })
	var reach []int
	for _, m := range members {
		reached := len(members)
		for _, p := range dependable[m.ID].Peers {
			broken := !p.Connected || p.RoundTripMillis > health.MaxStale.Milliseconds()
			if broken && slices.ContainsFunc(members, func(x listclient.Member) bool { return x.ID == p.ID }) {
				reached--
			}
		}
		if m.Kind != protocol.KindWitness {
			reach = append(reach, reached)
		}
	}
	return voters, len(members), health.Voters{Count: voters, Reach: reach, Full: leader.Full, Changing: leader.Changing}.MayFail()
}
