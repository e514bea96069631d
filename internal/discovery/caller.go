package discovery

import (
	"net/http"
	"slices"
	"sync/atomic"

	"paxos/internal/sys/config"
)

// The members keep dialling each other, and each request has the sender's address. So a node can find
// its cluster without knowing any running member: it asks the caller for the members, like one of its Peers.

// addressHeader has the sender's Options.Self.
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
	if cluster := cardOf(r).Cluster; cluster != 0 && o.awaitsCall() && o.mayJoin(cluster) {
		o.Caller.record(r)
	}
}
