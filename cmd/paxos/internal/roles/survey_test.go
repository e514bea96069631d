package roles

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/internal/node/survey"
	"paxos/internal/transport/memory"
	"paxos/proposer"
	"paxos/protocol"
)

func TestAStatusExplainsWhatItFound(t *testing.T) {
	answers := []proposer.Follower{{ID: 1, Applied: 500}, {ID: 2, Applied: 2000}}
	for want, found := range map[string]survey.Result{
		`ACCEPTOR  ROLE        ANSWERS  APPLIED  LAG    VERSION
1         non-member  yes      500      1,500  -
2         voter       yes      2,000    0      1
4         voter       no       -        -      -
leader: none
Upgrade acceptor 2: it has last reported version 1, but the cluster needs 3.
no majority: no answer from 1 of 2 voters; start them`: {
			Followers:      answers,
			Members:        []node.Member{{ID: 2, Voter: true}, {ID: 4, Voter: true}},
			ClusterVersion: 3,
			Versions:       []meter.MemberVersion{{ID: 2, Version: 1, TooOld: true}},
		},
		`3         unknown  no       -        -
leader: none
the members could not be read in time; raise --timeout
no leader answers`: {Followers: answers},
		`membership change in progress
no leader: a membership change needs`: {
			Followers: answers,
			Members:   []node.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}},
			Changing:  true,
		},
	} {
		s := newStatus(found, []protocol.NodeID{1, 2, 3})
		var text strings.Builder
		if err := s.WriteText(&text); err != nil {
			t.Fatal(err)
		}
		fmt.Fprint(&text, s.Err())
		if !strings.Contains(text.String(), want) {
			t.Errorf("got\n%s\nwant\n%s", &text, want)
		}
	}
}

// In simulated time no answer is late, so each query must be right the first time.
func TestOneQueryFindsAllRolesThatRun(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const ours, other protocol.ClusterID = 1, 2
		network := memory.NewNetwork(1)
		quorum, err := protocol.QuorumOf(3)
		ok(t, err)
		options := func(cluster protocol.ClusterID, self protocol.Peer, groups ...protocol.Group) node.Options {
			return node.Options{Self: self, Cluster: cluster, Quorum: quorum, Transport: network.Join(groups...), Log: hclog.NewNullLogger()}
		}
		start := func(role protocol.Role, id protocol.NodeID) (stop func()) {
			o := options(ours, protocol.Peer{Role: role, ID: id}, role.Joins()...)
			o.DataDir = t.TempDir()
			o.Init = true
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() { ended <- node.Run(ctx, o) }()
			stop = sync.OnceFunc(func() {
				cancel()
				ok(t, <-ended)
			})
			t.Cleanup(stop)
			return stop
		}
		finds := func(cluster protocol.ClusterID, want string) {
			t.Helper()
			time.Sleep(10 * time.Second) // for an election
			self := protocol.Peer{Role: protocol.RoleClient, ID: 1}
			o := options(cluster, self, protocol.GroupClients, protocol.GroupProposers)
			s := Surveyor{
				options: survey.Options{Self: o.Self, Cluster: o.Cluster, Quorum: o.Quorum, Transport: o.Transport, Log: o.Log},
				network: func() string { return "in memory" },
			}
			defer s.Close()
			status, err := s.Status(t.Context(), 200*time.Millisecond)
			ok(t, err)
			if got := fmt.Sprintf("leader %d: %v", status.Leader, status.Err()); !strings.Contains(got, want) {
				t.Errorf("%s; want %q", got, want)
			}
		}

		finds(ours, "no acceptor answers")
		start(protocol.RoleAcceptor, 1)
		finds(ours, "no majority: no answer from 2 of 3")
		stopSecond := start(protocol.RoleAcceptor, 2)
		finds(ours, "start a proposer")
		start(protocol.RoleProposer, 1)
		finds(ours, "leader 1: <nil>")
		finds(other, "no acceptor answers")
		stopSecond()
		finds(ours, "no majority: no answer from 2 of 3")
	})
}

func TestASickAcceptorUsesUpTheRedundancy(t *testing.T) {
	for condition, want := range map[node.Condition]string{
		"":           "2 of 3; 0 more may fail.\nAcceptor 3: this member reports no condition", // release 0.4
		"disk_hangs": "2 of 3; 0 more may fail.\nAcceptor 3: the disk hangs",
	} {
		s := newStatus(survey.Result{
			Leader:     1,
			Followers:  []proposer.Follower{{ID: 1}, {ID: 2}, {ID: 3}},
			Members:    []node.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}},
			Conditions: map[protocol.NodeID]node.Condition{1: node.ConditionOK, 2: node.ConditionOK, 3: condition},
		}, nil)
		var text strings.Builder
		if err := s.WriteText(&text); err != nil || !strings.Contains(text.String(), want) {
			t.Errorf("error %v; want %q in\n%s", err, want, &text)
		}
	}
}

// These may be the voters 1 and 2, which are adding 3.
func TestNoAcceptorMayFailDuringAChange(t *testing.T) {
	s := newStatus(survey.Result{
		Leader:    1,
		Changing:  true,
		Followers: []proposer.Follower{{ID: 1}, {ID: 2}, {ID: 3}},
		Members:   []node.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}},
	}, nil)
	if s.MayFail != 0 {
		t.Errorf("%d may fail", s.MayFail)
	}
}
