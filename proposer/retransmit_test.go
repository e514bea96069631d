package proposer

import (
	"slices"
	"testing"
	"time"

	"paxos/protocol"
)

// recovering is a new leader that proposes many small instances again. Acceptors 1 and 2 read its
// messages from a queue, in order.
type recovering struct {
	p     *Proposer
	list  *listModel
	now   protocol.Time
	queue []protocol.Message
}

const recoveredInstances = 100

func newRecovering(t *testing.T) *recovering {
	r := &recovering{list: newListModel()}
	r.p = preparing3(t, Config{}, r.list)
	last := []protocol.Vote{{Instance: recoveredInstances}} // the instances before it get no-ops
	for id := 1; id <= 2; id++ {
		r.p.Step(0, storeOf(id), &protocol.Promise{Ballot: r.p.Ballot(), From: 1, Votes: last}, new(protocol.Output))
	}
	return r
}

// step lets a millisecond pass.
func (r *recovering) step() {
	var out protocol.Output
	r.now = r.now.Add(time.Millisecond)
	r.p.Tick(r.now, &out)
	r.p.Flush(r.now, &out)
	for _, s := range out.Now {
		r.queue = append(r.queue, s.Msg)
	}
	for r.p.Leading() && r.p.applied+1 < r.p.lead.first {
		r.p.Applied(r.now, r.p.applied+1, r.list.apply(nil), new(protocol.Output))
	}
}

// answer has the acceptors answer the oldest n messages.
func (r *recovering) answer(n int) {
	for ; n > 0 && len(r.queue) > 0; n, r.queue = n-1, r.queue[1:] {
		var reply protocol.Message
		switch m := r.queue[0].(type) {
		case *protocol.Accept:
			reply = &protocol.Accepted{Ballot: m.Ballot, Spans: []protocol.Span{{First: m.Instance, Last: m.Instance}}}
		case *protocol.Heartbeat:
			reply = &protocol.HeartbeatAck{Ballot: m.Ballot, Round: m.Round, Applied: m.Decided}
		}
		for id := 1; id <= 2; id++ {
			r.p.Step(r.now, storeOf(id), reply, new(protocol.Output))
		}
	}
}

// If a leader repeats all that is unanswered, the copies delay its heartbeats until it is deposed. Its
// successor proposes the same instances again, and the cluster never recovers.
func TestSlowAcceptorsAreNotFlooded(t *testing.T) {
	for _, pause := range []int{0, 300} { // milliseconds until the acceptors read for the first time
		r := newRecovering(t)
		for ms := 1; r.p.applied < recoveredInstances && ms < 5000; ms++ {
			if r.step(); ms > pause && ms%10 == 0 {
				r.answer(1)
			}
		}
		if again := r.p.Stats().Retransmitted; !r.p.admitting() || again > recoveredInstances {
			t.Errorf("pause of %d ms: %s, applied %d; %d Accepts were retransmitted, although none was lost", pause, r.p.state, r.p.applied, again)
		}
	}
}

func TestALostWindowIsRepeatedAsSoonAsItsEndIsAnswered(t *testing.T) {
	r := newRecovering(t)
	for range 400 {
		r.step()
		r.queue = nil
	}
	for r.p.lead.lastSettled < recoveredInstances && r.p.Leading() {
		r.step()
		r.answer(len(r.queue))
	}
	for end := r.now.Add(2 * r.p.cfg.retransmitMin); r.now < end; {
		r.step()
		r.answer(len(r.queue))
	}
	if r.p.applied != recoveredInstances {
		t.Errorf("applied %d of %d instances", r.p.applied, recoveredInstances)
	}
}

func TestTheFirstOpenInstanceIsRepeatedIfTheLastOnesGetNoAnswer(t *testing.T) {
	r := newRecovering(t)
	r.step()
	r.queue = nil
	for range 400 {
		r.step()
		r.queue = slices.DeleteFunc(r.queue, func(m protocol.Message) bool {
			accept, ok := m.(*protocol.Accept)
			return ok && accept.Instance > recoveredInstances/2
		})
		r.answer(len(r.queue))
	}
	if r.p.applied == 0 {
		t.Error("nothing was decided")
	}
}

// Each Prepare is answered with a page of votes. On a slow link, the answers to needless repetitions
// would delay the next page until the candidate gives up.
func TestPhase1CompletesOnASlowLink(t *testing.T) {
	for _, msPerPage := range []int{60, 300} {
		runPhase1(t, msPerPage)
	}
}

func runPhase1(t *testing.T, msPerPage int) {
	const pages = 20
	p := preparing3(t, Config{}, newListModel())
	asked := map[protocol.NodeID][]protocol.Instance{1: {firstPage}, 2: {firstPage}}
	requests := 0
	for ms := 1; p.state == preparing && ms < 15*pages*msPerPage; ms++ {
		now := protocol.Time(0).Add(time.Duration(ms) * time.Millisecond)
		var out protocol.Output
		for id := protocol.NodeID(1); id <= 2 && ms%msPerPage == 0; id++ {
			if len(asked[id]) > 0 {
				from := asked[id][0]
				asked[id] = asked[id][1:]
				p.Step(now, storeOf(int(id)), &protocol.Promise{Ballot: p.Ballot(), From: from, Next: (from + 1) % (pages + 1)}, &out)
			}
		}
		p.Tick(now, &out)
		p.Flush(now, &out)
		held := out.TakeHeld()
		for _, s := range append(out.Now, held.Release()...) {
			for id := range asked {
				if m, ok := s.Msg.(*protocol.Prepare); ok && (m.Target == 0 || m.Target == id) {
					asked[id] = append(asked[id], m.From)
					requests++
				}
			}
		}
	}
	if !p.Leading() {
		t.Errorf("%d ms for a page: %s after %d requests for 2 x %d pages", msPerPage, p.state, requests, pages)
	}
}

// A candidate that waits longer is less likely to get its promises through a network that loses datagrams.
func TestOnlyLatePagesMakeTheNextCandidacyWaitLonger(t *testing.T) {
	for late, want := range map[time.Duration]time.Duration{time.Millisecond: 8 * time.Millisecond, time.Second: 64 * time.Millisecond} {
		p := preparing3(t, Config{}, newListModel())
		var out protocol.Output
		p.Step(p.preparedAt, protocol.Sender{}, &protocol.Prepare{Ballot: protocol.Ballot{Round: 9, Proposer: 2}}, &out) // a rival wins
		for id := 1; id <= 3; id++ {
			p.Step(p.preparedAt.Add(late), storeOf(id), &protocol.Promise{Ballot: p.Ballot(), From: firstPage}, &out)
		}
		if p.pageWait != want {
			t.Errorf("after promises that took %v: %v, want %v", late, p.pageWait, want)
		}
	}
}
