package discovery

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

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/meeting"
	"paxos/internal/node"
	"paxos/internal/sys/httpx"
	"paxos/internal/sys/system"
	"paxos/protocol"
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
	Origin  meeting.Card       `json:"origin"`
	Version int                `json:"version"` // of the cluster
	Bytes   int64              `json:"bytes"`   // of that node's store
	Unfit   bool               `json:"unfit"`   // that node asks to be replaced
	Notes   bool               `json:"notes"`   // the list may have notes; see notes.Enabled
}

const (
	// Path and Query form the URL of a request for the members.
	Path  = "/peer"
	Query = "members"
	// ClusterHeader names the cluster. A Host, which has many, selects the node by it.
	ClusterHeader = "Paxos-Cluster"
	// maxMembership is the maximum size of an answer, in bytes.
	maxMembership = 1 << 20
	// timeoutHeader has the time for which the sender of a request for the members waits.
	timeoutHeader = "Paxos-Timeout"
	// atOnceHeader asks for the members without the wait for a majority.
	atOnceHeader = "Paxos-At-Once"
	// maxAnswering is the maximum number of requests for the members that are answered at a time.
	maxAnswering = 16
)

var errAlone = errors.New("no other node is known")

// finder asks other nodes for the members.
type finder struct {
	patience   Patience
	identity   *Identity
	known      []string // the peers of the options, which are always asked
	caller     *Caller
	awaitsCall bool // there are no such peers, and that is not an error
	log        hclog.Logger
	tokens     func() (send, accept []string) // may be nil
	client     *http.Client
	extended   atomic.Int64 // the time for an answer, if the last requests have shown that patience.Answer is too short
}

// requestContext is the key under which a request has its own context. Package http passes
// only the values of that context to a dial, which could then wait for a silent node for ever.
type requestContext struct{}

func newFinder(o Options, p *Identity) *finder {
	transport := &http.Transport{
		DisableKeepAlives: true,
		// Dial adds TLS, so URLs always use http.
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return o.Dial(ctx.Value(requestContext{}).(context.Context), address)
		},
	}
	return &finder{
		patience: UsualPatience, identity: p, known: slices.Clone(o.Peers),
		caller: o.Caller, awaitsCall: o.awaitsCall(), log: o.Log, tokens: o.Tokens,
		// A redirect would take the tokens to a host that is not a member.
		client: &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
	}
}

// awaitMembership asks until this node is a member, or, unless it is patient, until
// a timeout. So the node can be started before it is added.
func (s *finder) awaitMembership(ctx context.Context, o Options) (m membership, err error) {
	askOwn := func(ctx context.Context, address, header, value string) (membership, error) {
		m, err := s.askOne(ctx, address, header, value)
		if err == nil && (!o.mayJoin(m.Cluster) || meeting.Meet(o.Source, m.card(o.Self)).Relation == meeting.Other) {
			err = fmt.Errorf("%s: %w: check the cluster file and --cluster-name (Options.Peers, Options.Cluster)", address, errOtherCluster)
		}
		return m, err
	}
	has := func(x node.Member) bool { return x.Address == s.identity.Self }
	var report waitReport
	for end := time.Now().Add(s.patience.Join); ; {
		if m, err = s.ask(ctx, askOwn); err == nil && !m.Certain {
			err = errors.New("no other node reaches a majority")
		}
		if err == nil && slices.ContainsFunc(m.Members, has) || !o.Patient && (errors.Is(err, errAlone) || time.Now().After(end)) {
			return m, err
		}
		if (o.Patient || errors.Is(err, httpx.ErrPeerToken)) && ctx.Err() == nil {
			report.log(s.log, s.identity.Self, err)
		}
		if err := system.Sleep(ctx, s.patience.JoinEvery); err != nil {
			return m, err
		}
	}
}

// waitReport has the times of the last log lines of a node that waits to be added.
type waitReport struct{ warnedAt, informedAt time.Time }

// waitReportEvery is the interval between two lines of one kind.
const waitReportEvery = 30 * time.Second

func (w *waitReport) log(log hclog.Logger, self string, err error) {
	switch failed := err != nil && !errors.Is(err, errAlone); {
	case failed && time.Since(w.warnedAt) >= waitReportEvery:
		w.warnedAt = time.Now()
		log.Warn("cannot reach the cluster to join", "address", self, "error", err)
	case !failed && time.Since(w.informedAt) >= waitReportEvery:
		w.informedAt = time.Now()
		log.Info("waiting to be added to a cluster", "address", self)
	}
}

// question is finder.askOne, or a function that also judges the answer.
type question func(ctx context.Context, address, header, value string) (membership, error)

// ask asks all known nodes, and returns the first answer that is certain. If there is none, it
// returns all members that the answers contain: perhaps there is a majority only with this node.
// A node that has moved waits for all answers, because each node must receive its announcement.
func (s *finder) ask(ctx context.Context, askOne question, known ...string) (believed membership, err error) {
	var requests sync.WaitGroup
	defer requests.Wait() // they read the identity, which the caller may change
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, s.bounded(time.Duration(s.extended.Load())))
	defer cancel()
	others := s.others(append(known, s.caller.get()))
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
			m, err := askOne(ctx, address, MovedHeader, announcement)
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
func (s *finder) bounded(wanted time.Duration) time.Duration {
	return min(max(wanted, s.patience.Answer), 8*s.patience.Answer)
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
		if !slices.Contains(IDs(m.Members), x.ID) {
			m.Members = append(m.Members, x)
		}
	}
}

// others returns the addresses of the options and of known members, except this node's.
func (s *finder) others(known []string) []string {
	addresses := slices.Concat(s.known, known)
	slices.SortFunc(addresses, cmp.Compare)
	return slices.DeleteFunc(slices.Compact(addresses), func(a string) bool { return a == "" || a == s.identity.Self })
}

// request sends a request for the members, with a further header unless its value is empty.
func (s *finder) request(ctx context.Context, address, header, value string) (*http.Response, error) {
	u := url.URL{Scheme: "http", Host: address, Path: Path, RawQuery: Query}
	request, err := http.NewRequestWithContext(context.WithValue(ctx, requestContext{}, ctx), http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set(ClusterHeader, s.identity.Cluster.String())
	s.identity.Introduce(request.Header)
	if s.tokens != nil {
		tokens, _ := s.tokens()
		httpx.SendToken(request.Header, tokens)
	}
	if id := s.identity.memberAt(address); id != 0 {
		request.Header.Set(receiverHeader, id.String())
	}
	if end, ok := ctx.Deadline(); ok {
		request.Header.Set(timeoutHeader, time.Until(end).Round(time.Millisecond).String())
	}
	if value != "" {
		request.Header.Set(header, value)
	}
	return s.client.Do(request)
}

func (s *finder) askOne(ctx context.Context, address, header, value string) (m membership, err error) {
	response, err := s.request(ctx, address, header, value)
	if err != nil {
		return m, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxMembership))
	switch {
	case err != nil:
		return m, fmt.Errorf("%s: %w", address, err)
	case response.StatusCode == http.StatusTooManyRequests:
		return m, fmt.Errorf("%s %w", address, errBusy)
	case response.StatusCode == http.StatusUnauthorized:
		return m, fmt.Errorf("%s: %w", address, httpx.ErrPeerToken)
	case response.StatusCode != http.StatusOK:
		return m, fmt.Errorf("%s: %s: %.200s", address, response.Status, body)
	}
	if err := json.Unmarshal(body, &m); err != nil {
		return m, fmt.Errorf("%s: not a list of members: %w", address, err)
	}
	return m, nil
}
