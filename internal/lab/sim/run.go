package sim

import (
	"cmp"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"paxos/internal/lab/fault"
	"paxos/list"
	"paxos/protocol"
)

// Run executes one run. Equal options give equal results. It panics if
// Options.Check returns an error.
func Run(o Options) *Result {
	if err := o.Check(); err != nil {
		panic(fmt.Sprintf("sim: %v", err))
	}
	w := newWorld(o)
	failure := w.run()
	// Suspended coroutines would leak.
	for _, h := range w.hosts {
		h.follower.abandon()
	}
	return &Result{
		Seed: o.Seed, Shape: w.shape(), Features: w.plan.names(), Acceptors: w.plan.acceptors, Clients: w.plan.clients,
		Steps: cmp.Or(w.healedAfter, w.events), Events: w.events, Simulated: w.now, Hash: w.digest.sum,
		Faults: slices.Clone(w.nemesis.schedule[:w.nemesis.next]), Counts: w.all(), Failure: failure, Applied: w.checker.machine.history(),
	}
}

// shape returns Result.Shape.
func (w *world) shape() string {
	if o := &w.options; o.Shape != "" && o.Shape != ShapeTrims && w.steady == nil && o.Machine == nil {
		return o.Shape
	}
	return w.plan.basicShape()
}

// run carries out all phases and returns the first failed check, nil if there was none.
func (w *world) run() (failure *Failure) {
	return attempt(w, func() {
		w.begin()
		if w.steady != nil {
			w.steady.run()
		} else {
			for w.events < w.options.steps() {
				w.step()
			}
		}
		w.heal()
		w.settle()
		w.compare("after the healing")
		w.restartAll()
		w.settle()
		w.compare("after a restart of all")
		w.runShortage()
		w.compareMachines()
		w.checkNeighbours()
		w.checker.finishHistory()
	})
}

// attempt carries out a part of a run, and returns the check that failed, if any. A panic of the
// production code is a failure, too: it means a broken invariant.
func attempt(w *world, part func()) (failure *Failure) {
	defer func() {
		p := recover()
		if p == errCut { // of a Replay that is closed
			panic(p)
		}
		switch p := p.(type) {
		case nil:
		case failed:
			failure = p.Failure
		default:
			failure = &Failure{Check: "panic", Message: fmt.Sprintf("%v\n%s", p, debug.Stack()), Event: w.events, At: w.now}
		}
	}()
	part()
	return nil
}

// begin starts the hosts within a few milliseconds of each other, then the clients.
func (w *world) begin() {
	for _, h := range w.hosts {
		w.later(upTo(h.rng, 20*time.Millisecond), h.start)
	}
	if w.network.streams {
		w.later(seekEvery, w.seek)
	}
	if w.plan.machine {
		w.later(backupEvery, w.backUp)
	}
	if w.plan.kinds && w.options.allows(fault.Members) {
		w.later(kindsEvery, w.changeKinds)
	}
	if w.plan.trims && w.steady == nil {
		w.later(trimEvery, w.trim)
	}
	w.nemesis.start()
	for n, c := range w.work.clients {
		w.after(time.Duration(n)*time.Millisecond, c.begin)
	}
}

// heal ends all faults. From then on, the cluster must recover.
func (w *world) heal() {
	w.note("all faults end")
	w.healed = true
	w.healedAfter = w.events
	w.plan.rates = rates{}
	// in the order of the schedule, to be deterministic
	for number := range w.nemesis.next {
		w.nemesis.end(number)
	}
	for _, h := range w.hosts {
		h.imageCrash, h.backgroundCrash = imageCrash{}, backgroundCrash{}
		h.start()
	}
	w.work.draining = true
	for _, c := range w.work.clients {
		c.drain()
	}
}

// settleEvents is the maximum number of events between the end of all faults and
// the end of all pending work.
const settleEvents = 300_000

// settle runs events until no work is pending.
func (w *world) settle() {
	if w.settles() || w.replaceMisledProposers() && w.settles() {
		return
	}
	w.fail(checkLiveness, "%d events after all faults ended, at %v, work is still pending: %s; %s", settleEvents, w.now, w.waitsFor(), w.pendingChange())
}

// settles reports whether all pending work ends within settleEvents.
func (w *world) settles() bool {
	for begun := w.events; w.events-begun <= settleEvents; {
		for range 64 {
			w.step()
		}
		if w.waitsFor() == "" && w.pendingChange() == "" {
			return true
		}
	}
	return false
}

// pendingChange describes pending work that waitsFor does not cover: a membership
// change, or a host with a mismatched store that its leader must stop. The two exceptions,
// and the one in missing, are the limits under "Disputed stores" in docs/reference/recovery.md.
func (w *world) pendingChange() string {
	if w.operator.busy() {
		return "a membership change is pending"
	}
	for _, h := range w.hosts {
		if h.up() && h.onNewStore() && !h.disputed && !slices.ContainsFunc(w.hosts, h.mayDoubt) {
			return fmt.Sprintf("%v runs on a new store and was not stopped", h)
		}
	}
	return ""
}

// mayDoubt reports whether a host has decisions to lose, and another store than a leader
// for a third acceptor. It cannot tell which of them belongs to a second cluster, so it waits.
func (h *host) mayDoubt(leader *host) bool {
	if !leader.up() || !leader.leads {
		return false
	}
	for id, store := range h.bindings {
		if theirs, known := leader.bindings[id]; known && id != h.peer.ID && theirs != store {
			return h.process.Applied() > 0
		}
	}
	return false
}

// restartAll stops all processes cleanly, then starts them again.
func (w *world) restartAll() {
	w.note("all processes restart")
	for _, h := range w.hosts {
		h.stop()
	}
	for _, h := range w.hosts {
		h.start()
	}
}

// waitsFor describes pending work after the faults have ended, "" if there is
// none. A run that does not settle fails with this description.
func (w *world) waitsFor() string {
	if open := w.work.waitsFor(); open != "" {
		return open
	}
	for _, h := range w.hosts {
		if open := w.checker.missing(h); open != "" {
			return open
		}
	}
	return ""
}

// missing describes what a host has yet to learn, "" if it is caught up.
func (j *checker) missing(h *host) string {
	top, s := j.log.top, j.stateOf(h)
	compares := j.w.plan.watched && !h.witness
	switch {
	case h.lost || h.gone || !j.participates(h):
		return ""
	case !h.up():
		return fmt.Sprintf("%s is not running", s)
	case h.damage != nil && !h.rejectsLeader():
		return fmt.Sprintf("%s has not repaired its store", s)
	case h.process.Applied() < top:
		return fmt.Sprintf("%s has applied instance %s, and instances up to %s are chosen", s, h.process.Applied(), top)
	case !h.witness && s.stored() < top:
		return fmt.Sprintf("%s has stored the decisions up to instance %s, and has applied %s", s, s.stored(), top)
	case h.peer.Role == protocol.RoleLearner && max(h.fed, h.process.List().Front().First) < j.reference.length():
		return fmt.Sprintf("%s has delivered %d of %d entries", s, h.fed, j.reference.length())
	case h.follower != nil && h.follower.applier.Next() < j.reference.length():
		return fmt.Sprintf("the state machine of %s has applied %d of %d entries", s, h.follower.applier.Next(), j.reference.length())
	case compares && h.health.brought > 0:
		return fmt.Sprintf("%s has not compared the %d entries with which it started", s, h.health.brought)
	case compares && h.health.compared < j.reference.length():
		return fmt.Sprintf("%s has compared %d of %d entries with the other servers", s, h.health.compared, j.reference.length())
	case j.w.plan.trims:
		return j.untrimmed(h)
	}
	return ""
}

// participates reports whether a host still learns decisions. A removed voter does
// not, nor does one that is not on its first store.
func (j *checker) participates(h *host) bool {
	if !h.voter() {
		return true
	}
	return j.stateOf(h).store == 0 && j.members.has(h.peer.ID)
}

// compare checks the replicas after a run has settled: every list must have the entries, sessions
// and members of the reference list, except for the front that an image replaces. when names the
// phase for error messages.
func (w *world) compare(when string) {
	var heads [2]*head
	for _, h := range w.hosts {
		if !h.up() || !w.checker.participates(h) {
			continue
		}
		s := w.checker.stateOf(h)
		if w.plan.watched {
			w.count("states compared by servers", int(h.process.Compared().Agreed))
		}
		w.checker.sameSessions(when, s, h.process.List())
		w.checker.sameMembers(when, s, h.process.Members())
		keeps := 0
		if h.keepsEntries() {
			keeps = 1
			w.checker.sameEntries(when, s, h.process.List().View(), h.process, max(h.process.Images().Kept, h.process.List().Front().Floor)*chunkEntries)
			w.checker.sameValues(when, s, h.process.List().View(), h.process)
		}
		mine := &head{s, h.process.List().AppendHead(nil)}
		if heads[keeps] == nil {
			heads[keeps] = mine
		}
		if other := heads[keeps]; string(other.bytes) != string(mine.bytes) {
			w.fail(checkReplicas, "%s: the lists of %s and of %s differ", when, other.of, s)
		}
	}
}

// head is a list without its chunks, as a process serializes it.
type head struct {
	of    *storeState
	bytes []byte
}

// sameEntries compares the entries from index next on, in the database and in memory.
func (j *checker) sameEntries(when string, s *storeState, v list.View, older list.ChunkSource, next uint64) {
	next, err := j.compareEntries(checkReplicas, fmt.Sprintf("%s: %s", when, s), v, older, next)
	if err != nil {
		j.fail(checkReplicas, "%s: %s cannot read its own list: %v", when, s, err)
	}
	if next != j.reference.length() {
		j.fail(checkReplicas, "%s: %s has %d entries, but %d were decided", when, s, next, j.reference.length())
	}
}

// compareEntries fails a check unless the entries of v from index next on are the decided ones.
// It returns the index after them. whose describes the list.
func (j *checker) compareEntries(check, whose string, v list.View, older list.ChunkSource, next uint64) (uint64, error) {
	err := v.Read(next, older, func(first uint64, _ int, block []byte) error {
		for index, payload := range list.Entries(first, block) {
			if index != next || !j.reference.has(index, payload) {
				j.fail(check, "%s has another entry %d than was decided", whose, index)
			}
			next++
		}
		return nil
	})
	return next, err
}

// sameSessions compares the sessions in the order of their ids, so that it always
// reports the same difference first.
func (j *checker) sameSessions(when string, s *storeState, l *list.State) {
	if l.Sessions() != len(j.reference.sessions) || l.Applied() != j.reference.applied {
		j.fail(checkReplicas, "%s: %s has %d sessions at instance %s, want %d at %s",
			when, s, l.Sessions(), l.Applied(), len(j.reference.sessions), j.reference.applied)
	}
	for id := protocol.SessionID(1); id < j.reference.next; id++ {
		a := j.reference.sessions[id]
		last, known := l.Session(id)
		nonce, _ := l.Nonce(id)
		if known != (a != nil) || known && (last != a.last || nonce != a.nonce) {
			j.fail(checkReplicas, "%s: %s has another session %d than was decided", when, s, id)
		}
	}
}

func (j *checker) sameMembers(when string, s *storeState, m list.Members) {
	e := &j.members
	if m.Epoch != e.epoch || m.Changing() != e.changing || votersOf(protocol.IDs(m.Voters)) != votersOf(e.voters) ||
		votersOf(protocol.IDs(m.Learners)) != votersOf(e.learners) || m.Next != e.next {
		j.fail(checkReplicas, "%s: %s has the members %v of epoch %d, want %v of epoch %d",
			when, s, protocol.IDs(m.Voters), m.Epoch, e.voters, e.epoch)
	}
}
