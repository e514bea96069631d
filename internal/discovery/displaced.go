package discovery

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"paxos/acceptor"
	"paxos/node"
	"paxos/protocol"
	"paxos/transport/shared"
	"paxos/vfs"
)

// A node that founds a cluster alone is its own majority, and accepts no connections. If it has lost its
// store and was started with Init again, no leader's heartbeat can therefore stop it. It stops when a
// node of another founding addresses it as a voter whose store it knows. No other node stops: a forgotten
// node of an earlier founding, or an AddMember with a wrong address, must not stop a working cluster.

const (
	// receiverHeader has the member that the sender expects at the address, as in package stream.
	receiverHeader = "Paxos-Receiver"
	// displacedName is the name of the file that marks the store of such a node. Otherwise it would acknowledge
	// commands again after each restart. The file has the store's id, so it has no effect on a later store.
	displacedName = "displaced"
)

// Hear stops this node if a request shows that it stands in the place of another founding's member, and returns the reason.
func (t *Tracker) Hear(r *http.Request) error {
	self := t.identity.ID
	own := t.identity.origin()
	theirs := originOf(r)
	t.hearCaller(r, own, theirs)
	var receiver protocol.NodeID
	if _, err := fmt.Sscan(r.Header.Get(receiverHeader), &receiver); err != nil || theirs.Stores[receiver] == 0 {
		return nil
	}
	// Without founding ids, only a dispute about this very node counts: an outdated member
	// of its own cluster may expect a former member at the address.
	shown := own.Founding.Differs(theirs.Founding) || receiver == self && own.disputes(theirs, self)
	if r.Header.Get(ClusterHeader) != t.identity.Cluster.String() || !shown || !own.contradicts(theirs) {
		return nil
	}
	t.displacing.Lock()
	defer t.displacing.Unlock()
	st, err := t.node.StatusContext(r.Context())
	foundedAlone := len(st.First) == 1 && st.First[0].ID == self
	otherVoters := slices.ContainsFunc(st.Members, func(m node.Member) bool { return m.Voter && m.ID != self })
	if err != nil || !foundedAlone || otherVoters {
		return nil
	}
	t.log.Error("another cluster with the same id has a member at this address", "remote", r.RemoteAddr)
	// The mark comes first, while the node holds the folder's lock.
	err = vfs.Replace(vfs.OS{}, filepath.Join(t.dir, displacedName), []byte(own.Stores[self].String()))
	t.node.Fail(errors.Join(errDisplaced(t.dir), err))
	return errForeign
}

var errForeign = errors.New("the node belongs to another cluster with the same id")

// refuseDisplaced returns an error if Hear has marked a store.
func refuseDisplaced(dir string, store protocol.StoreID) error {
	marked, err := os.ReadFile(filepath.Join(dir, displacedName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err == nil && string(marked) == store.String():
		return errDisplaced(dir)
	}
	return err
}

func errDisplaced(dir string) error {
	return fmt.Errorf("%w: the store in %s has founded a cluster of its own, but another cluster with the same id has a member at its address: "+
		"put the original folder back, or remove that member, add it again, and start with an empty folder and --join (Options.Join); "+
		"if the other cluster is obsolete, stop its nodes and delete %s", acceptor.ErrStoreMismatch, dir, filepath.Join(dir, displacedName))
}

// addressRefusers sends a request to the members whose Host refuses this one's connection. That
// connection is for all groups, so its own request has no origin.
func (t *Tracker) addressRefusers(ctx context.Context) {
	group, ok := t.transport.(*shared.Transport)
	if !ok {
		return
	}
	for _, p := range group.Peers() {
		if strings.Contains(p.LastError, "unknown_peer") { // the code of the refusal; see package stream
			ctx, cancel := context.WithTimeout(ctx, t.finder.patience.Answer)
			_, _ = t.finder.askOne(ctx, p.Address, atOnceHeader, "1") // the next round repeats it
			cancel()
		}
	}
}

// memberAt returns the newest member that this node knows at an address, or 0.
func (p *Identity) memberAt(address string) (id protocol.NodeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for member, at := range p.known {
		if at == address {
			id = max(id, member)
		}
	}
	return id
}
