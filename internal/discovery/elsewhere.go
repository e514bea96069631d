package discovery

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"paxos/internal/node"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
	"paxos/internal/transport/stream"
	"paxos/storage"
)

// A node hears the others only over connections that they dial, at the address in the list. If it is started
// at another one, without a recorded move, it works only if both lead to it, as two names of a host do.
// Otherwise it is refused. It does not move by itself, because its folder may be a copy (rule 10).

// otherAddress returns the address that the other members dial, if there are any and it is not this node's.
func (t *Tracker) otherAddress(members []node.Member) (address string, found bool) {
	i := slices.Index(IDs(members), t.identity.ID)
	if i < 0 || len(members) == 1 || t.identity.Moved {
		return "", false
	}
	address = members[i].Address
	return address, address != "" && address != t.identity.Self
}

// CheckAddress returns an error if nothing listens at the address that the others dial. This
// node must be listening at its own address, and the nodes must dial each other directly.
func (t *Tracker) CheckAddress(ctx context.Context) error {
	known, found := t.otherAddress(t.node.Status().Members)
	if !found {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, t.finder.patience.Answer)
	defer cancel()
	switch conn, err := platform.Of(t.dir).Dial(ctx, t.identity.Self, known); {
	case err == nil:
		_ = conn.Close()
	case errors.Is(err, syscall.ECONNREFUSED):
		return t.errElsewhere(known)
	}
	return nil // WatchAddress decides
}

// WatchAddress ends a node at another address if no member arrives for a while after one was seen to dial it.
func (t *Tracker) WatchAddress(ctx context.Context) {
	st, _ := t.node.StatusContext(ctx) // without it, the node is ending
	known, found := t.otherAddress(st.Members)
	if !found {
		return
	}
	arrived := func(p stream.PeerStatus) bool { return t.transport.LastHeader(p.ID) != nil }
	var since time.Time // it stays if that member ends, because it may be at another address, too
	for !slices.ContainsFunc(t.transport.Peers(), arrived) {
		if since.IsZero() && t.isServed(ctx) && t.isDialledAt(ctx, known) {
			since = time.Now()
		}
		if !since.IsZero() && time.Since(since) >= t.finder.patience.Moved {
			// That member may have stopped, or be cut off in one direction.
			if reached, _ := t.reachesItself(ctx, known); !reached && ctx.Err() == nil {
				t.node.Fail(t.errElsewhere(known))
			}
			return
		}
		if system.Sleep(ctx, t.finder.patience.SeekEvery) != nil {
			return
		}
	}
}

// isServed reports whether this node takes connections. A program that mounts it begins that only after the start.
func (t *Tracker) isServed(ctx context.Context) bool {
	reached, err := t.reachesItself(ctx, t.identity.Self)
	return reached || errors.As(err, new(*tls.CertificateVerificationError)) // it may have only the known name
}

// reachesItself reports whether a request to an address arrives at this very node. The answer could be that of a copy.
func (t *Tracker) reachesItself(ctx context.Context, address string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, t.finder.patience.Answer)
	defer cancel()
	token := rand.Text()
	t.echoes.Store(token, nil)
	_, err := t.finder.askOne(ctx, address, atOnceHeader, token)
	_, missing := t.echoes.LoadAndDelete(token)
	return !missing, err
}

// isDialledAt reports whether another node runs, and has this member at an address.
func (t *Tracker) isDialledAt(ctx context.Context, known string) bool {
	return slices.ContainsFunc(t.finder.others(t.peerAddresses()), func(peer string) bool {
		if peer == known { // this node may answer there
			return false
		}
		m, err := t.greetAtOnce(ctx, peer)
		address, _ := t.otherAddress(m.Members)
		return err == nil && address == known
	})
}

func (t *Tracker) errElsewhere(known string) error {
	return fmt.Errorf("%w: the store in %s belongs to member %s at %s, and the other members do not reach it at %s: start it at %s, or record the new address with 'paxos member move'",
		storage.ErrForeign, t.dir, t.identity.ID, known, t.identity.Self, known)
}
