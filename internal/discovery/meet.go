package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"paxos/acceptor"
	"paxos/internal/core/meeting"
	"paxos/internal/folder/datadir"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/internal/sys/system"
	"paxos/internal/transport/shared"
	"paxos/internal/transport/stream"
	"paxos/storage"
)

// Each authorized request of another node, and each answer, passes through Tracker.meet before any id is judged. A node
// with an old or a wiped store knows other members than its cluster has, so the two sides may refuse each other's ids.

var errOtherCluster = errors.New("the node belongs to another cluster")

// meet judges the card of the node at an address, and acts on the verdict. It returns an error if this node has ended.
func (t *Tracker) meet(ctx context.Context, address string, other meeting.Card) (meeting.Relation, error) {
	own, err := t.identity.takeCard(ctx)
	if err != nil {
		return meeting.Unknown, err
	}
	if meeting.NeedsCurrent(own, other) && t.catchUp(ctx) {
		if own, err = t.identity.takeCard(ctx); err != nil {
			return meeting.Unknown, err
		}
		own.Self.Current = true
	}
	verdict := meeting.Meet(own, other)
	switch verdict.Outcome {
	case meeting.Continues:
	case meeting.Removed:
		t.dismiss()
	default:
		t.stopping.Do(func() { t.node.Fail(t.condemn(verdict.Outcome, address, &own, &other)) })
		return verdict.Relation, node.ErrStopped
	}
	return verdict.Relation, nil
}

// catchUp reports whether this node has applied all that its voters have decided.
func (t *Tracker) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, t.finder.patience.Answer/2) // the other node waits
	defer cancel()
	return t.node.Barrier(ctx) == nil
}

// condemn returns the error that ends this node after a meeting. The node still holds the folder's lock.
func (t *Tracker) condemn(outcome meeting.Outcome, address string, own, other *meeting.Card) error {
	switch outcome {
	case meeting.Displaced:
		t.log.Error("another cluster with the same id has a member at this address", "remote", address)
		store := own.Stores[own.Member] // without the mark, it would acknowledge commands again after each restart
		return errors.Join(datadir.Displaced.Err(t.dir, store), datadir.Displaced.Set(t.dir, store))
	case meeting.Wiped:
		return fmt.Errorf("%w: the cluster exists already, and %s knows this member by another store than the one in %s: "+
			"start it on its own folder, without %s, or %s", acceptor.ErrStoreMismatch, address, t.dir, datadir.Init, datadir.Rebuild)
	case meeting.Beside:
		// Otherwise it would found its cluster after a restart, if that peer is down by then.
		return errors.Join(errBeside(t.dir, address), datadir.Displaced.Set(t.dir, own.Stores[own.Member]))
	case meeting.Miscopied:
		return fmt.Errorf("%w: its list was copied from founding %s, but %s has added it to founding %s: %s", storage.ErrForeign, own.Founding, address, other.Founding, joinRemedy)
	}
	return fmt.Errorf("%w: server %s knows a later state of the store in %s; "+
		"put the current folder back, or "+datadir.Remedy, storage.ErrOutdated, address, t.dir)
}

const joinRemedy = "empty the folder, and start with --join (Options.Join)"

func errBeside(dir, address string) error {
	return fmt.Errorf("%w: %s has no list yet, and %s has that of another cluster: correct the cluster file (Options.Peers), and empty the folder; "+
		"to become a member there, add this node (AddMember; paxos member add), %s", storage.ErrForeign, dir, address, joinRemedy)
}

// hear is meet for a request.
func (t *Tracker) hear(r *http.Request) (meeting.Relation, error) {
	address := r.Header.Get(addressHeader)
	other := cardOf(r)
	relation, err := t.meet(r.Context(), cmp.Or(address, r.RemoteAddr), other)
	// A node that was stopped right after it joined knows no other store yet.
	related := relation == meeting.Same || relation == meeting.Unknown && t.finder.awaitsCall
	if related && t.identity.memberAt(address) == 0 { // a member that this node does not know, because its list is old
		t.finder.caller.record(r)
	}
	return relation, err
}

// Admit returns an error if a node must not connect to this one. A connection between
// two clusters would last after the name that has misled its owner is right again.
func (t *Tracker) Admit(r *http.Request) error {
	relation, err := t.hear(r)
	if relation == meeting.Other && r.Header.Get(ClusterHeader) == t.identity.Cluster.String() { // the transport explains another id
		return fmt.Errorf("%w with the same id", errOtherCluster)
	}
	return err
}

// greet asks the node at an address for the members, like finder.askOne, and meets it. The answer of another cluster is an error.
func (t *Tracker) greet(ctx context.Context, address, header, value string) (m membership, err error) {
	if _, err := t.identity.takeCard(ctx); err != nil {
		return m, err
	}
	if m, err = t.finder.askOne(ctx, address, header, value); err != nil {
		return m, err
	}
	if len(m.Members) == 0 && len(m.First) == 0 {
		return m, fmt.Errorf("%s %w", address, errBusy)
	}
	other := m.card(t.identity.Self)
	other.Contact.Listed = slices.Contains(t.finder.known, address)
	relation, err := t.meet(ctx, address, other)
	if relation == meeting.Other {
		if id := t.identity.memberAt(address); id != 0 && other.HasList() {
			t.node.Dispute(id) // the node reports it if it has no leader
		}
		return m, fmt.Errorf("%s: %w", address, errOtherCluster)
	}
	return m, err
}

// greetAtOnce is greet without the wait for a majority, which a survivor lacks.
func (t *Tracker) greetAtOnce(ctx context.Context, address string) (membership, error) {
	ctx, cancel := context.WithTimeout(ctx, t.finder.patience.Answer)
	defer cancel()
	return t.greet(ctx, address, atOnceHeader, "1")
}

// greetAtLeastEvery is the longest pause between two requests to a listed peer that is not a member.
const greetAtLeastEvery = time.Minute

// greetAtStart meets a peer, normally before the first election. A first election of a cluster waits for the absent
// voters, so a survivor has that long to open its store. Later, the connections bring members together, but no other peers.
func (t *Tracker) greetAtStart(ctx context.Context, address string) {
	began := time.Now()
	for {
		_, err := t.greetAtOnce(ctx, address)
		own := t.identity.card.Load()
		pause := min(max(time.Since(began), t.finder.patience.JoinEvery), greetAtLeastEvery)
		switch {
		case err == nil, own == nil:
			return
		case !own.HasList() && time.Since(began) < t.finder.patience.SeekAfter:
			pause = t.finder.patience.JoinEvery
		case t.identity.memberAt(address) != 0, !slices.Contains(t.finder.known, address):
			return
		}
		if system.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// greetUnwilling meets the members that run, but refuse this node, and may not dial it.
// The connection to a Host is for all groups, so there such a member is only silent.
func (t *Tracker) greetUnwilling(ctx context.Context) {
	var links []meter.Link
	if _, hosted := t.transport.(*shared.Transport); hosted {
		st, _ := t.node.StatusContext(ctx) // without it, the node is ending
		links = st.Links
	}
	unwilling := slices.DeleteFunc(t.transport.Peers(), func(p stream.PeerStatus) bool {
		refuses := strings.Contains(p.LastError, http.StatusText(http.StatusForbidden))
		silent := p.Connected && MeasuredLink(links, p.ID).Bad
		return !refuses && !silent
	})
	if len(unwilling) == 0 {
		t.greetAt = time.Time{}
	} else if time.Now().After(t.greetAt) {
		t.greetAt = time.Now().Add(greetUnwillingEvery)
		for _, p := range unwilling {
			_, _ = t.greetAtOnce(ctx, p.Address) // a later round repeats it
		}
	}
}

// greetUnwillingEvery is long, because all groups of a Host may wait for one overloaded link.
const greetUnwillingEvery = 10 * time.Second
