package discovery

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"paxos/acceptor"
	"paxos/node"
)

// Wiped voters learn of the existing cluster in their election, from a survivor's bindings (rule 10). But a
// wiped store knows only the first members. Once these have changed, it may have no connection to any
// survivor, because each side refuses the other's id. A request for the members needs no id.

// atOnceHeader asks for the members without the wait for a majority, which a survivor lacks.
const atOnceHeader = "Paxos-At-Once"

// checkUnused keeps a first member whose store has never taken part from founding a cluster that exists
// already. Its first election waits for the absent voters, so the answers have that long to arrive.
func (t *Tracker) checkUnused(ctx context.Context) {
	self := t.identity.ID
	own := t.identity.origin()
	if own.Founding != 0 || len(own.Stores) > 1 {
		return
	}
	if st, err := t.node.StatusContext(ctx); err != nil || st.Epoch != 0 || !st.Self.Voter {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, t.finder.patience.Answer)
	defer cancel()
	var requests sync.WaitGroup
	for _, address := range t.finder.others(nil) {
		requests.Go(func() {
			m, err := t.finder.askOne(ctx, address, atOnceHeader, "1")
			takesPlace := func(x node.Member) bool {
				store := m.Origin.Stores[x.ID]
				return (x.ID == self || x.Address == t.identity.Self) && store != 0 && store != own.Stores[self]
			}
			switch {
			case err != nil, m.Cluster != t.identity.Cluster, m.Epoch == 0:
			case slices.ContainsFunc(m.Members, takesPlace):
				t.node.Fail(fmt.Errorf("%w: the cluster exists already, and %s knows this member by another store than the one in %s: "+
					"start it on its own folder, without --init (Options.Init), or rebuild the store (docs/recovery.md)", acceptor.ErrStoreMismatch, address, t.dir))
			case slices.Contains(IDs(m.First), self) && !slices.Contains(IDs(m.Members), self):
				t.node.Dismiss() // ids are never reused, so even an outdated answer proves the removal
			}
		})
	}
	requests.Wait()
}

// accepts reports whether the answer from an address fits a running node with that
// status. If it comes from another founding, the node can report why it has no leader.
func (p *Identity) accepts(address string, m *membership, st *node.Status) bool {
	if !p.origin().contradicts(m.Origin) {
		return m.continues(st)
	}
	if id := p.memberAt(address); id != 0 && m.Cluster == p.Cluster {
		p.server.Load().Dispute(id)
	}
	return false
}
