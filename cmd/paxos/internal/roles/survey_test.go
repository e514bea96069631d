package roles

import (
	"fmt"
	"strings"
	"testing"

	"paxos/node"
	"paxos/proposer"
	"paxos/protocol"
)

func TestAStatusExplainsWhatItFound(t *testing.T) {
	answers := []proposer.Follower{{ID: 1, Applied: 500}, {ID: 2, Applied: 2000}}
	for want, found := range map[string]node.Status{
		`ACCEPTOR  ROLE        ANSWERS  APPLIED  LAG    VERSION
1         non-member  yes      500      1,500  -
2         voter       yes      2,000    0      1
4         voter       no       -        -      -
leader: none
Cluster version: 2 (the lowest that a member can run).
Upgrade acceptor 2: it runs version 1, and cannot catch up.
no majority: no answer from 1 of 2 voters; start them`: {
			Followers:      answers,
			Members:        []node.Member{{ID: 2, Voter: true}, {ID: 4, Voter: true}},
			ClusterVersion: 2,
			Versions:       []node.MemberVersion{{ID: 2, Version: 1, TooOld: true}},
		},
		`3         unknown  no       -        -      -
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
