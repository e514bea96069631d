package discovery

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/core/meeting"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/system"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// List servers with --init-all found a cluster in three steps. Each is durable before a peer hears of it.
//
//  1. A server that has never had a store reserves the id of one, and answers that it is new.
//  2. When all others have answered so, the first server of the cluster file makes its store, with a binding for each of these ids.
//     A server that a member of an existing cluster dials is not new.
//  3. Any other server makes its store when a running peer has bound its id, and takes over that peer's bindings.
//
// Invariants:
//
//   - Only the stores that have agreed to a founding vote in it under the first ids (rule 10). A server that
//     loses its folder reserves another id, which no peer has bound, so it can only become a new member.
//   - All founders have the same bindings, because one server chooses them.
//   - A server that waits has no store, so no start with other flags, or of an earlier release, can make it vote.

// Founder is a list server without a store, which waits for its peers.
type Founder struct {
	options Options
	finder  *finder
	own     membership // its answer
	waits   atomic.Pointer[string]
	called  atomic.Pointer[call]
}

// call is a request of a node that has bound a store at this address. The cluster file need not list that node.
type call struct {
	from string
	at   time.Time
}

const (
	// listenFirst precedes a founding. The members of an existing cluster dial an absent one every second.
	listenFirst = 1500 * time.Millisecond
	// callLasts is how long a call prevents a founding.
	callLasts = 10 * time.Second
)

// NewFounder returns the Founder for o.Dir, or nil if that has a store, or has had one.
func NewFounder(o Options, first config.Servers) (*Founder, error) {
	if _, err := storage.ReadIdentity(o.Dir); !errors.Is(err, storage.ErrNotFormatted) || datadir.HadStore(o.Dir) || !datadir.Judge(vfs.OS{}, o.Dir, 0).Fit() {
		return nil, nil // the start reports what is wrong
	}
	p := newIdentity(o, first)
	f := &Founder{options: o, finder: newFinder(o, p), own: membership{Cluster: p.Cluster, First: p.First, Origin: p.founderCard()}}
	if p.ID != 0 { // otherwise it can only be added
		store, err := storage.Reserve(f.storeOptions())
		if errors.Is(err, storage.ErrCorrupt) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		f.own.Origin.Stores = map[protocol.NodeID]protocol.StoreID{p.ID: store}
	}
	f.own.Origin.New = true
	p.card.Store(&f.own.Origin)
	return f, nil
}

// founderCard returns the card of a node that is about to create its store.
func (p *Identity) founderCard() meeting.Card {
	return meeting.Card{Cluster: p.Cluster, Member: p.ID, First: IDs(p.First), Self: meeting.Self{Voter: true}}
}

func (f *Founder) storeOptions() storage.Options {
	return storage.Options{Dir: f.options.Dir, Want: storage.Identity{Cluster: f.own.Cluster, Role: protocol.RoleServer, ID: f.own.Origin.Member}}
}

// Answer hears an authorized request, and reports whether it has answered. It answers only other Founders: to all others, no node runs here.
func (f *Founder) Answer(w http.ResponseWriter, r *http.Request) bool {
	if r.URL.Path != Path || httpx.FromBrowser(r) {
		return false
	}
	card := cardOf(r)
	if from, err := config.ParseServer(r.Header.Get(addressHeader), config.DefaultPort); err == nil && card.HasList() && card.Stores[card.Contact.Expects] != 0 {
		f.called.Store(&call{from: from.Address(), at: time.Now()})
	}
	if card.New {
		answer := f.own
		answer.Origin.New = f.caller() == "" && !f.isRestoring()
		_ = json.NewEncoder(w).Encode(answer) // the sender repeats the request
	}
	return card.New
}

// caller returns the address of a recent call, or "".
func (f *Founder) caller() string {
	if c := f.called.Load(); c != nil && time.Since(c.at) < callLasts {
		return c.from
	}
	return ""
}

// Waits returns what the server waits for, with the remedy, or "" until it has asked its peers.
func (f *Founder) Waits() string { return *cmp.Or(f.waits.Load(), new("")) }

// Await returns when the folder has its store. Or it returns the address of a peer
// that reaches a majority, and has a member at this address, as which the server must join.
func (f *Founder) Await(ctx context.Context) (join string, err error) {
	began := time.Now()
	// Servers that are started together have nothing to report.
	for remindAt := began.Add(f.finder.patience.SeekAfter); ; {
		listened := time.Since(began) >= listenFirst
		answers := f.askAll(ctx)
		stores := f.adopted(answers)
		if stores == nil && listened {
			stores = f.agreed(answers)
		}
		switch {
		case f.isRestored():
			return "", nil
		case f.isRestoring():
		case stores != nil:
			return "", f.create(stores)
		default:
			if join = f.findCluster(ctx, answers); join != "" {
				return join, nil
			}
		}
		f.waits.Store(new(f.describe(answers)))
		if time.Now().After(remindAt) && ctx.Err() == nil {
			remindAt = time.Now().Add(waitReportEvery)
			f.options.Log.Warn("this server has no store, and waits for its peers", "dir", f.options.Dir, "reason", f.Waits())
		}
		if err := system.Sleep(ctx, f.finder.patience.JoinEvery); err != nil {
			return "", err
		}
	}
}

// isRestoring reports whether a command has begun to put a store into the folder.
func (f *Founder) isRestoring() bool {
	return slices.ContainsFunc([]string{datadir.Repair, datadir.Identity}, func(name string) bool {
		found, err := diskread.Exists(filepath.Join(f.options.Dir, name))
		return found || err != nil
	})
}

// isRestored reports whether a command has put a store into the folder, and has released it.
func (f *Founder) isRestored() bool {
	if _, err := storage.ReadIdentity(f.options.Dir); err != nil {
		return false
	}
	lock, err := vfs.OS{}.Lock(filepath.Join(f.options.Dir, datadir.Lock))
	return err == nil && lock.Close() == nil
}

// peerAnswer is the answer of a listed peer or a caller, or the reason why there is none.
type peerAnswer struct {
	membership
	peer node.Member
	err  error
}

func (f *Founder) askAll(ctx context.Context) (answers []peerAnswer) {
	ctx, cancel := context.WithTimeout(ctx, 2*f.finder.patience.Answer)
	defer cancel()
	for _, peer := range f.own.First {
		if peer.ID != f.own.Origin.Member {
			answers = append(answers, peerAnswer{peer: peer})
		}
	}
	if caller := f.caller(); caller != "" && !slices.Contains(f.options.Peers, caller) {
		answers = append(answers, peerAnswer{peer: node.Member{Address: caller}})
	}
	var requests sync.WaitGroup
	for i := range answers {
		a := &answers[i]
		requests.Go(func() { a.membership, a.err = f.finder.askOne(ctx, a.peer.Address, atOnceHeader, "1") })
	}
	requests.Wait()
	return answers
}

// isNew reports whether a peer is ready to found the same cluster as this server.
func (f *Founder) isNew(a *peerAnswer) bool {
	return a.err == nil && a.Origin.New && a.Cluster == f.own.Cluster && slices.Equal(a.First, f.own.First) && a.Origin.Stores[a.peer.ID] != 0
}

// adopted returns the stores of the founders if step 3 is due, and otherwise nil.
func (f *Founder) adopted(answers []peerAnswer) map[protocol.NodeID]protocol.StoreID {
	for _, a := range answers {
		// The cluster file may have changed since this server has agreed.
		if a.err == nil && !a.Origin.New && slices.Equal(a.First, f.own.First) && meeting.Meet(f.own.Origin, a.card(f.options.Self)).Relation == meeting.Same {
			return a.Origin.Stores
		}
	}
	return nil
}

// agreed is the same for step 2.
func (f *Founder) agreed(answers []peerAnswer) map[protocol.NodeID]protocol.StoreID {
	own := f.own.Origin
	if own.Member != f.own.First[0].ID {
		return nil
	}
	stores := maps.Clone(own.Stores)
	for _, a := range answers {
		if !f.isNew(&a) {
			return nil
		}
		stores[a.peer.ID] = a.Origin.Stores[a.peer.ID]
	}
	return stores
}

func (f *Founder) create(stores map[protocol.NodeID]protocol.StoreID) error {
	o := f.storeOptions()
	var voters []protocol.Member
	for _, m := range f.own.First {
		voters = append(voters, protocol.Member{ID: m.ID, Address: m.Address})
		if store := stores[m.ID]; store != 0 { // it may have been removed since
			o.Bindings = append(o.Bindings, protocol.StoreBinding{Acceptor: m.ID, Store: store})
		}
	}
	o.Head = list.New(list.Options{Members: list.FirstMembers(voters)}).AppendHead(nil)
	o.Init = true
	store, _, err := storage.Open(o)
	if err != nil {
		return err
	}
	f.options.Log.Info("all listed servers were new; made this server's store", "dir", o.Dir)
	return store.Close(nil)
}

// findCluster returns the address of a peer through which this server can join, or "". The answers may only lead to it.
func (f *Founder) findCluster(ctx context.Context, answers []peerAnswer) string {
	o := f.options
	o.Peers = nil
	for _, a := range answers {
		if a.err == nil && len(a.Members) > 0 {
			o.Peers = append(o.Peers, a.peer.Address)
		}
	}
	sources, _ := NewRescue(o, f.own.Cluster).survey(ctx, false)
	for _, s := range sources {
		if s.Certain && f.hasMember(&s.membership) {
			return s.Address
		}
	}
	return ""
}

func (f *Founder) hasMember(m *membership) bool {
	return m.member(f.options.Self).ID != 0 && f.options.mayJoin(m.Cluster)
}

// describe returns why the server must wait.
func (f *Founder) describe(answers []peerAnswer) string {
	if f.isRestoring() {
		return "a restore or repair has not finished: if it was interrupted, run it again, or empty the folder"
	}
	var reasons []string
	for _, a := range answers {
		var reason string
		switch card := a.card(f.options.Self); {
		case f.isNew(&a):
			continue
		case errors.Is(a.err, httpx.ErrPeerToken):
			reason = "refuses this server for a " + httpx.ErrPeerToken.Error()
		case a.err != nil:
			reason = fmt.Sprintf("does not answer (%v): start it, or correct the cluster file", a.err)
		case card.New, !f.options.mayJoin(a.Cluster), !card.HasList() && !slices.Equal(a.First, f.own.First):
			reason = "has another cluster file or --cluster-name, or is another server than its line states: give all servers the same"
		case len(a.Members) == 0:
			reason = "has no store either, and founds nothing: its log has the reason"
		case !f.hasMember(&a.membership):
			reason = "has a cluster without this server: add it with 'paxos member add', or correct the cluster file"
		case card.HasList():
			reason = "has a list, but no majority: start the other voters, on their original folders; " + datadir.WithoutMajority
		default:
			reason = "has an unused store of another founding: put this server's original folder back; if the cluster has never run, stop all servers, and empty their folders"
		}
		reasons = append(reasons, a.peer.Address+" "+reason)
	}
	return cmp.Or(strings.Join(reasons, "; "), f.own.First[0].Address+" has not founded the cluster yet: its log has the reason")
}
