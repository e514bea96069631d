package sim

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"sort"
	"time"

	"paxos/internal/node"
	"paxos/protocol"
)

// world is the state of one run: the clock, the scheduled events, and all participants.
type world struct {
	options     Options
	plan        plan
	now         time.Duration // since the start of the run
	queue       []event       // the next event is the last one
	events      int           // executed so far
	healed      bool
	healedAfter int // events before all faults ended
	digest      digest
	trace       *trace
	counts      map[string]int
	tally       tally
	hosts       []*host
	quorum      protocol.Quorum // of the first members
	founders    []node.Member   // the first members, as list servers are given them
	decided     protocol.Instance
	observers   int           // so far
	burstUntil  time.Duration // a fault before this time hits a burst

	disputeEnded bool // see replaceMisledProposers

	network   *network
	nemesis   *nemesis
	operator  operator
	oldCopy   *oldCopy    // nil: there is none
	impostors *impostors  // nil: there are none
	onElected func(*host) // nil: no fault waits for a leader
	checker   *checker
	work      *workload
	steady    *steadyRun // nil: the load and the faults are random
	stage     *Stage     // nil: the run is not watched
}

// newWorld creates all participants, without starting them.
func newWorld(o Options) *world {
	w := emptyWorld(o)
	w.plan = newPlan(w.random("plan"), w.random("images"), &w.options)
	w.plan.drawSteady(w.random("steady plan"), &w.options)
	w.plan.drawBursts(w.random("bursts"), &w.options)
	if w.plan.steady() {
		w.steady = &steadyRun{w: w, rng: w.random("steady run")}
	}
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
	w.network = &network{w: w, streams: w.plan.servers}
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
	if w.network.streams {
		return
	}
	for i := range w.plan.proposers {
		w.newHost(protocol.Peer{Role: protocol.RoleProposer, ID: protocol.NodeID(i + 1)})
	}
	for i := range w.plan.learners {
		w.newHost(protocol.Peer{Role: protocol.RoleLearner, ID: protocol.NodeID(i + 1)})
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

// schedule adds an event to the queue. Most events are due soon, so the insertion moves few others.
func (w *world) schedule(e event) {
	later := sort.Search(len(w.queue), func(i int) bool { return w.queue[i].at <= e.at })
	w.queue = slices.Insert(w.queue, later, e)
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
	e := w.queue[len(w.queue)-1]
	w.queue, w.now = w.queue[:len(w.queue)-1], e.at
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
		w.digest.addDatagram(e.packet.data)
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
	case eventLink: // a packet counts once, at its delivery
		e.do()
		return false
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
	eventLink                     // a narrow link has transmitted a packet
)

var kindNames = [...]string{"", "delivery", "turn", "commit", "work", "serve", "action", "timer", "fault", "machine", "link"}

// event is a scheduled event. Events at the same time are executed in the order in
// which they were scheduled.
type event struct {
	at     time.Duration
	kind   kind
	era    int32   // of the host
	host   *host   // of a turn, commit, work, serve or machine event
	packet *packet // of a delivery
	do     func()  // of all other events
}

// random returns a separate random source for one purpose. Draws from other sources do
// not affect it, so one fault can be left out of a run without changing the others.
func (w *world) random(purpose string, numbers ...uint64) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(purpose)) // a hash never fails
	for _, n := range numbers {
		h.Write(binary.LittleEndian.AppendUint64(nil, n))
	}
	return rand.New(rand.NewPCG(w.options.Seed, h.Sum64()))
}
