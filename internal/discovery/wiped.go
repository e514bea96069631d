package discovery

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"paxos/acceptor"
	"paxos/internal/config"
	"paxos/node"
	"paxos/storage"
)

// Wiped voters learn of the existing cluster in their election, from a survivor's bindings (rule 10). But a
// wiped store knows only the first members. Once these have changed, it may have no connection to any
// survivor, because each side refuses the other's id. A request for the members needs no id.

// atOnceHeader asks for the members without the wait for a majority, which a survivor lacks.
const atOnceHeader = "Paxos-At-Once"

// checkUnused compares a store without a decision or a founding id with what the peers of the options know.
// A first election waits for the absent voters, so the answers have that long to arrive.
func (t *Tracker) checkUnused(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, t.finder.patience.SeekAfter)
	defer cancel()
	st, err := t.node.StatusContext(ctx)
	if err != nil || st.Applied != 0 { // bindings do not count: wiped stores bind each other before they found anything
		return
	}
	var requests sync.WaitGroup
	for _, address := range t.finder.others(nil) {
		requests.Go(func() {
			for t.node.Founding() == 0 { // a survivor that starts at the same time has a store to open first
				m, err := t.finder.askOne(ctx, address, atOnceHeader, "1")
				if err == nil && len(m.First) > 0 { // a node that is busy or stopping has an empty status
					t.compareUnused(address, &m, &st)
					return
				}
				select {
				case <-time.After(t.finder.patience.JoinEvery):
				case <-ctx.Done():
					return
				}
			}
		})
	}
	requests.Wait()
}

// compareUnused stops or dismisses this node if the answer from an address shows that its store does not belong to the cluster.
func (t *Tracker) compareUnused(address string, m *membership, st *node.Status) {
	self := t.identity.ID
	own := t.identity.origin().Stores[self]
	takesPlace := func(x node.Member) bool {
		store := m.Origin.Stores[x.ID]
		return (x.ID == self || x.Address == t.identity.Self) && store != 0 && store != own
	}
	switch {
	case m.Cluster != t.identity.Cluster && t.name != "" && t.identity.Cluster == config.NamedCluster(t.name) && config.HasName(m.Cluster, t.name):
		t.node.Fail(fmt.Errorf("%w: the store in %s would found a cluster, but %s has restored one with its name: "+
			"empty the folder, and start with --join (Options.Join)", storage.ErrForeign, t.dir, address))
	case m.Cluster != t.identity.Cluster:
	case m.Epoch == 0 && slices.Equal(IDs(m.Members), IDs(m.First)): // the first release reports no epoch
		// That node may be the wiped one. The election decides.
	case t.identity.IsNew && !st.Self.Voter: // it has just joined, with a majority's answer
	case !slices.Equal(IDs(m.First), IDs(st.First)):
		// A founder takes the first members from its options, and a rebuild from a source that may be another cluster's.
		t.node.Fail(fmt.Errorf("%w: the store in %s was made for a cluster with other first members than %s has: "+
			"empty the folder, and start with --join (Options.Join)", storage.ErrForeign, t.dir, address))
	case !st.Self.Voter: // it founds nothing
	case slices.ContainsFunc(m.Members, takesPlace):
		t.node.Fail(fmt.Errorf("%w: the cluster exists already, and %s knows this member by another store than the one in %s: "+
			"start it on its own folder, without --init (Options.Init), or rebuild the store (docs/reference/recovery.md)", acceptor.ErrStoreMismatch, address, t.dir))
	case slices.Contains(IDs(m.First), self) && !slices.Contains(IDs(m.Members), self):
		t.node.Dismiss() // ids are never reused, so even an outdated answer proves the removal
	}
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
	if err := p.checkCopied(address, m, st); err != nil {
		p.server.Load().Fail(err)
	}
	return false
}

// checkCopied returns an error if the cluster at an address has added this node, but a repair has given the node the
// list of another founding. That list may name no member of the cluster, so no connection need ever show the mistake.
func (p *Identity) checkCopied(address string, m *membership, st *node.Status) error {
	own := p.origin()
	delete(own.Stores, p.ID)
	unused := len(own.Stores) == 0 && !st.Self.Voter // another cluster must not stop a working member
	added := slices.ContainsFunc(m.Members, func(x node.Member) bool { return x.ID == p.ID && x.Address == p.Self })
	if !unused || !added || !own.Founding.Differs(m.Origin.Founding) {
		return nil
	}
	return fmt.Errorf("%w: its list was copied from founding %s, but %s has added it to founding %s: empty the folder, and start with --join (Options.Join)",
		storage.ErrForeign, own.Founding, address, m.Origin.Founding)
}
