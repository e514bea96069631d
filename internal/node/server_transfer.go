package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/node/frontend"
	"paxos/internal/node/links"
	"paxos/internal/node/machine"
	"paxos/internal/node/meter"
	"paxos/protocol"
)

// Transfer transfers the leadership to a server, or to any but the current leader if to is 0. It returns
// when this server knows the new leader. It returns ErrUnknown if the target may have led in the meantime.
//
// The leader stays until the successor has caught up. If that does not answer for 2 s, the error is ErrConflict.
func (s *Server) Transfer(ctx context.Context, to protocol.NodeID) error {
	t := &transfer{to: to, heardAt: time.Now()}
	what := "transfer the leadership"
	for {
		refusal, err := ask(ctx, s, func(now protocol.Time) error {
			if ctx.Err() != nil { // the caller may have returned
				return nil
			}
			return t.attempt.Refuse(t.step(now, s.loop.machine))
		})
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if refusal != nil || t.done {
			return refusal
		}
		what = "transfer the leadership"
		if t.obstacle != nil {
			what += ": " + t.obstacle.Error()
		}
		select {
		case <-time.After(transferPoll):
		case <-ctx.Done():
			return fmt.Errorf("%s: %w", what, context.Cause(ctx))
		case <-s.ended:
			return ErrStopped
		}
	}
}

const (
	transferPoll = 5 * time.Millisecond
	// The request may be lost, or another server may become leader first. The
	// interval doubles with each further election, because the target may be unable to win.
	transferRepeat        = time.Second
	longestTransferRepeat = time.Minute
	// transferSilence covers the reconnection to a server that has just restarted.
	transferSilence = 2 * time.Second
)

// transfer is a request to transfer the leadership.
type transfer struct {
	to       protocol.NodeID // 0: any server but from
	from     protocol.NodeID // the first leader that was seen
	attempt  frontend.Attempt
	asked    protocol.Ballot // the leader that got the last request
	leaders  int             // how many have got one
	obstacle error           // why no successor can lead at present
	done     bool

	// These times are not by the loop's clock, which stands still while the cluster sleeps.
	sentAt   time.Time
	polledAt time.Time
	heardAt  time.Time // when a successor last was not silent
}

// step sends the request if that is due. It runs in the event loop, so
// that the request goes to the leader that it has checked, and not to a successor.
func (t *transfer) step(now protocol.Time, m *machine.Machine) error {
	leader := m.Leader()
	successors := slices.DeleteFunc(meter.MembersOf(new(m.List.Members())), func(x Member) bool {
		mayLead := x.Voter && x.Kind != protocol.KindWitness
		return !mayLead || t.to != 0 && x.ID != t.to || t.to == 0 && x.ID == leader
	})
	switch {
	case len(successors) == 0 && t.to != 0:
		return fmt.Errorf("%w: server %d does not vote, or is a witness", ErrConflict, t.to)
	case len(successors) == 0 && m.Leading():
		return fmt.Errorf("%w: no other member can lead", ErrConflict)
	case leader == 0:
		t.heardAt = time.Now() // this server may be the one that is cut off
		return nil
	}
	t.from = cmp.Or(t.from, leader)
	if leader == t.to || t.to == 0 && leader != t.from {
		t.done = true
		return nil
	}
	ballot := m.Proposer.LeaderBallot()
	if err := t.attempt.Unfulfilled("leader", uint64(ballot.Round)); err != nil {
		return err
	}
	// The leader checks the successor, too, but gives no reason.
	t.obstacle = leastObstacle(now, m, successors)
	if !errors.Is(t.obstacle, machine.ErrSilent) {
		t.heardAt = time.Now()
	}
	switch {
	case t.obstacle != nil && time.Since(t.heardAt) > transferSilence:
		return fmt.Errorf("%w: %w; start it, or check its connections", ErrConflict, t.obstacle)
	case t.obstacle != nil && time.Since(t.polledAt) > links.Every:
		t.polledAt = time.Now()
		m.Links.Poll() // a cluster that sleeps sends no reports
	case t.obstacle == nil && time.Since(t.sentAt) > rtt.BackOff(transferRepeat, longestTransferRepeat, max(t.leaders-1, 0)):
		if ballot != t.asked {
			t.asked = ballot
			t.leaders++
		}
		t.sentAt = time.Now()
		t.attempt.Send()
		m.TransferLeadership(now, t.to)
	}
	return nil
}

// leastObstacle returns why none of the successors can lead, or nil. It names one that answers, if there is any.
func leastObstacle(now protocol.Time, m *machine.Machine, successors []Member) (least error) {
	for _, x := range successors {
		err := m.CheckSuccessor(now, x.ID)
		if err == nil {
			return nil
		}
		if least == nil || errors.Is(least, machine.ErrSilent) {
			least = fmt.Errorf("server %d %w", x.ID, err)
		}
	}
	return least
}
