package node

import (
	"testing"

	"paxos/protocol"
)

func TestAMemberIsFoundInAnotherOnesPlace(t *testing.T) {
	members := []Member{
		{ID: 1, Address: "n1:5000"}, {ID: 2, Address: "127.0.0.1:5002"}, {ID: 4, Address: "[::1]:5002"}, {ID: 5},
	}
	for _, c := range []struct {
		self    protocol.NodeID
		address string
		own     string
		other   protocol.NodeID
		why     string
	}{
		{1, "n1:5000", "", 0, "its own address"},
		{1, "127.0.0.1:5002", "n1:5000", 2, "a copied or swapped store"},
		{1, "localhost:5002", "n1:5000", 4, "the same under another host name"},
		{2, "n1:5000", "127.0.0.1:5002", 1, "swapped the other way"},
		{1, "n1.example.org:5000", "n1:5000", 0, "not a member's address, perhaps its own under another host name"},
		{1, "n1:5001", "n1:5000", 0, "not a member's port"},
		{2, "localhost:5002", "", 0, "its own under another host name, which also matches another member"},
		{2, "[::ffff:127.0.0.1]:5002", "", 0, "its own in another form"},
		{4, "localhost:5002", "", 0, "its own under another host name"},
		{3, "n1:5000", "", 0, "a new member with an old list, at the address of a former member"},
		{5, "n1:5000", "", 0, "its address is not known"},
	} {
		own, other := addressOwner(members, c.self, c.address)
		if own != c.own || other.ID != c.other {
			t.Errorf("member %d at %s (%s): own address %q, owner %d; want %q, %d", c.self, c.address, c.why, own, other.ID, c.own, c.other)
		}
	}
}
