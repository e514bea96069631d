package discovery

import (
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"

	"paxos/internal/config"
	"paxos/protocol"
)

// The members keep dialling each other, and each request has the sender's address. So a node can find
// its cluster without knowing any running member: it asks the caller for the members, like one of its Peers.

// addressHeader has the sender's Options.Self. Earlier releases do not send it.
const addressHeader = "Paxos-Address"

// Caller is the last unknown node that has dialled this one. The zero value is ready for use.
type Caller struct{ address atomic.Pointer[string] }

func (c *Caller) record(r *http.Request) {
	if s, err := config.ParseServer(r.Header.Get(addressHeader), config.DefaultPort); err == nil && c != nil {
		c.address.Store(new(s.Address()))
	}
}

// get returns the address, or "".
func (c *Caller) get() string {
	if c == nil || c.address.Load() == nil {
		return ""
	}
	return *c.address.Load()
}

// awaitsCall reports whether the node relies on callers. One that has Peers joins only their cluster.
func (o Options) awaitsCall() bool {
	return o.Patient && !slices.ContainsFunc(o.Peers, func(peer string) bool { return !config.SameAddress(peer, o.Self) })
}

// HearBeforeJoin handles an authorized request to a node that waits to be added.
func (o Options) HearBeforeJoin(r *http.Request) {
	cluster, err := strconv.ParseUint(r.Header.Get(ClusterHeader), 16, 64)
	if err == nil && o.awaitsCall() && (o.Cluster == "" || config.HasName(protocol.ClusterID(cluster), o.Cluster)) {
		o.Caller.record(r)
	}
}

// hearCaller records a member that this running node does not know, because its list is old.
func (t *Tracker) hearCaller(r *http.Request, own, theirs origin) {
	// A node that was stopped right after it joined knows no other store yet.
	related := !own.contradicts(theirs) && (own.overlaps(theirs) || t.finder.awaitsCall)
	if related && r.Header.Get(ClusterHeader) == t.identity.Cluster.String() && t.identity.memberAt(r.Header.Get(addressHeader)) == 0 {
		t.finder.caller.record(r)
	}
}
