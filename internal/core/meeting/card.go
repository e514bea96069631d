package meeting

import (
	"slices"

	"paxos/protocol"
)

// Card is what a process or a store knows of its cluster. A zero field is unknown.
type Card struct {
	Cluster  protocol.ClusterID                   `json:"cluster,omitempty"`
	Founding protocol.FoundingID                  `json:"founding"`
	Stores   map[protocol.NodeID]protocol.StoreID `json:"stores"` // its bindings, with its own store
	Member   protocol.NodeID                      `json:"member,omitempty"`
	Used     bool                                 `json:"used,omitempty"` // it has a vote or a decision
	New      bool                                 `json:"new,omitempty"`  // it has never had a store, and has only reserved the one in Stores
	First    []protocol.NodeID                    `json:"first,omitempty"`
	Epoch    uint64                               `json:"epoch,omitempty"`
	Members  []protocol.NodeID                    `json:"members,omitempty"`
	Next     protocol.NodeID                      `json:"next,omitempty"` // all lower ids have been used
	From     protocol.Instance                    `json:"from,omitempty"` // the first instance of its latest voters
	Seen     []protocol.Sighting                  `json:"seen,omitempty"`

	Self    Self    `json:"-"` // only in the own card
	Contact Contact `json:"-"` // only in the other card
}

// Self is what only a running process knows of itself.
type Self struct {
	Voter    bool // according to its own list
	Alone    bool // its list has no other voter
	Copied   bool // a repair has given it a list, which no peer has confirmed yet
	Current  bool // it has made a linearizable read since the other card arrived
	Applied  protocol.Instance
	Progress *protocol.ProgressReport // taken after the other card arrived; nil: not compared
}

// Contact is how a card has reached the process that judges it.
type Contact struct {
	Expects protocol.NodeID // the member that the card's owner has at that process's address; 0: none
	Certain bool            // it is an answer that a majority has confirmed
	Listed  bool            // it is the answer from an address in that process's cluster file
}

// StoresOf returns bindings in the form of Card.Stores.
func StoresOf(bindings []protocol.StoreBinding) map[protocol.NodeID]protocol.StoreID {
	stores := make(map[protocol.NodeID]protocol.StoreID, len(bindings))
	for _, b := range bindings {
		stores[b.Acceptor] = b.Store
	}
	return stores
}

// HasList reports whether the owner is known to have taken part in a cluster.
func (c *Card) HasList() bool { return c.Used || c.Founding != 0 || c.Epoch > 0 }

func (c *Card) store() protocol.StoreID { return c.Stores[c.Member] }

// disputes reports whether two cards have different stores for a member.
func (c *Card) disputes(other *Card, id protocol.NodeID) bool {
	return c.Stores[id] != 0 && other.Stores[id] != 0 && c.Stores[id] != other.Stores[id]
}

// hasRemoved reports whether a member is gone. Ids are never reused, so even an outdated card proves that.
func (c *Card) hasRemoved(id protocol.NodeID) bool {
	return id != 0 && (id < c.Next || slices.Contains(c.First, id)) && !slices.Contains(c.Members, id)
}
