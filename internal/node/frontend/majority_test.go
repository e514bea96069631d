package frontend

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/node/membership"
	"paxos/list"
	"paxos/protocol"
)

// removal is the removal of server 2 of three, at server 1, which has applied instance 2.
type removal struct {
	*testFrontend
	call *Call
}

// third is server 3 with the store that it is bound to.
var third = protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: 3}, Store: 33}

var probeAnswer = control.ProbeAnswer{}.Encode()

func beginRemoval(t *testing.T, electionMax time.Duration) removal {
	d := newTestFrontend(t)
	d.list = list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: 1}, {ID: 2}, {ID: 3}})})
	d.cfg.Bindings = protocol.NewStoreBindings([]protocol.StoreBinding{{Acceptor: 3, Store: third.Store}})
	d.cfg.ElectionMax = electionMax
	d.decide()
	d.decide()
	r := removal{d, NewCall(nil)}
	d.Reconfigure(d.now, membership.Request{Plan: membership.Remove(2)}, r.call)
	return r
}

// proposed reports whether the change was sent to the leader since the last call.
func (r removal) proposed() bool {
	return slices.ContainsFunc(r.sent(), func(m protocol.Message) bool { return m.Type() == protocol.TypeReconfigure })
}

func (r removal) wait(d time.Duration) {
	for end := r.now.Add(d); r.now < end; {
		r.now = r.now.Add(repeatAfter)
		r.Tick(r.now)
	}
}

func TestOnlyAnUpToDateVoterConfirmsARemoval(t *testing.T) {
	removed, proposer, wiped := third, third, third
	removed.ID, proposer.Role, wiped.Store = 2, protocol.RoleProposer, 34
	for name, c := range map[string]struct {
		from     protocol.Sender
		answer   protocol.Message
		confirms bool
	}{
		"it has the decision":      {third, &protocol.Decided{Applied: 2}, true},
		"it has trimmed it":        {third, &protocol.Trimmed{Trim: 2, Applied: 2}, true},
		"it is behind":             {third, &protocol.Decided{Applied: 1}, false},
		"its checkpoint is behind": {third, &protocol.Trimmed{Trim: 1, Applied: 1}, false},
		"it only sends a piece":    {third, &protocol.Piece{}, false},
		"it only answers PreVote":  {third, &protocol.PreVoteResponse{}, false},
		"it has another store":     {wiped, &protocol.Decided{Applied: 2}, false},
		"it is not an acceptor":    {proposer, &protocol.Decided{Applied: 2}, false},
		"it is the removed voter":  {removed, &protocol.Decided{Applied: 2}, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := beginRemoval(t, 0)
			r.Hear(r.now, c.from, probeAnswer)
			r.Hear(r.now, c.from, c.answer)
			if got := r.proposed(); got != c.confirms {
				t.Fatalf("proposed: %v", got)
			}
			if c.confirms {
				return
			}
			r.wait(minPatience)
			if err := r.call.Err; !errors.Is(err, membership.ErrConflict) || errors.Is(err, ErrUnknown) || !strings.Contains(err.Error(), ": member 3;") || r.proposed() {
				t.Errorf("error %v; want a conflict that names member 3, and no proposal", err)
			}
		})
	}
}

func TestARemovalThatIsNotDecidedIsCheckedAgain(t *testing.T) {
	r := beginRemoval(t, 0)
	r.Hear(r.now, third, &protocol.Decided{Applied: 2})
	r.Hear(r.now, third, probeAnswer)
	r.wait(minPatience)
	if !r.proposed() {
		t.Fatal("the change was not proposed")
	}
	r.wait(minPatience)
	if r.proposed() || !errors.Is(r.call.Err, ErrUnknown) {
		t.Errorf("error %v; want an unknown outcome, and no further proposal", r.call.Err)
	}
}

func TestARemovalWaitsLongerOnASlowNetwork(t *testing.T) {
	r := beginRemoval(t, 2*minPatience)
	r.wait(3 * minPatience)
	r.Hear(r.now, third, &protocol.Decided{Applied: 2})
	r.Hear(r.now, third, probeAnswer)
	if !r.proposed() {
		t.Errorf("the change was not proposed: %v", r.call.Err)
	}
}
