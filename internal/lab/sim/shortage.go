package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/lab/fault"
	"paxos/internal/node"
	"paxos/protocol"
)

// shortage is a last phase of some runs. Disks fall below their reserves, in turn or together, and a minority loses
// power, while the clients work. No other fault happens, so it can check what the cluster must still do meanwhile.
type shortage struct {
	w      *world
	rng    *rand.Rand
	voters []*host
	others []*host // proposers and learners
}

const (
	shortageMoves = 6
	// shortageCalm covers a measurement of the space, a hand-over, and a client's longest call.
	shortageCalm = 4 * time.Second
	// shortagePatience also covers elections that are won by servers that cannot catch up.
	shortagePatience = 20 * time.Second
)

// runShortage runs the phase, if the seed selects it.
func (w *world) runShortage() {
	s := shortage{w: w, rng: w.random("shortage")}
	if w.steady != nil || w.plan.gap[fault.FullDisk] == 0 || s.rng.IntN(3) > 0 {
		return
	}
	via := w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.up() && w.checker.participates(h) })]
	members := via.process.Members()
	if members.Changing() || slices.ContainsFunc(members.Learners, func(m protocol.Member) bool { return m.Kind != protocol.KindLearner }) {
		return // the voters may change
	}
	for _, m := range members.Voters {
		s.voters = append(s.voters, w.hostOf(m.ID))
	}
	if slices.ContainsFunc(s.voters, func(h *host) bool { return !h.up() || h.lacksStore() || h.disputed }) {
		return // the faults have left a voter that does not count
	}
	s.others = slices.DeleteFunc(slices.Clone(w.hosts), func(h *host) bool { return h.peer.Role.Votes() || !untroubled(h) })
	w.count("shortages of space", 1)
	w.plan.think = max(w.plan.think, 50*time.Millisecond*time.Duration(w.plan.clients))
	w.work.resume()
	for range shortageMoves {
		s.move()
		s.moveOtherRoles()
		s.runFor(shortageCalm, func() bool { return false })
		s.check()
	}
	for _, h := range slices.Concat(s.voters, s.others) {
		h.holds = 0
		h.repair()
	}
	w.work.draining = true
	for _, c := range w.work.clients {
		if c, ok := c.(*rolesClient); ok {
			c.drain()
		}
	}
	w.settle()
	w.compare("after a shortage of space")
}

// runFor runs until a condition holds, and reports whether that was in time.
func (s *shortage) runFor(limit time.Duration, holds func() bool) bool {
	for end := s.w.now + limit; s.w.now < end && !holds(); {
		s.w.step()
	}
	return holds()
}

func (s *shortage) those(is func(*host) bool) []*host {
	return slices.DeleteFunc(slices.Clone(s.voters), func(h *host) bool { return !is(h) })
}

func (s *shortage) move() {
	h := pick(s.rng, s.voters...)
	// Beside a witness, a server may have the only copy.
	spare := 2*(len(s.those(running))-1) > len(s.voters) && (h.witness || len(s.those((*host).keepsEntries)) == len(s.voters))
	switch {
	case !h.up():
		h.release()
	case spare && s.rng.IntN(3) == 0:
		h.hold()
		h.crash()
	case !s.w.plan.servers && s.rng.IntN(4) == 0:
		for _, h := range s.those(running) {
			h.setLow(true)
		}
	default:
		s.changeSpace(h)
	}
}

// moveOtherRoles restarts a proposer or a learner, or changes the space of a learner.
func (s *shortage) moveOtherRoles() {
	if len(s.others) == 0 {
		return
	}
	switch h := pick(s.rng, s.others...); {
	case !h.up():
	case h.keepsEntries() && s.rng.IntN(3) > 0:
		s.changeSpace(h)
	default:
		h.crash()
		h.startSoon()
	}
}

func (s *shortage) changeSpace(h *host) { h.setLow(!h.storeFault.lowSpace || s.rng.IntN(3) > 0) }

func (h *host) setLow(low bool) {
	h.storeFault.lowSpace = low
	h.w.note("%v is below its reserve: %t", h, low)
	h.wakeSoon()
}

// check checks that a majority with room takes commands, and that any majority takes reads and trims.
func (s *shortage) check() {
	w := s.w
	if roomy := s.those(untroubled); 2*len(roomy) > len(s.voters) {
		s.wantCommand("a command", roomy, nil)
		return
	}
	w.count("shortages of a majority", 1)
	s.wantCommand("a refusal", s.those(running), node.ErrFull)
	s.want("a read", s.those(running), nil, func(h *host) *call { return h.process.Read() })
	// The first trim needs the consent of all members.
	if t := &w.checker.trims; t.first > 0 {
		before := t.first + s.rng.Uint64N(w.checker.reference.values()-t.first+1)
		t.requested = append(t.requested, before)
		answered := w.checker.requests(firstSetting(before))
		s.want("a trim", s.those(running), nil, func(h *host) *call { return h.process.TrimList(before) })
		answered(nil)
	}
}

// wantCommand checks the result of a new client's command. A client of the roles
// is not refused: it must hear why it waits, and have its command applied in the end.
func (s *shortage) wantCommand(what string, servers []*host, result error) {
	w := s.w
	if w.plan.servers {
		s.want(what, servers, result, s.command)
		return
	}
	single := &workload{w: w, draining: true}
	c := &rolesClient{clientBase: clientBase{l: single, number: len(w.work.clients) + 1, rng: s.rng}}
	w.work.clients = append(w.work.clients, c)
	c.begin()
	hasResult := c.done
	if result != nil {
		hasResult = func() bool { return c.heardFull && !c.done() }
	}
	if !s.runFor(shortagePatience, hasResult) {
		s.fail(what, c.state())
	}
}

// command begins a command that adds no value.
func (s *shortage) command(h *host) *call {
	nonce := drawNonce(s.rng)
	s.w.checker.newSubmitter("a probe", nonce)
	return h.process.OpenSession(nonce)
}

// want calls servers or observers, as a client does, until one gives the result.
func (s *shortage) want(what string, servers []*host, result error, begin func(*host) *call) {
	var err error
	for end := s.w.now + shortagePatience; s.w.now < end; {
		h := pick(s.rng, servers...)
		timeout := 2 * time.Second
		if !s.w.plan.servers {
			h = s.w.newObserver()
			timeout = shortagePatience // it must catch up first, and tries all acceptors by itself
		}
		c := begin(h)
		h.wakeSoon()
		s.runFor(timeout, c.Done)
		c.Withdraw()
		h.dismissObserver()
		if err = c.Err(); errors.Is(err, result) && !errors.Is(err, node.ErrFullHere) {
			return
		}
		s.runFor(100*time.Millisecond, func() bool { return false })
	}
	s.fail(what, err)
}

func (s *shortage) fail(what string, why any) {
	s.w.fail(checkLiveness, "of the voters %v, %v run and %v have room, but %s does not come about: %v", s.voters, s.those(running), s.those(untroubled), what, why)
}

// resume makes the clients work again after they have finished.
func (l *workload) resume() {
	l.draining = false
	for _, c := range l.clients {
		switch c := c.(type) {
		case *rolesClient:
			c.last = false
			c.think()
		case *serversClient:
			c.ended = false
			c.lastAcked = false
			c.later()
		}
	}
}
