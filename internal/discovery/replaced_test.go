package discovery

import (
	"fmt"
	"testing"

	"paxos/internal/node"
)

func TestANodeDoesNotDialMembersWhoseAddressesLaterOnesHave(t *testing.T) {
	old := []node.Member{{ID: 1, Address: "a"}, {ID: 2, Address: "b"}, {ID: 3, Address: "c"}, {ID: 7, Address: "d"}}
	for want, seeds := range map[string][]node.Member{
		"map[1:a 2:b 7:d]":     nil,
		"map[1:a 4:b 7:d]":     {{ID: 4, Address: "b"}},
		"map[1:a 2:b 3:c 7:d]": {{ID: 3, Address: "c"}}, // it is still a member, and may connect from elsewhere
		"map[1:a 2:b 6:d 7:d]": {{ID: 6, Address: "d"}}, // the seeds are older than the list
	} {
		p := Identity{ID: 5, Self: "c", seeds: seeds}
		if got := fmt.Sprint(p.Peers(old)); got != want {
			t.Errorf("with the seeds %v: %s, want %s", seeds, got, want)
		}
	}
}
