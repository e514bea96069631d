package discovery

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/meeting"
	"paxos/internal/core/notes"
	"paxos/internal/node"
	"paxos/internal/sys/system"
	"paxos/internal/transport/shared"
	"paxos/internal/transport/stream"
	"paxos/protocol"
)

// Connections is the part of a node's transport that a Tracker uses.
type Connections interface {
	Peers() []stream.PeerStatus
	LastHeader(protocol.NodeID) http.Header // nil if the node has never connected to this one
}

// Tracker keeps a running node connected to the current members, and answers other nodes' requests for them.
type Tracker struct {
	dir       string
	identity  *Identity
	finder    *finder
	node      *node.Server
	transport Connections
	log       hclog.Logger
	answering chan struct{} // limits the requests that are answered at a time
	turn      turn
	reported  atomic.Pointer[[]node.Member] // see Reported
	greetAt   time.Time                     // see greetUnwilling
	dismissed atomic.Bool                   // see dismiss
	unfit     atomic.Bool                   // see SetUnfit
	echoes    sync.Map                      // the tokens of the calls of reachesItself that have not arrived here
	stopping  sync.Once                     // several members may dial at once; see meet

	missingLogged bool // logMissingData has logged the present wait
}

// NewTracker returns the Tracker of a node that has started.
func NewTracker(o Options, identity *Identity, server *node.Server, transport Connections, log hclog.Logger) *Tracker {
	identity.server = server
	close(identity.running)
	return &Tracker{
		dir:       o.Dir,
		identity:  identity,
		finder:    newFinder(o, identity),
		node:      server,
		transport: transport,
		log:       log,
		answering: make(chan struct{}, maxAnswering),
	}
}

// Run helps a node that was away while the members changed: all members
// in its list may be gone. It runs until ctx ends or the node is removed.
func (t *Tracker) Run(ctx context.Context) {
	var checking sync.WaitGroup
	defer checking.Wait()
	for _, address := range t.finder.others(t.peerAddresses()) {
		checking.Go(func() { t.greetAtStart(ctx, address) })
	}
	checking.Go(func() { t.WatchAddress(ctx) })
	recorded := !t.identity.Moved
	for seeded := len(t.identity.Seeds()) > 0; ; {
		every := t.finder.patience.SeekEvery
		if !recorded { // the other nodes need its announcement
			every = t.finder.patience.JoinEvery
		}
		if system.Sleep(ctx, every) != nil {
			return
		}
		t.switchAddresses()
		switch {
		case t.node.Removed():
			return
		case t.upToDate(ctx):
			t.reported.Store(nil)
			t.missingLogged = false
			t.greetUnwilling(ctx)
			if seeded {
				t.seed(nil)
				seeded = false
			}
			if !recorded {
				recorded = t.recordMove(ctx)
			} else {
				t.SleepWithGroup(ctx)
			}
		default:
			t.logMissingData(ctx)
			if members := t.FindOnce(ctx); len(members) > 0 {
				t.seed(members)
				seeded = true
			}
		}
	}
}

// SleepWithGroup waits while the group of a Host sleeps and all its hosts are connected, at most
// until the next full minute. So the idle groups of a process share one wake-up a minute.
func (t *Tracker) SleepWithGroup(ctx context.Context) {
	group, ok := t.transport.(*shared.Transport)
	if !ok || slices.ContainsFunc(group.Peers(), func(p stream.PeerStatus) bool { return !p.Connected }) {
		return
	}
	if woken := group.Sleeping(); woken != nil {
		select {
		case <-woken:
		case <-time.After(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))):
		case <-ctx.Done():
		}
	}
}

// FindOnce returns the members that the others report if that is newer
// than this node's list. A node that was removed learns it here.
func (t *Tracker) FindOnce(ctx context.Context) []node.Member {
	before, err := t.node.StatusContext(ctx) // a certain answer is at least as new
	if err != nil {
		return nil
	}
	greetAhead := func(ctx context.Context, address, header, value string) (membership, error) {
		m, err := t.greet(ctx, address, header, value)
		if err == nil && !m.continues(&before) {
			err = fmt.Errorf("%s is behind this node", address)
		}
		return m, err
	}
	m, err := t.finder.ask(ctx, greetAhead, t.peerAddresses()...)
	if err != nil || t.dismissed.Load() {
		return nil
	}
	if st := t.node.Status(); !m.Certain && m.Epoch <= st.Epoch {
		t.reported.Store(nil)
		// Nodes of the first release do not report an epoch.
		own := IDs(st.Members)
		return slices.DeleteFunc(m.Members, func(x node.Member) bool { return slices.Contains(own, x.ID) })
	}
	if m.Certain && !slices.Contains(IDs(m.Members), t.identity.ID) {
		t.dismiss()
		return nil
	}
	t.reported.Store(&m.Members)
	return m.Members
}

func (t *Tracker) peerAddresses() (addresses []string) {
	for _, p := range t.transport.Peers() {
		addresses = append(addresses, p.Address)
	}
	return addresses
}

// connected reports whether this node has a connection to a member.
func (t *Tracker) connected(id protocol.NodeID) bool {
	return slices.ContainsFunc(t.transport.Peers(), func(p stream.PeerStatus) bool { return p.ID == id && p.Connected })
}

// Reported returns the members according to other nodes while this node's list is older, and otherwise nil.
func (t *Tracker) Reported() []node.Member {
	if members := t.reported.Load(); members != nil {
		return *members
	}
	return nil
}

func (t *Tracker) seed(members []node.Member) {
	t.identity.setSeeds(members)
	t.node.Seed(IDs(members))
}

// dismiss informs the node of its removal, and ends its connections.
func (t *Tracker) dismiss() {
	if !t.dismissed.Swap(true) {
		t.seed(nil)
		t.node.Dismiss()
	}
}

// cannotAnswer reports an error. The status tells a node that is overloaded from one that has stopped, and may be replaced.
func cannotAnswer(w http.ResponseWriter, err error) {
	status := http.StatusServiceUnavailable
	if errors.Is(err, node.ErrBusy) {
		status = http.StatusTooManyRequests
	}
	http.Error(w, err.Error(), status)
}

// ServeHTTP answers GET /peer?members.
func (t *Tracker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch relation, err := t.hear(r); {
	case err != nil:
		cannotAnswer(w, err)
		return
	case relation == meeting.Other: // it changes nothing here, but needs the answer for its own verdict
	case r.Header.Get(turnHeader) != "":
		t.serveTurn(w)
		return
	default:
		t.onMoveAnnounced(r.Header.Get(MovedHeader))
	}
	select {
	case t.answering <- struct{}{}:
		defer func() { <-t.answering }()
	default:
		cannotAnswer(w, node.ErrBusy)
		return
	}
	if r.Header.Get(helpHeader) != "" {
		t.serveHelp(w, r)
		return
	}
	// Half of the client's timeout, so that an answer that is not certain arrives, too.
	// It must also be written within the listener's timeout.
	timeout, _ := time.ParseDuration(r.Header.Get(timeoutHeader)) // 0 means the default
	ctx, cancel := context.WithTimeout(r.Context(), min(t.finder.bounded(timeout)/2, ListenerTimeout*4/5))
	defer cancel()
	t.echoes.Delete(r.Header.Get(atOnceHeader))
	certain := r.Header.Get(atOnceHeader) == "" && t.node.Barrier(ctx) == nil
	st := t.node.Status()
	card, err := t.identity.takeCard(r.Context())
	if err != nil {
		cannotAnswer(w, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	log := st.Store.Log
	_ = json.NewEncoder(w).Encode(membership{
		Cluster: st.Cluster,
		Certain: certain,
		Epoch:   st.Epoch,
		Members: st.Members,
		First:   st.First,
		Origin:  card,
		Version: st.ClusterVersion,
		Bytes:   st.Store.DatabaseBytes + log.DiskBytes*int64(log.Segments)/int64(max(log.Segments+log.Spares, 1)), // without spare files
		Unfit:   t.unfit.Load(),
		Notes:   notes.Enabled(st.Front),
	})
}

// SetUnfit sets whether this node confirms to its peers that it asks to be replaced.
func (t *Tracker) SetUnfit(unfit bool) { t.unfit.Store(unfit) }

// upToDate reports whether the node follows a leader. On slow links, the proof of that takes several round trips.
func (t *Tracker) upToDate(ctx context.Context) bool {
	stale, limit := t.node.Stale(), t.finder.patience.SeekAfter
	if stale >= limit {
		status, _ := t.node.StatusContext(ctx) // without it, the limit stays
		limit += 4 * min(status.QuorumRoundTrip, limit)
	}
	return stale >= 0 && stale < limit
}
