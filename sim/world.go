package sim

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"

	"paxos/node"
	"paxos/protocol"
)

// world is the state of one run: the clock, the scheduled events, and all participants.
type world struct {
	options   Options
	plan      plan
	now       time.Duration // since the start of the run
	queue     queue
	serial    uint64
	events    int // executed so far
	healed    bool
	digest    digest
	trace     *trace
	counts    map[string]int
	tally     tally
	hosts     []*host
	quorum    protocol.Quorum // of the first members
	founders  []node.Member   // the first members, as list servers are given them
	decided   protocol.Instance
	observers int // so far

	network  *network
	nemesis  *nemesis
	operator operator
	checker  *checker
	work     *workload
	stage    *Stage // nil: the run is not watched
}

// newWorld creates all participants, without starting them.
func newWorld(o Options) *world {
	w := emptyWorld(o)
	w.plan = newPlan(w.random("plan"), w.random("images"), &w.options)
	w.populate()
	w.checker = newChecker(w)
	return w
}

func emptyWorld(o Options) *world {
	w := &world{options: o, counts: map[string]int{}, tally: tally{steps: map[string]int{}}}
	if o.Trace != nil {
		w.trace = &trace{out: o.Trace}
	}
	return w
}

// populate creates the participants of the plan.
func (w *world) populate() {
	w.network = &network{w: w, streams: w.plan.streams()}
	w.operator.w = w
	w.createHosts()
	w.nemesis = newNemesis(w)
	w.work = newWorkload(w)
}

// createHosts creates the hosts of the plan.
func (w *world) createHosts() {
	voter := protocol.RoleAcceptor
	if w.network.streams {
		voter = protocol.RoleServer
	}
	var ids []protocol.NodeID
	for i := range w.plan.acceptors {
		id := protocol.NodeID(i + 1)
		ids = append(ids, id)
		w.founders = append(w.founders, node.Member{ID: id, Address: fmt.Sprintf("founder-%d", id), Voter: true})
	}
	quorum, err := protocol.NewQuorum(ids...)
	if err != nil {
		panic(fmt.Sprintf("sim: %v", err))
	}
	w.quorum = quorum
	for _, id := range ids {
		w.newHost(protocol.Peer{Role: voter, ID: id}).founder = true
	}
	if !w.network.streams {
		w.addHosts(protocol.RoleProposer, w.plan.proposers)
		w.addHosts(protocol.RoleLearner, w.plan.learners)
	}
}

func (w *world) addHosts(role protocol.Role, n int) {
	for i := range n {
		w.newHost(protocol.Peer{Role: role, ID: protocol.NodeID(i + 1)})
	}
}

// after schedules do as a client's event, in d from now.
func (w *world) after(d time.Duration, do func()) {
	w.schedule(event{at: w.now + max(d, 0), kind: eventAction, do: do})
}

// later is like after, for the network and the hosts.
func (w *world) later(d time.Duration, do func()) {
	w.schedule(event{at: w.now + d, kind: eventTimer, do: do})
}

func (w *world) schedule(e event) {
	w.serial++
	e.serial = w.serial
	w.queue.push(e)
}

// count adds to a counter of Result.Counts.
func (w *world) count(what string, n int) { w.counts[what] += n }

// failed is the panic value that ends a run after a failed check.
type failed struct{ *Failure }

// fail ends the run because a check failed.
func (w *world) fail(check, format string, args ...any) {
	panic(failed{&Failure{Check: check, Message: fmt.Sprintf(format, args...), Event: w.events, At: w.now}})
}

// note adds a line to the trace, if there is one.
func (w *world) note(format string, args ...any) {
	if w.trace != nil {
		w.trace.note(format, args...)
	}
}

// step runs the next event.
func (w *world) step() {
	e := w.queue.pop()
	w.now = e.at
	if w.trace != nil {
		w.trace.header = fmt.Sprintf("%8d %14s %-8s", w.events+1, w.now, kindNames[e.kind])
	}
	if !w.execute(e) {
		return
	}
	w.events++
	w.digest.add(uint64(e.at)<<4 | uint64(e.kind))
	switch {
	case e.host != nil:
		w.digest.add(uint64(e.host.peer.Role)<<32 | uint64(e.host.peer.ID))
	case e.packet != nil:
		w.digest.add(e.packet.to.key)
		w.digest.add(content(e.packet.data))
	}
	w.stage.stepped()
}

// execute runs an event. It returns false if the event has become obsolete since
// it was scheduled; obsolete events are not counted.
func (w *world) execute(e event) bool {
	switch e.kind {
	case eventDelivery:
		return w.network.arrive(e.packet)
	case eventTurn, eventCommit, eventWork, eventServe, eventMachine:
		return e.host.execute(e)
	}
	e.do()
	return true
}

// kind is the type of an event.
type kind uint8

const (
	eventDelivery kind = iota + 1 // a datagram reaches an endpoint
	eventTurn                     // a process takes a turn
	eventCommit                   // its disk has committed a group
	eventWork                     // its worker has finished a job
	eventServe                    // it has answered checkpoint requests
	eventAction                   // a client acts
	eventTimer                    // a timer of the network or a host expires
	eventFault                    // a fault begins or ends
	eventMachine                  // its state machine continues
)

var kindNames = [...]string{"", "delivery", "turn", "commit", "work", "serve", "action", "timer", "fault", "machine"}

// event is a scheduled event. Events at the same time are executed in the order in
// which they were scheduled.
type event struct {
	at     time.Duration
	serial uint64
	kind   kind
	era    int32   // of the host
	host   *host   // of a turn, commit, work, serve or machine event
	packet *packet // of a delivery
	do     func()  // of all other events
}

func (e *event) before(o *event) bool {
	return e.at < o.at || e.at == o.at && e.serial < o.serial
}

// queue is a priority queue, the next event first. It is a 4-ary heap, which is
// flatter than a binary one.
type queue struct{ heap []event }

func (q *queue) push(e event) {
	q.heap = append(q.heap, e)
	i := len(q.heap) - 1
	for i > 0 {
		up := (i - 1) / 4
		if !e.before(&q.heap[up]) {
			break
		}
		q.heap[i] = q.heap[up]
		i = up
	}
	q.heap[i] = e
}

func (q *queue) pop() event {
	first := q.heap[0]
	n := len(q.heap) - 1
	last := q.heap[n]
	q.heap[n] = event{}
	if q.heap = q.heap[:n]; n > 0 {
		q.sink(last)
	}
	return first
}

// sink restores the heap with e in place of the removed first event.
func (q *queue) sink(e event) {
	i, n := 0, len(q.heap)
	for {
		least := 4*i + 1
		if least >= n {
			break
		}
		for c := least + 1; c < min(4*i+5, n); c++ {
			if q.heap[c].before(&q.heap[least]) {
				least = c
			}
		}
		if !q.heap[least].before(&e) {
			break
		}
		q.heap[i] = q.heap[least]
		i = least
	}
	q.heap[i] = e
}

// random returns a separate random source for one purpose. Draws from other sources do
// not affect it, so one fault can be left out of a run without changing the others.
func (w *world) random(purpose string, numbers ...uint64) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(purpose)) // a hash never fails
	var b [8]byte
	for _, n := range numbers {
		for i := range b {
			b[i] = byte(n >> (8 * i))
		}
		h.Write(b[:])
	}
	return rand.New(rand.NewPCG(w.options.Seed, h.Sum64()))
}
