package node

import (
	"context"
	"fmt"
	"time"

	"paxos/node/internal/messages"
	"paxos/node/internal/survey"
	"paxos/protocol"
	"paxos/transport"
)

// Survey asks the multicast roles for their state. It needs neither a leader nor a majority. It returns when
// the leader and all members have answered, or else when ctx is done, which is not an error. It sets these fields:
//
//   - Leader: the proposer that a majority has confirmed, or 0;
//   - Full: as a leader of release 0.6 or later reports it;
//   - Followers: ID and Applied of the acceptors that have answered, including those that are not members;
//   - Conditions: of these acceptors; empty for those before release 0.5;
//   - Members, Changing and ClusterVersion: from the list of the most advanced of them. Members is nil if it could not be read in time;
//   - Versions: of the members that have answered.
//
// It uses the options Cluster, Quorum, Log, Seeds (further acceptors to ask), Self (a client with an id that no other
// survey has) and Transport, which it does not close. With multicast, the transport must have joined the groups of
// both clients and proposers: acceptors that have replaced the initial ones are found by their messages to the proposers.
func Survey(ctx context.Context, o Options) (Status, error) {
	if err := discardReceived(ctx, o.Transport); err != nil {
		return Status{}, err
	}
	defer context.AfterFunc(ctx, o.Transport.Wake)()
	began := time.Now()
	s := survey.New(survey.Config{
		Self:   o.Self,
		Quorum: o.Quorum,
		First:  firstMembers(o),
		Seeds:  o.Seeds,
		ReadID: uint64(began.UnixNano()),
		Window: min(o.Transport.Window(), maxSurveyWindow),
	})
	in := messages.NewInbox(o.Transport, o.Cluster, o.Self)
	outbox := messages.Outbox{Transport: o.Transport, Cluster: o.Cluster, Self: protocol.Sender{Peer: o.Self}}
	o.Transport.Wake() // the first turn has nothing to wait for
	for ctx.Err() == nil && s.Err() == nil && !s.Complete() {
		envelopes, err := in.Receive()
		if err != nil {
			return Status{}, err
		}
		now := protocol.Time(time.Since(began))
		var out protocol.Output
		for _, e := range envelopes {
			s.Step(now, e.From, e.Msg, &out)
		}
		next := s.Tick(now, &out)
		outbox.Send(out.Now)
		o.Transport.WakeAt(began.Add(time.Duration(next)))
	}
	in.Diagnose(o.Log)
	status := Status{Leader: s.Leader(), Full: s.Full(), Followers: s.Answers(), Conditions: s.Conditions()}
	if members, known := s.Members(); known {
		status.Members = toMembers(&members)
		status.Changing = members.Changing()
		cluster, reports := s.Versions()
		status.ClusterVersion = int(cluster)
		status.Versions = memberVersions(status.Members, reports, cluster)
	}
	return status, s.Err()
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
