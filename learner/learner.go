package learner

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"

	"paxos/internal/base/scratch"
	"paxos/protocol"
)

// Learner is the core of one learner. It is not safe for concurrent use.
type Learner struct {
	cfg      Config
	rand     *rand.Rand
	bindings *protocol.StoreBindings

	members        protocol.Membership // determines who votes
	reconfigurable bool                // the voters can change: Configure was called
	applied        protocol.Instance   // the last instance passed to Applied
	horizon        protocol.Instance   // the voters are known up to here

	next        protocol.Instance   // the first undelivered instance
	open        scratch.Ring[slot]  // next and the instances above it
	top         protocol.Instance   // the highest instance in open that was accessed
	heldBytes   int                 // bytes of the undelivered values in open
	marked      protocol.CommitMark // the last CommitMark, as far as it was processed
	watermark   protocol.Instance   // the highest instance known to be decided
	highestSeen protocol.Instance   // the highest instance known to be proposed
	meanSize    int                 // the mean size of recently delivered values, in bytes; 0: there were none
	recent      cache               // delivered values, for peers that ask for them

	repair     repair
	trimReport trimReport

	stats Stats
}

// trimReport is a peer's report that it no longer has the instances that this learner needs.
type trimReport struct {
	peer protocol.Peer
	trim protocol.Instance
}

// Stats contains counters since the start and current sizes.
type Stats struct {
	Decided      uint64 // instances delivered
	Asked        uint64 // Asks sent
	Answered     uint64 // pages of decisions sent to others
	Dropped      uint64 // values dropped for lack of space
	NonMembers   uint64 // Accepted from processes that are not members, or without a store
	Unknown      uint64 // spans of votes on instances whose voters are not known yet
	PinConflicts uint64 // Accepted from another store than the bound one
	Conflicts    uint64 // second values for an instance in one ballot: a proposer violated rule 3
	HeldBytes    int    // current size of undelivered values
	CacheBytes   int    // current size of cached values
}

// New returns a learner for a process whose durable state
// is at instance applied (0: empty), with restored bindings.
func New(cfg Config, applied protocol.Instance, bindings []protocol.StoreBinding) *Learner {
	cfg = cfg.withDefaults()
	l := &Learner{
		cfg: cfg, rand: rand.New(rand.NewPCG(cfg.Seed, 0)),
		members: protocol.Unchanging(cfg.Quorum), applied: applied, horizon: math.MaxUint64,
		next: applied + 1, watermark: applied, open: scratch.Ring[slot]{Slots: make([]slot, minSlots)},
		recent: newCache(cfg.CacheBytes, applied), bindings: cfg.Pins.With(bindings),
	}
	l.repair.start(l)
	return l
}

// Step handles a message, also one from another core of its own process. It ignores messages that are not for a
// learner. Decisions refer to the bytes of m, so the caller must never reuse the buffer that m was decoded from.
func (l *Learner) Step(now protocol.Time, from protocol.Sender, m protocol.Message, out *protocol.Output) {
	switch m := m.(type) {
	case *protocol.Accept:
		l.accept(m) // an Accepted names only a ballot, so the value comes from here
		l.repair.hearLeader(l, now, m.Ballot, m.Mark.Last)
	case *protocol.Accepted:
		l.accepted(from, m, out)
	case *protocol.Heartbeat:
		l.watermark = max(l.watermark, m.Decided) // decided, but with unknown values
		l.learnBindings(m.Pins, out)
		l.mark(m.Mark)
		l.repair.hearLeader(l, now, m.Ballot, m.Decided)
		// The timer detects a queue by comparing a round trip with the quickest one. So the first Ping
		// leaves early: if it met a queue, that delay would count as normal.
		if unmeasured := !l.cfg.Reliable && !l.repair.pinged; unmeasured && len(l.cfg.Peers) > 0 {
			l.repair.ping(l, now, out)
		}
	case *protocol.Decided:
		l.decided(m, out)
		l.repair.answered(now, from.Peer, m)
	case *protocol.Ping:
		l.onPing(now, from.Peer, m, out)
		return
	case *protocol.LinkReport:
		if l.cfg.Reliable && slices.Contains(l.cfg.Peers, from.Peer) {
			l.repair.contacts[from.Peer] = contact{at: now, applied: m.Applied}
		}
		return
	case *protocol.Trimmed:
		l.trimmed(now, from, m)
	case *protocol.Ask:
		l.repair.overhear(l, now, m)
		l.serve(from, m, out)
		return
	default:
		return
	}
	l.deliver(out)
	l.repair.reschedule(l, now, out)
}

// onPing answers a peer's Ping, or measures the round trip of this learner's own.
func (l *Learner) onPing(now protocol.Time, from protocol.Peer, m *protocol.Ping, out *protocol.Output) {
	if asked := !m.Answer && m.Target == l.cfg.Self.Peer; asked {
		out.SendTo(from, &protocol.Ping{Token: m.Token, At: m.At, Answer: true})
	}
	if answered := m.Answer && m.Token == l.cfg.Seed && m.At <= now; answered {
		l.repair.timer.Probed(now.Sub(m.At))
	}
}

// Tick performs the actions that are due at now.
func (l *Learner) Tick(now protocol.Time, out *protocol.Output) {
	l.deliver(out)
	l.repair.reschedule(l, now, out)
	l.repair.tick(l, now, out)
}

// Deadline returns when Tick must be called next. It
// returns false if only a message can cause progress.
func (l *Learner) Deadline() (protocol.Time, bool) {
	if l.open.At(l.next).decided || l.repair.need > l.next && l.repair.coming == 0 { // after Advance or Expect
		return 0, true
	}
	return l.repair.at, l.repair.armed
}

// Resend reports that messages to or from a peer were lost, so the learner does not wait for its answer.
func (l *Learner) Resend(now protocol.Time, id protocol.NodeID) {
	maps.DeleteFunc(l.repair.contacts, func(p protocol.Peer, _ contact) bool { return p.ID == id })
	if l.repair.request.to.ID == id {
		l.repair.abandon(l, now)
	}
}

// Next returns the first undelivered instance.
func (l *Learner) Next() protocol.Instance { return l.next }

// Watermark returns the highest instance that is known to be decided.
func (l *Learner) Watermark() protocol.Instance { return l.watermark }

// PerRequest returns how many instances the learner requests at once, at most, if they are like the recent ones.
func (l *Learner) PerRequest() protocol.Instance {
	return protocol.Instance(l.instancesIn(l.mostAsked()))
}

// Stats returns the counters.
func (l *Learner) Stats() Stats {
	s := l.stats
	s.HeldBytes, s.CacheBytes = l.heldBytes, l.recent.bytes
	return s
}

// Expect reports that a peer's checkpoint of instance i is being fetched, or none if i is 0.
// The learner requests the later instances meanwhile, because the peers keep them only for a while.
func (l *Learner) Expect(i protocol.Instance) { l.repair.coming = i }

// Advance skips to the instance after to, because a peer's checkpoint of instance to was
// installed durably. It does nothing if the learner is already there. Skipped instances
// are never delivered; available decisions after them are delivered by the next Tick.
func (l *Learner) Advance(to protocol.Instance) {
	if to < l.next {
		return
	}
	for i := l.next; i <= min(to, l.top); i++ {
		l.release(l.open.At(i))
	}
	l.next = to + 1
	l.Applied(to)
	l.watermark = max(l.watermark, to)
	l.recent = newCache(l.cfg.CacheBytes, to)
	l.repair.findNeed(l)
	l.repair.restart(l)
	l.repair.upTo, l.repair.armed = 0, false
}

// Checkpointed records that the state up to i is durable in this process. A peer
// that needs an older decision can get a checkpoint instead, so the cache may drop it.
func (l *Learner) Checkpointed(i protocol.Instance) { l.recent.checkpointed(i) }

// DropCache releases the cached decisions that a checkpoint covers.
func (l *Learner) DropCache() { l.recent.evictTo(0) }

// Behind reports that no peer has supplied the next instance, and that peer no
// longer has it: everything up to trim must be fetched from it as a checkpoint.
func (l *Learner) Behind() (peer protocol.Peer, trim protocol.Instance, behind bool) {
	return l.trimReport.peer, l.trimReport.trim, l.trimReport.trim >= l.next && l.repair.exhausted(l)
}

// trimmed handles a Trimmed message. It shows that the peer no longer
// has the next instance only if the peer was asked: acceptors also send
// Trimmed to proposers, and may still have the decision in their cache.
func (l *Learner) trimmed(now protocol.Time, from protocol.Sender, m *protocol.Trimmed) {
	l.watermark = max(l.watermark, m.Applied)
	asked := l.repair.upTo > 0 && slices.Contains(l.repair.asked, from.Peer) // and there was no progress since
	if m.Trim >= l.repair.need && asked {
		l.trimReport = trimReport{from.Peer, m.Trim}
		l.repair.trimmed(l, from.Peer)
	} else if q := &l.repair.request; l.cfg.Reliable && q.open && q.to == from.Peer {
		l.repair.abandon(l, now) // no other answer follows
	}
}

// deliver outputs decisions strictly in instance order.
func (l *Learner) deliver(out *protocol.Output) {
	for s := l.open.At(l.next); s.decided; s = l.open.At(l.next) {
		out.Decided = append(out.Decided, protocol.Decision{Instance: l.next, Value: s.value})
		l.recent.push(s.value)
		l.meanSize = cmp.Or(l.meanSize, len(s.value), 1)
		l.meanSize += (len(s.value) - l.meanSize) / 8
		l.release(s)
		l.next++
		l.stats.Decided++
	}
}

// release empties a slot.
func (l *Learner) release(s *slot) {
	l.heldBytes -= s.bytes
	*s = slot{}
}

// gap reports whether missing instances are known to exist.
func (l *Learner) gap() bool { return l.repair.need <= l.watermark || l.repair.need < l.highestSeen }
