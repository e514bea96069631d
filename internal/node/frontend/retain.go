package frontend

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/core/notes"
	"paxos/internal/node/features"
	"paxos/list"
	"paxos/protocol"
)

// ErrBeyondEnd is returned for a trim before an index that the list has not reached.
var ErrBeyondEnd = errors.New("trim beyond the end of the list")

// retain is a request to trim the list, to set its policy, or to enable notes. It may also be another call that needs a check of the features.
type retain struct {
	call    *Call
	then    func(now protocol.Time) // continues another call after the check; nil: the request has a command of its own
	command protocol.Retain         // of a trim or policy
	notes   bool                    // the command is control.EnableNotes instead
	check   *features.Check         // nil: it has passed, or none is needed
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
	f.awaitFeature(now, control.FeatureRetention, &retain{call: c, command: command})
}

// EnableNotes starts a request that ends when the list may have notes. The list must be
// current (AfterBarrier). Every member knows notes, so the request waits for no absent one.
func (f *Frontend) EnableNotes(now protocol.Time, c *Call) {
	f.await(now, &retain{call: c, notes: true})
}

// awaitFeature begins a request that uses a feature. If it is the first one, all members must permit that.
func (f *Frontend) awaitFeature(now protocol.Time, feature control.Feature, x *retain) {
	if !features.Enabled(f.list, feature) {
		x.check = features.NewCheck(feature)
		x.endAt = now.Add(f.reads.patience(max(reportPatience, f.cfg.ElectionMax)))
		if f.cfg.Features != nil {
			x.check.Add(f.cfg.Self.ID, f.cfg.Features.Reports())
		}
	}
	f.await(now, x)
}

// await begins a request.
func (f *Frontend) await(now protocol.Time, x *retain) {
	f.retains = append(f.retains, x)
	f.otherCalls++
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
		f.otherCalls--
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
		if err := x.check.Result(members.All()); err != nil {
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
		if x.notes {
			f.Out.Send(protocol.GroupProposers, control.EnableNotes{}.Encode())
		} else {
			f.Out.Send(protocol.GroupProposers, &command)
		}
	}
	return false, nil
}

// fulfilledBy reports whether a list with this front is as requested.
func (x *retain) fulfilledBy(front list.Front) bool {
	switch c := &x.command; {
	case x.notes:
		return notes.Enabled(front)
	case c.Policy != nil:
		return front.Policy == *c.Policy
	default:
		return front.First >= c.Before
	}
}

// silent returns the members that have not answered the check.
func (x *retain) silent(members []protocol.Member, role protocol.Role) (peers []protocol.Peer) {
	for _, m := range members {
		if !x.check.Answered(m.ID) {
			peers = append(peers, protocol.Peer{Role: role, ID: m.ID})
		}
	}
	return peers
}

// hearFeatures passes an answer to the requests that check the features.
func (f *Frontend) hearFeatures(now protocol.Time, from protocol.Peer, msg protocol.Message) {
	answer, ok := control.Decode(from.ID, msg).(control.VersionAnswer)
	if !ok || !from.Role.Votes() {
		return
	}
	for _, x := range f.retains {
		if x.check != nil {
			x.check.Add(from.ID, answer.Reports)
		}
	}
	f.askRetains(now, false)
}
