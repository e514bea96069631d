package discovery

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"paxos/internal/base/stats"
	"paxos/internal/core/control"
	"paxos/internal/core/meeting"
	"paxos/internal/node"
	"paxos/internal/sys/config"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/system"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// refusal is an error that waiting does not end.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// Refuse returns an error that waiting does not end.
func Refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// IsRefusal reports whether err is from Refuse, here or at a peer.
func IsRefusal(err error) bool { return errors.As(err, new(refusal)) }

// Rescue asks the peers for help with a store that is damaged or lost. help.go has their side.
type Rescue struct {
	options  Options
	finder   *finder
	old      storage.Identity    // zero: unreadable
	founding protocol.FoundingID // of the old store; 0: unknown
}

// NewRescue returns the Rescue for what is in o.Dir. cluster is the id that follows from the options.
func NewRescue(o Options, cluster protocol.ClusterID) *Rescue {
	old, _ := storage.ReadIdentity(o.Dir) // zero after an error
	return &Rescue{
		options:  o,
		finder:   newFinder(o, &Identity{Self: o.Self, Cluster: cmp.Or(old.Cluster, cluster)}),
		old:      old,
		founding: storage.ReadFounding(o.Dir, old),
	}
}

// Source is a peer, with its answer about the members.
type Source struct {
	membership
	Address string
}

// survey asks the peers of the options for the members, and then the members that they name. It
// returns the answers of this node's cluster, and the reasons why there are no others.
func (r *Rescue) survey(ctx context.Context, atOnce bool) (sources []Source, failures []error) {
	header := ""
	if atOnce {
		header = "1"
	}
	var mu sync.Mutex
	var requests sync.WaitGroup
	asked := map[string]bool{r.options.Self: true}
	var ask func(address string) // the caller holds mu
	ask = func(address string) {
		if asked[address] || len(asked) > 2*protocol.MaxAcceptors {
			return
		}
		asked[address] = true
		requests.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, 2*r.finder.patience.Answer)
			defer cancel()
			m, err := r.finder.askOne(ctx, address, atOnceHeader, header)
			mu.Lock()
			defer mu.Unlock()
			if err = cmp.Or(err, r.checkCluster(address, &m)); err != nil {
				failures = append(failures, err)
				return
			}
			sources = append(sources, Source{membership: m, Address: address})
			for _, x := range m.Members {
				ask(x.Address)
			}
		})
	}
	mu.Lock()
	for _, address := range r.options.Peers {
		ask(address)
	}
	mu.Unlock()
	requests.Wait()
	return sources, failures
}

// checkCluster returns an error if an answer is not known to be from this node's cluster. Without
// a store or a name, that is any cluster with a member at this node's address, as for a join.
func (r *Rescue) checkCluster(address string, m *membership) error {
	// Without bindings, because a store that the cluster disputes is rebuilt, too.
	relation := meeting.Meet(meeting.Card{Cluster: r.old.Cluster, Founding: r.founding, Used: true}, m.card(r.options.Self)).Relation
	switch {
	case len(m.First) == 0:
		return fmt.Errorf("%s %w", address, errBusy)
	case r.old.Cluster == 0 && !r.options.mayJoin(m.Cluster), relation == meeting.Other:
		return Refuse("%s belongs to another cluster: keep this folder, and see docs/reference/recovery.md, Wiped stores", address)
	case !r.options.mayJoin(m.Cluster):
		return Refuse("the cluster of %s has another name: correct --cluster-name (Options.Cluster)", address)
	case r.founding != 0 && relation == meeting.Unknown:
		return fmt.Errorf("%s does not know its founding id", address)
	}
	return nil
}

// summarize joins the failures of all peers. The result is a refusal only if each one is.
func summarize(failures []error) error {
	if len(failures) == 0 {
		return Refuse("%w: name the other members, if any, in the cluster file (Options.Peers)", errAlone)
	}
	text := failures[0].Error()
	for _, err := range failures[1:] {
		text += "; " + err.Error()
	}
	if errors.Is(errors.Join(failures...), httpx.ErrPeerToken) {
		return fmt.Errorf("%s%.0w", text, httpx.ErrPeerToken) // the text names it already
	}
	if slices.ContainsFunc(failures, func(err error) bool { return !IsRefusal(err) }) {
		return errors.New(text)
	}
	return Refuse("%s", text)
}

// member returns the newest member at an address, or the zero Member.
func (m *membership) member(address string) (newest node.Member) {
	for _, x := range m.Members {
		if x.Address == address && x.ID > newest.ID {
			newest = x
		}
	}
	return newest
}

// StartedBefore reports whether a peer knows that the member at this node's address has had a store or, for a founder, was replaced.
// Otherwise it returns an error if a founder would be stopped at once: its unused store would be in the way of a rebuild.
func (r *Rescue) StartedBefore(ctx context.Context, first config.Servers) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, r.finder.patience.Answer) // at a first start, peers may not answer yet
	defer cancel()
	sources, _ := r.survey(ctx, true)
	started := slices.ContainsFunc(sources, func(s Source) bool {
		id := s.member(r.options.Self).ID
		return id != 0 && (s.Origin.Stores[id] != 0 || !r.options.Join && !slices.Contains(IDs(s.First), id))
	})
	if started || r.options.Join {
		return started, nil
	}
	for _, s := range sources {
		other := s.card(r.options.Self)
		other.Contact.Listed = slices.Contains(r.options.Peers, s.Address)
		if meeting.Meet(newIdentity(r.options, first).founderCard(), other).Outcome == meeting.Beside {
			return false, errBeside(r.options.Dir, s.Address)
		}
	}
	return false, nil
}

// FindSource returns a peer that reaches a majority, and that has just read its whole copy of the list.
// An error of precheck ends the search before that reading.
func (r *Rescue) FindSource(ctx context.Context, precheck func(*Source) error) (Source, error) {
	sources, failures := r.survey(ctx, false)
	for _, s := range sources {
		if !s.Certain {
			failures = append(failures, fmt.Errorf("%s reaches no majority, or is a witness", s.Address))
			continue
		}
		if err := precheck(&s); err != nil {
			return Source{}, err
		}
		err := r.awaitCheck(ctx, &s)
		if err == nil {
			return s, nil
		}
		failures = append(failures, err)
	}
	return Source{}, summarize(failures)
}

// checkReportEvery is the pause between two log lines about a peer's check.
const checkReportEvery = 5 * time.Second

// awaitCheck lets a peer read its whole copy of the list, and logs how far it is.
func (r *Rescue) awaitCheck(ctx context.Context, s *Source) error {
	var check copyCheck
	step := func() error {
		return r.ask(ctx, s, helpRequest{Check: &check}, func(body io.Reader) error {
			return json.NewDecoder(io.LimitReader(body, maxMembership)).Decode(&check)
		})
	}
	err := step()
	meter := stats.StartMeter(check.count()) // only the peer knows where its list begins
	began := time.Now()
	for reported := began; err == nil && !check.Whole; err = step() {
		if time.Since(reported) >= checkReportEvery {
			reported = time.Now()
			meter.Observe(time.Since(began), check.count())
			r.options.Log.With("peer", s.Address).Info("a peer checks its copy for the rebuild", meter.Report().LogFields()...)
		}
	}
	return err
}

// CheckMember returns an error if the current members have no use for a new store at this node's address.
func (r *Rescue) CheckMember(s *Source) error {
	self := s.member(r.options.Self)
	voters := slices.DeleteFunc(slices.Clone(s.Members), func(x node.Member) bool { return !x.Voter })
	elsewhere := func(x node.Member) bool { return x.ID == r.old.ID && x.Address != r.options.Self }
	switch {
	case self.ID == 0: // a removal is an operator's decision; without a store, the source may also be of another cluster
		return Refuse("the cluster of %s has no member at %s: add it first (AddMember; paxos member add); "+
			"if that is the wrong cluster, correct the cluster file (Options.Peers) instead", s.Address, r.options.Self)
	case slices.ContainsFunc(s.Members, elsewhere):
		return Refuse("the store is that of member %s, which has another address: name the right folder", r.old.ID)
	case (self.Kind == protocol.KindWitness) != r.options.Witness:
		return Refuse("member %s was added %s: start it that way", self.ID, startOf(self.Kind))
	case s.Version > int(control.LatestVersion): // a store of a later format can look damaged
		return Refuse("the cluster has version %d: upgrade this node", s.Version)
	case self.Voter && len(voters) < 3: // the change would fail, but only after the peer has read its whole copy
		return errors.New("the other voters are no majority without this one")
	}
	return nil
}

// Renew makes a source replace the member at this node's address by a new one. Even a member
// without a vote is replaced, because an earlier store may have promised under its id (rule 10).
func (r *Rescue) Renew(ctx context.Context, s *Source, running bool) error {
	request := helpRequest{Renew: &renewal{Member: s.member(r.options.Self).ID, Running: running}}
	return r.ask(ctx, s, request, func(io.Reader) error { return nil })
}

// RepairHead replaces the entries in a damaged head by those of a peer. It waits for the peers like a join.
func (r *Rescue) RepairHead(ctx context.Context, head []byte) error {
	for end := time.Now().Add(r.finder.patience.Join); ; {
		if err := r.fetchTail(ctx, head); err == nil || IsRefusal(err) || time.Now().After(end) {
			return err
		}
		if err := system.Sleep(ctx, r.finder.patience.JoinEvery); err != nil {
			return err
		}
	}
}

var errNotInEntries = Refuse("the damage is not only in values")

func (r *Rescue) fetchTail(ctx context.Context, head []byte) error {
	first, tail := list.HeadTail(head)
	if len(tail) == 0 {
		return errNotInEntries
	}
	request := helpRequest{Entries: &entriesRequest{Member: r.old.ID, Store: r.old.Store, First: first, Bytes: len(tail)}}
	sources, failures := r.survey(ctx, true)
	for _, s := range sources {
		err := r.ask(ctx, &s, request, func(body io.Reader) error {
			if _, err := io.ReadFull(body, tail); err != nil {
				return fmt.Errorf("it has not sent all entries: %w", err)
			}
			if _, _, err := list.PeekHead(head); err != nil {
				return errNotInEntries
			}
			return nil
		})
		if err == nil {
			return nil
		}
		failures = append(failures, err) // another peer may fit: a store from a backup has placeholders for trimmed values
	}
	if errors.Is(errors.Join(failures...), errNotInEntries) {
		return errNotInEntries
	}
	return summarize(failures)
}

// ask sends a request to a source, and calls read with the answer.
func (r *Rescue) ask(ctx context.Context, s *Source, request helpRequest, read func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, helpTimeout)
	defer cancel()
	request.Cluster = s.Cluster
	request.Founding = s.Origin.Founding
	text, _ := json.Marshal(request) // numbers cannot fail
	response, err := r.finder.request(ctx, s.Address, helpHeader, string(text))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	switch {
	case response.StatusCode != http.StatusOK:
		reason, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10)) // a part of it helps, too
		if err = errors.New(string(bytes.TrimSpace(reason))); response.StatusCode == http.StatusConflict {
			err = refusal{err}
		}
	case response.Header.Get(helpHeader) == "": // it has answered with the members
		err = Refuse("it runs release 0.3 or earlier: %s", control.VersionRemedy)
	default:
		err = read(response.Body)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.Address, err)
	}
	return nil
}
