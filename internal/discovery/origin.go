package discovery

import (
	"encoding/json"
	"net/http"
	"slices"

	"paxos/node"
	"paxos/protocol"
)

// An equal cluster id does not show that another node has the same list: a node that starts with Init on
// an empty folder founds a second cluster with that id. So requests and answers name their origin.

// originHeader has the sender's origin, in JSON.
const originHeader = "Paxos-Origin"

// origin tells the foundings of a cluster apart. It is zero for earlier releases, and for nodes that do not run yet.
type origin struct {
	Founding protocol.FoundingID                  `json:"founding"`
	Stores   map[protocol.NodeID]protocol.StoreID `json:"stores"` // the node's bindings
}

// origin returns this node's origin.
func (p *Identity) origin() origin {
	server := p.server.Load()
	if server == nil {
		return origin{}
	}
	o := origin{Founding: server.Founding(), Stores: map[protocol.NodeID]protocol.StoreID{}}
	for _, b := range server.Bindings() {
		o.Stores[b.Acceptor] = b.Store
	}
	return o
}

// Introduce adds this node's origin and address to the header of a request.
func (p *Identity) Introduce(h http.Header) {
	text, _ := json.Marshal(p.origin()) // numbers cannot fail
	h.Set(originHeader, string(text))
	h.Set(addressHeader, p.Self)
}

// originOf returns the origin of a request.
func originOf(r *http.Request) (o origin) {
	if json.Unmarshal([]byte(r.Header.Get(originHeader)), &o) != nil {
		return origin{}
	}
	return o
}

// contradicts reports whether two nodes belong to different foundings. Bindings are the second
// choice: clusters of earlier releases have them, too, but a binding can be wrong (rule 10).
func (o origin) contradicts(other origin) bool {
	if o.Founding != 0 && other.Founding != 0 {
		return o.Founding != other.Founding
	}
	for id := range o.Stores {
		if o.disputes(other, id) {
			return true
		}
	}
	return false
}

// overlaps reports whether two nodes have the founding id or a binding in common.
func (o origin) overlaps(other origin) bool {
	for id, store := range o.Stores {
		if store == other.Stores[id] {
			return true
		}
	}
	return o.Founding != 0 && o.Founding == other.Founding
}

// disputes reports whether two nodes know a member by different stores.
func (o origin) disputes(other origin, id protocol.NodeID) bool {
	return o.Stores[id] != 0 && other.Stores[id] != 0 && o.Stores[id] != other.Stores[id]
}

// continues reports whether an answer can describe the cluster of a node, at the time of its status or later.
// It needs no origin, so it also applies to earlier releases, and to members whose bindings were dropped.
func (m *membership) continues(st *node.Status) bool {
	// The first release reports no epoch. In any other one, epoch 0 has the first members.
	hasEpoch := m.Epoch != 0 || slices.Equal(IDs(m.Members), IDs(m.First))
	if m.Cluster != st.Cluster || hasEpoch && m.Epoch < st.Epoch {
		return false
	}
	own := IDs(st.Members)
	if m.Epoch <= st.Epoch {
		// No change has followed, so none has removed this node. It is not in its own list while it joins.
		return !hasEpoch || !m.Certain || st.Changing || slices.Contains(IDs(m.Members), st.Self.ID)
	}
	// Ids ascend and are never reused, so a removed member cannot return.
	return !slices.ContainsFunc(m.Members, func(x node.Member) bool { return x.ID < slices.Max(own) && !slices.Contains(own, x.ID) })
}
