package engine

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/node"
	"paxos/protocol"
	"paxos/transport/shared"
)

// A node asks the others for the members of the cluster when it joins, and
// when it was away for so long that all members in its list may be gone.
// It uses the same path as the peers' connections: GET /peer?members.

// membership is the answer to a request for the members.
type membership struct {
	Cluster protocol.ClusterID `json:"cluster"`
	Certain bool               `json:"certain"` // current, not only as far as that node knows
	Epoch   uint64             `json:"epoch"`   // of Members: a higher one is newer
	Members []node.Member      `json:"members"`
	First   []node.Member      `json:"first"`
}

const (
	membersQuery = "members"
	// clusterHeader names the cluster. Only a Host, which has many, evaluates it.
	clusterHeader = "Paxos-Cluster"
	// maxMembership is the maximum size of an answer, in bytes.
	maxMembership = 1 << 20
	// timeoutHeader has the time for which the sender of a request for the members waits.
	timeoutHeader = "Paxos-Timeout"
	// maxAnswering is the maximum number of requests for the members that are answered at a time.
	maxAnswering = 16
)

var errAlone = errors.New("no other node is known")

// memberFinder asks other nodes for the members.
type memberFinder struct {
	patience patience
	identity *identity
	known    []string // the peers of the options, which are always asked
	client   *http.Client
	extended atomic.Int64 // the time for an answer, if the last requests have shown that patience.answer is too short
}

func newMemberFinder(o Options, p *identity) *memberFinder {
	transport := &http.Transport{DisableKeepAlives: true, DialContext: dialer(o)}
	return &memberFinder{
		patience: usualPatience, identity: p, known: slices.Clone(o.Peers),
		client: &http.Client{Transport: transport},
	}
}

// dialer returns a function that connects to another node,
// with TLS if it is configured. So URLs always use http.
func dialer(o Options) func(ctx context.Context, network, address string) (net.Conn, error) {
	dial := o.dialPeer()
	if dial == nil {
		return nil // the default of net/http
	}
	return func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }
}

// awaitMembership asks until this node is a member, or until
// a timeout. So the node can be started before it is added.
func (s *memberFinder) awaitMembership(ctx context.Context) (m membership, err error) {
	has := func(x node.Member) bool { return x.Address == s.identity.self }
	for end := time.Now().Add(s.patience.join); ; {
		if m, err = s.ask(ctx, nil); err == nil && !m.Certain {
			err = errors.New("no other node reaches a majority")
		}
		if err == nil && slices.ContainsFunc(m.Members, has) || time.Now().After(end) {
			return m, err
		}
		select {
		case <-time.After(s.patience.joinEvery):
		case <-ctx.Done():
			return m, context.Cause(ctx)
		}
	}
}

// ask asks all known nodes, and returns the first answer that is certain. If there is none, it
// returns all members that the answers contain: perhaps there is a majority only with this node.
// A node that has moved waits for all answers, because each node must receive its announcement.
func (s *memberFinder) ask(ctx context.Context, known []string) (believed membership, err error) {
	var requests sync.WaitGroup
	defer requests.Wait() // they read the identity, which the caller may change
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, s.bounded(time.Duration(s.extended.Load())))
	defer cancel()
	others := s.others(known)
	if len(others) == 0 {
		return believed, errAlone
	}
	type answer struct {
		membership
		err error
	}
	answers := make(chan answer, len(others))
	announcement := s.identity.announcement()
	for _, address := range others {
		requests.Go(func() {
			m, err := s.askOne(ctx, address, announcement)
			answers <- answer{m, err}
		})
	}
	var failures []error
	for range others {
		a := <-answers
		if a.err == nil {
			s.extended.Store(int64(time.Since(began) * 3 / 2))
		}
		switch {
		case a.err != nil:
			failures = append(failures, a.err)
		case a.Certain && announcement == "":
			return a.membership, nil
		case a.Certain || !believed.Certain:
			believed.add(a.membership)
		}
	}
	if len(failures) == len(others) {
		s.extended.Store(int64(2 * time.Since(began))) // the links may be slow
		return believed, errors.Join(failures...)
	}
	return believed, nil
}

// bounded returns the time for an answer that is nearest to the wanted one.
func (s *memberFinder) bounded(wanted time.Duration) time.Duration {
	return min(max(wanted, s.patience.answer), 8*s.patience.answer)
}

// add merges the answers of two nodes. A certain answer replaces
// all others; otherwise the newer one determines the addresses.
func (m *membership) add(other membership) {
	if other.Certain {
		*m = other
		return
	}
	if other.Epoch >= m.Epoch {
		*m, other = other, *m
	}
	for _, x := range other.Members {
		if !slices.Contains(ids(m.Members), x.ID) {
			m.Members = append(m.Members, x)
		}
	}
}

// others returns the addresses of the options and of known members, except this node's.
func (s *memberFinder) others(known []string) []string {
	addresses := slices.Concat(s.known, known)
	slices.SortFunc(addresses, cmp.Compare)
	return slices.DeleteFunc(slices.Compact(addresses), func(a string) bool { return a == "" || a == s.identity.self })
}

func (s *memberFinder) askOne(ctx context.Context, address, announcement string) (m membership, err error) {
	u := url.URL{Scheme: "http", Host: address, Path: PeerPath, RawQuery: membersQuery}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return m, err
	}
	request.Header.Set(clusterHeader, s.identity.cluster.String())
	if end, ok := ctx.Deadline(); ok {
		request.Header.Set(timeoutHeader, time.Until(end).Round(time.Millisecond).String())
	}
	if announcement != "" {
		request.Header.Set(movedHeader, announcement)
	}
	response, err := s.client.Do(request)
	if err != nil {
		return m, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxMembership))
	switch {
	case err != nil:
		return m, fmt.Errorf("%s: %w", address, err)
	case response.StatusCode != http.StatusOK:
		return m, fmt.Errorf("%s: %s: %.200s", address, response.Status, body)
	}
	if err := json.Unmarshal(body, &m); err != nil {
		return m, fmt.Errorf("%s: not a list of members: %w", address, err)
	}
	return m, nil
}

// findMembers helps a node that was away while the members changed: all members
// in its list may be gone. It runs until ctx ends or the node is removed.
func (e *Engine) findMembers(ctx context.Context) {
	recorded := !e.identity.moved
	for seeded := len(e.identity.seeds) > 0; ; {
		every := e.members.patience.seekEvery
		if !recorded { // the other nodes need its announcement
			every = e.members.patience.joinEvery
		}
		select {
		case <-time.After(every):
		case <-ctx.Done():
			return
		}
		e.switchAddresses()
		stale := e.node.Stale()
		switch {
		case e.node.Removed():
			return
		case stale >= 0 && stale < e.members.patience.seekAfter:
			if seeded {
				e.seed(nil)
				seeded = false
			}
			if !recorded {
				recorded = e.recordMove(ctx)
			} else {
				e.sleepWithGroup(ctx)
			}
		default:
			if members := e.findMembersOnce(ctx); len(members) > 0 {
				e.seed(members)
				seeded = true
			}
		}
	}
}

// sleepWithGroup waits while the group of a Host sleeps and all its hosts are connected, at most
// until the next full minute. So the idle groups of a process share one wake-up a minute.
func (e *Engine) sleepWithGroup(ctx context.Context) {
	t, ok := e.transport.(*shared.Transport)
	if !ok || slices.ContainsFunc(t.Peers(), func(p PeerStatus) bool { return !p.Connected }) {
		return
	}
	if woken := t.Sleeping(); woken != nil {
		select {
		case <-woken:
		case <-time.After(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute))):
		case <-ctx.Done():
		}
	}
}

// findMembersOnce returns the members that the others report if that is newer
// than this node's list. A node that was removed learns it here.
func (e *Engine) findMembersOnce(ctx context.Context) []node.Member {
	var addresses []string
	for _, p := range e.Peers() {
		addresses = append(addresses, p.Address)
	}
	m, err := e.members.ask(ctx, addresses)
	if err != nil || m.Cluster != e.identity.cluster {
		return nil
	}
	if st := e.node.Status(); !m.Certain && m.Epoch <= st.Epoch {
		// Nodes of the first release do not report an epoch.
		own := ids(st.Members)
		return slices.DeleteFunc(m.Members, func(x node.Member) bool { return slices.Contains(own, x.ID) })
	}
	if m.Certain && !slices.Contains(ids(m.Members), e.identity.id) {
		e.seed(nil)
		e.node.Dismiss()
		return nil
	}
	return m.Members
}

func (e *Engine) seed(members []node.Member) {
	e.identity.setSeeds(members)
	e.node.Seed(ids(members))
}

// answerMembers answers GET /peer?members.
func (e *Engine) answerMembers(w http.ResponseWriter, r *http.Request) {
	if err := e.options.authorize(r); err != nil {
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	e.onMoveAnnounced(r.Header.Get(movedHeader))
	select {
	case e.answering <- struct{}{}:
		defer func() { <-e.answering }()
	default:
		http.Error(w, "too many requests at once", http.StatusServiceUnavailable)
		return
	}
	// Half of the client's timeout, so that an answer that is not certain arrives, too.
	// It must also be written within the listener's timeout.
	timeout, _ := time.ParseDuration(r.Header.Get(timeoutHeader)) // 0 from earlier releases
	ctx, cancel := context.WithTimeout(r.Context(), min(e.members.bounded(timeout)/2, peerTimeout*4/5))
	defer cancel()
	certain := e.node.Barrier(ctx) == nil
	st := e.node.Status()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(membership{Cluster: st.Cluster, Certain: certain, Epoch: st.Epoch, Members: st.Members, First: st.First})
}
