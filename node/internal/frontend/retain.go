package frontend

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/list"
	"paxos/node/internal/features"
	"paxos/protocol"
)

// ErrBeyondEnd is returned for a trim before an index that the list has not reached.
var ErrBeyondEnd = errors.New("trim beyond the end of the list")

// retain is a request to trim the list, or to set its policy. It may also be another call that needs a check of the features.
type retain struct {
	call    *Call
	then    func(now protocol.Time) // continues another call after the check; nil: it is a trim or policy
	level   features.Level          // that the check requires
	command protocol.Retain         // with an Epoch, any policy of that number or a later one fulfils it
	check   *features.Check         // nil: it has passed, or none is needed
	leader  protocol.Peer           // a proposer of the multicast roles that has yet to answer; it is not a member
	refusal error                   // because of its answer
	endAt   protocol.Time           // of the wait for its answers
	attempt Attempt
}

// reportPatience is how long a check of the features waits for members that may be down.
const reportPatience = time.Second

// Retain starts a trim or a change of the policy. The list must be current (AfterBarrier).
func (f *Frontend) Retain(now protocol.Time, command protocol.Retain, c *Call) {
	if length := f.list.Values(); command.Before > length {
		f.finish(c, fmt.Errorf("%w: before %d, but the length is %d", ErrBeyondEnd, command.Before, length))
		return
	}
	level := features.Retention
	if command.Epoch != 0 { // see node.Server.RequireFeatures
		level = features.Notes
	}
	if features.Passed(f.list.Front()).Has(level) { // the cluster has passed the check before
		level = 0
	}
	f.await(now, &retain{call: c, command: command}, level)
}

// await begins a request, after a check that all members have a level, unless that is 0.
func (f *Frontend) await(now protocol.Time, x *retain, level features.Level) {
	if x.level = level; level > 0 {
		x.check, x.endAt = new(features.Check), now.Add(f.reads.patience(max(reportPatience, f.cfg.ElectionMax)))
		if f.reads.answeredBy.Role == protocol.RoleProposer {
			x.leader = f.reads.answeredBy
		}
		if f.cfg.Features != nil {
			x.check.Add(f.cfg.Self.ID, f.cfg.Features.Levels())
		}
	}
	f.retains = append(f.retains, x)
	f.others++
	f.askRetains(now, true)
}

// askRetains answers the requests that are done. With send, it repeats the next step of the others.
func (f *Frontend) askRetains(now protocol.Time, send bool) {
	var passed []func(protocol.Time)
	f.retains = slices.DeleteFunc(f.retains, func(x *retain) bool {
		if x.call.wanted() {
			done, err := f.advanceRetain(now, x, send)
			if err == nil && !done {
				f.arm(now)
				return false
			}
			if err == nil && x.then != nil {
				passed = append(passed, x.then)
			} else {
				f.finish(x.call, err)
			}
		}
		f.others--
		return true
	})
	for _, then := range passed {
		then(now)
	}
}

func (f *Frontend) advanceRetain(now protocol.Time, x *retain, send bool) (done bool, err error) {
	front, command := f.list.Front(), x.command
	if x.then == nil && x.fulfilledBy(front) {
		return true, nil
	}
	if x.check != nil {
		members := f.list.Members()
		if silent := x.silent(members.All(), f.voterRole()); len(silent) > 0 && now < x.endAt {
			for _, peer := range silent {
				if send {
					f.Out.SendTo(peer, f.cfg.Features.Question(peer))
				}
			}
			return false, nil
		}
		if err := cmp.Or(x.check.Result(members.All(), x.level), x.refusal); err != nil {
			return false, err
		}
		x.check = nil
	}
	if x.then != nil {
		return true, nil
	}
	if command.Policy != nil { // a trim needs no version, because nothing undoes it
		if err := x.attempt.Unfulfilled("policy", front.Epoch); err != nil {
			return false, err
		}
		command.Epoch = front.Epoch + 1
	}
	if (send || !x.attempt.sent) && x.call.Begin() {
		x.attempt.Send()
		f.Out.Send(protocol.GroupProposers, &command)
	}
	return false, nil
}

// fulfilledBy reports whether a list with this front is as the trim or policy requests.
func (x *retain) fulfilledBy(front list.Front) bool {
	switch c := &x.command; {
	case c.Epoch != 0:
		return front.Epoch >= c.Epoch
	case c.Policy != nil:
		return front.Policy == *c.Policy
	default:
		return front.First >= c.Before
	}
}

// silent returns the processes that have not answered the check.
func (x *retain) silent(members []protocol.Member, role protocol.Role) (peers []protocol.Peer) {
	for _, m := range members {
		if !x.check.Answered(m.ID) {
			peers = append(peers, protocol.Peer{Role: role, ID: m.ID})
		}
	}
	if x.leader != (protocol.Peer{}) {
		peers = append(peers, x.leader)
	}
	return peers
}

// hearFeatures passes an answer to the requests that check the features.
func (f *Frontend) hearFeatures(now protocol.Time, from protocol.Peer, msg protocol.Message) {
	levels := features.ReadAnswer(from.ID, msg)
	if levels == nil {
		return
	}
	for _, x := range f.retains {
		switch {
		case x.check == nil:
		case from.Role.Votes():
			x.check.Add(from.ID, levels)
		case from == x.leader:
			if x.leader = (protocol.Peer{}); !levels[from.ID].Has(x.level) {
				x.refusal = fmt.Errorf("%w: upgrade proposer %s, and all other proposers and learners", features.ErrUnsupported, from.ID)
			}
		}
	}
	f.askRetains(now, false)
}
