package survey

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/internal/node/messages"
	"paxos/internal/node/meter"
	"paxos/internal/transport"
	"paxos/list"
	"paxos/protocol"
)

// Options configure Run and Sizes.
type Options struct {
	Self    protocol.Peer // a client with an id that no other survey has
	Cluster protocol.ClusterID
	Quorum  protocol.Quorum   // the initial acceptors
	Seeds   []protocol.NodeID // further acceptors to ask
	Log     hclog.Logger
	// Transport is not closed. With multicast, it must have joined the groups of both clients and proposers:
	// acceptors that have replaced the initial ones are found by their messages to the proposers.
	Transport transport.Transport
}

// Result is the state of the roles. Only these fields of its Status are set:
//
//   - Leader: the proposer that a majority has confirmed, or 0;
//   - Full: as the leader reports it;
//   - Followers: ID and Applied of the acceptors that have answered, including those that are not members;
//   - Members and Changing: from the list of the most advanced of them. Members is nil if it could not be read in time;
//   - ClusterVersion, and Versions of the members that have answered.
type Result struct {
	meter.Status
	Conditions map[protocol.NodeID]health.Condition // of the acceptors that have answered
}

// Run asks the multicast roles for their state. It returns when the leader and
// all members have answered, or else when ctx is done, which is not an error.
func Run(ctx context.Context, o Options) (Result, error) {
	if err := discardReceived(ctx, o.Transport); err != nil {
		return Result{}, err
	}
	l := newLoop(o)
	s := New(l.config)
	if err := l.run(ctx, s); err != nil {
		return Result{}, err
	}
	l.in.Diagnose(o.Log)
	status := meter.Status{Leader: s.Leader(), Full: s.Full(), Followers: s.Answers()}
	if members, known := s.Members(); known {
		status.Members = meter.MembersOf(&members)
		status.Changing = members.Changing()
		status.ClusterVersion = int(control.OldestVersion)
		status.Versions = meter.VersionsOf(status.Members, s.Versions())
	}
	return Result{Status: status, Conditions: s.Conditions()}, s.Err()
}

// Sizes returns a function that asks an acceptor of the multicast roles for the sizes of the values
// at some indexes, in bytes as a retention policy counts them. A value in a stored chunk gets the mean size
// of that chunk's values, and a trimmed one 0. The list is that at the first call, and the function waits for
// a later index until ctx ends. It is not safe for concurrent use.
func Sizes(o Options) func(ctx context.Context, indexes []uint64) ([]float64, error) {
	l := newLoop(o)
	s := NewSizer(l.config)
	return func(ctx context.Context, indexes []uint64) ([]float64, error) {
		s.Want(indexes)
		if err := l.run(ctx, s); err != nil {
			return nil, err
		}
		if !s.Complete() {
			return nil, cmp.Or(s.Err(), ctx.Err())
		}
		return s.Sizes(), nil
	}
}

// surveyor is a Survey or a Sizer.
type surveyor interface {
	Step(now protocol.Time, from protocol.Sender, msg protocol.Message, out *protocol.Output)
	Tick(now protocol.Time, out *protocol.Output) (next protocol.Time)
	Complete() bool
	Err() error
}

// loop connects a surveyor to the network and the clock.
type loop struct {
	config Config
	began  time.Time
	in     *messages.Inbox
	out    messages.Outbox
}

func newLoop(o Options) *loop {
	began := time.Now()
	var first []protocol.Member
	for _, id := range o.Quorum.Members() {
		first = append(first, protocol.Member{ID: id})
	}
	return &loop{
		config: Config{
			Self:   o.Self,
			Quorum: o.Quorum,
			First:  list.FirstMembers(first),
			Seeds:  o.Seeds,
			ReadID: uint64(began.UnixNano()),
			Window: min(o.Transport.Window(), maxSurveyWindow),
		},
		began: began,
		in:    messages.NewInbox(o.Transport, o.Cluster, o.Self),
		out:   messages.Outbox{Transport: o.Transport, Cluster: o.Cluster, Self: protocol.Sender{Peer: o.Self}},
	}
}

// run returns when s is complete or has failed, or ctx is done. Its errors are those of the network.
func (l *loop) run(ctx context.Context, s surveyor) error {
	t := l.out.Transport
	defer context.AfterFunc(ctx, t.Wake)()
	t.Wake() // the first turn has nothing to wait for
	for ctx.Err() == nil && s.Err() == nil && !s.Complete() {
		envelopes, err := l.in.Receive()
		if err != nil {
			return err
		}
		now := protocol.Time(time.Since(l.began))
		var out protocol.Output
		for _, e := range envelopes {
			s.Step(now, e.From, e.Msg, &out)
		}
		next := s.Tick(now, &out)
		l.out.Send(out.Now)
		t.WakeAt(l.began.Add(time.Duration(next)))
	}
	return nil
}

// maxSurveyWindow is the number of bytes that a survey requests at once. It is small
// because with multicast the answers share the clients' buffers with their acknowledgements.
const maxSurveyWindow = 256 << 10

// discardReceived drops the datagrams that have arrived since an earlier survey. Their senders may have ended.
func discardReceived(ctx context.Context, t transport.Transport) error {
	for ctx.Err() == nil {
		t.Wake()
		datagrams, err := t.Receive(nil)
		if err != nil {
			return fmt.Errorf("receive from the network: %w", err)
		}
		if len(datagrams) == 0 {
			break
		}
	}
	return nil
}
