package sim

import (
	"errors"
	"math"
	"math/rand/v2"
	"time"

	"paxos/internal/node"
	"paxos/internal/transport/sleep"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
	"paxos/wal"
)

// host is a machine with a network interface, disks, a clock, and a process that
// starts and stops.
type host struct {
	w          *world
	peer       protocol.Peer
	end        *endpoint
	disk       *disk
	clock      clock
	sleep      sleep.Node             // of the process; see hosts.go
	journal    *wal.Journal           // the same
	neighbours [neighbours]*neighbour // the same; nil: it does not run
	rng        *rand.Rand             // of its disk and processor
	founder    bool                   // it was created at the start of the run
	witness    bool                   // it runs a member of protocol.KindWitness

	// process is nil while nothing runs. life counts the processes that have run here, from 1.
	process *process
	life    int
	era     int32 // changes when a process starts or ends; events of an earlier era are dropped
	store   int   // number of the current store, from 0; a wiped disk gets a new one
	stores  int   // number of stores it has had
	ended   error // the error that stopped the last process; nil: none
	lost    bool  // its store is permanently lost or refused; nothing runs here any more
	gone    bool  // removed from the cluster and shut down

	decidedAtEnd protocol.Instance // world.decided when the last process ended

	formatted bool // the store was opened once, so it must exist from then on
	holds     int  // number of faults that keep it down
	leads     bool

	touched    bool          // something arrived since the last turn
	turnAt     time.Duration // time of the next turn; 0: none
	busy       time.Duration // the processor is busy until then
	paused     time.Duration // the machine is paused until then
	workFrom   time.Duration // the worker finishes no job before then
	committing bool          // a commit is in progress
	working    bool
	serving    bool
	going      bool      // the state machine is running
	suspended  bool      // the machine is paused until Stage.Resume
	postponed  []kind    // events of the suspended machine
	slow       int       // factor of the disk's latency
	follower   *follower // nil: the process has no state machine
	health     health    // of the process; see unhealthy.go
	nomination nomination
	imageCrash imageCrash
	fetching   imageFetch

	backgroundCrash backgroundCrash

	storeFault storeFault
	damage     *damage  // nil: the store is whole
	wrongAt    []uint64 // the positions at which its machine has reported a wrong checksum, in any life
	wasDamaged bool     // at any time
	rate       float64  // of its clock
	fed        uint64   // entries that a learner has delivered
	output     output
	bindings   map[protocol.NodeID]protocol.StoreID // as recorded in its store
	newStores  []protocol.StoreID                   // those after its first, if it votes
	boundAs    protocol.StoreID                     // the first store that another voter or a proposer has bound for it
	disputed   bool                                 // one has bound another store; a leader may remember that, even if that voter is gone
	seedIDs    []protocol.NodeID                    // members that it was given as seeds
	observer   bool                                 // only changes the members; not checked
	impostor   bool                                 // runs on a wiped disk in place of another host; not checked
	states     []*storeState                        // of the checker: one for each of its stores
	waiting    []*request                           // unanswered requests of the clients
}

// up reports whether a process runs here. It may be paused.
func (h *host) up() bool { return h.process != nil }

// checked reports whether the host belongs to the cluster that the checker watches.
func (h *host) checked() bool { return !h.observer && !h.impostor }

// time returns the time on the process's clock.
func (h *host) time() protocol.Time { return h.clock.at(h.awake()) }

// awake returns the simulated time without the sleeps of the process.
func (h *host) awake() time.Duration { return h.sleep.Clock(h.w.now) }

// voter reports whether the host runs an acceptor.
func (h *host) voter() bool { return h.peer.Role.Votes() }

// roles returns the hosts with a role, in order of their ids.
func (w *world) roles(r protocol.Role) []*host {
	var found []*host
	for _, h := range w.hosts {
		if h.peer.Role == r {
			found = append(found, h)
		}
	}
	return found
}

// wakeSoon schedules a turn after a local request.
func (h *host) wakeSoon() {
	if !h.touched {
		h.touched = true
		h.wake(h.w.now + wakeDelay)
	}
}

// arrived schedules a turn after a datagram has arrived, or after another event
// if data is nil. Datagrams that arrive shortly after it are handled in the same turn.
func (h *host) arrived(data []byte) {
	h.sleep.Arrived(h.w.now, data)
	if !h.touched {
		h.touched = true
		h.wake(h.w.now + wakeDelay + upTo(h.rng, wakeJitter))
	}
}

const (
	// It takes wakeDelay, and up to wakeJitter more, to wake a process.
	wakeDelay, wakeJitter = 5 * time.Microsecond, 20 * time.Microsecond
	// turnTime is the minimum duration of a turn, during which further work accumulates.
	turnTime = 10 * time.Microsecond
)

// wake schedules a turn at the given time, unless one is due earlier.
func (h *host) wake(at time.Duration) {
	at = max(at, h.busy, h.w.now)
	if h.turnAt != 0 && h.turnAt <= at {
		return
	}
	h.turnAt = at
	h.schedule(eventTurn, at)
}

func (h *host) schedule(k kind, at time.Duration) {
	h.w.schedule(event{at: at, kind: k, host: h, era: h.era})
}

// execute runs an event of the host. It returns false if the event belongs to an
// earlier process, or was postponed.
func (h *host) execute(e event) bool {
	switch {
	case e.era != h.era || !h.up():
		return false
	case e.kind == eventTurn && e.at != h.turnAt:
		return false
	case h.suspended:
		h.postponed = append(h.postponed, e.kind)
		return false
	case h.health.hung && e.kind == h.health.hangs:
		h.health.held = true
		return false
	case h.w.now < h.paused:
		// postpone the event to the end of the pause
		if e.kind == eventTurn {
			h.turnAt = h.paused
		}
		h.schedule(e.kind, h.paused)
		return false
	}
	switch e.kind {
	case eventTurn:
		return h.turn()
	case eventCommit:
		h.committing = false
		h.health.disk.committed(h.time())
		h.health.flowingAt = h.time()
		h.perform("commit", h.commit)
	case eventWork:
		h.working = false
		h.perform("work", h.inBackground(h.process.Work))
	case eventServe:
		h.serving = false
		h.perform("serve", h.process.Serve)
	case eventMachine:
		h.going = false
		h.perform("machine", h.inBackground(h.follower.step))
	}
	return true
}

// turn runs a turn of the process, if it needs one: its deadline may have moved.
func (h *host) turn() bool {
	h.turnAt = 0
	if !h.touched {
		if at, ok := h.process.Deadline(); !ok || at > h.time() {
			h.setAlarm()
			return false
		}
	}
	h.touched = false
	h.busy = h.w.now + turnTime
	h.perform("turn", h.process.Turn)
	if h.up() {
		if leads := h.process.Leads(); leads != h.leads {
			change := EventFollows
			if h.leads = leads; leads {
				h.w.tally.elections++
				change = EventLeads
				if h.w.onElected != nil {
					h.w.onElected(h)
				}
			}
			h.w.note("%v leads: %v, with ballot %v", h, leads, h.process.Ballot())
			h.w.stage.add(StageEvent{Kind: change, Server: StageID(h.peer)})
		}
		if h.w.plan.unhealthy && h.checked() {
			h.checkHealth()
		}
		if h.checked() {
			h.w.checker.checkTurn(h)
			h.w.work.answered(h)
		} else if h.observer {
			h.w.checker.noteFront(h.process.List().Front())
		}
	}
	return true
}

// perform runs a step of the process and handles the result.
func (h *host) perform(what string, do func() error) {
	h.w.tally.steps[what]++
	if err := do(); err != nil {
		h.exited(what, err)
		return
	}
	if h.follower != nil {
		h.w.checker.checkImagesAfter(h, what)
		if h.crashIfReached() {
			return
		}
	}
	h.scheduleNext()
}

// scheduleNext schedules what the process needs next: a commit, background work,
// answers to peers that catch up, a step of the state machine, or an alarm.
func (h *host) scheduleNext() {
	p := h.process
	if !h.committing && p.Committing() {
		h.committing = true
		h.schedule(eventCommit, h.w.now+h.latency(h.w.plan.fsync))
	}
	if !h.working && p.Working() {
		h.working = true
		h.schedule(eventWork, max(h.w.now, h.workFrom)+h.latency(20*h.w.plan.fsync))
	}
	if !h.serving && p.Serving() {
		h.serving = true
		h.schedule(eventServe, h.w.now+h.latency(200*time.Microsecond))
	}
	if h.follower != nil && !h.going && h.follower.wants() && !h.follower.stalls() {
		h.going = true
		h.schedule(eventMachine, h.w.now+h.latency(h.w.plan.images.pace))
	}
	h.setAlarm()
}

// latency draws the duration of a disk operation that takes at least best. One in
// fifty takes much longer.
func (h *host) latency(best time.Duration) time.Duration {
	if h.w.plan.calm {
		return time.Duration(h.slow) * (best + upTo(h.rng, best/8))
	}
	d := best + upTo(h.rng, best)
	if h.rng.IntN(50) == 0 {
		return d * 20
	}
	return d * time.Duration(h.slow)
}

func (h *host) setAlarm() {
	at, ok := h.process.Deadline()
	if !ok || h.sleep.Asleep() && at > h.time() {
		return
	}
	h.wake(h.clock.when(at) + h.w.now - h.awake())
}

// setRate changes the rate of the machine's clock, also for later processes.
func (h *host) setRate(rate float64) {
	h.rate = rate
	h.clock.drift(h.awake(), rate)
	h.resume()
}

// resume reschedules the next turn after a change of the clock or the end of a pause.
func (h *host) resume() {
	if h.up() {
		h.turnAt = 0
		h.touched = true
		h.wake(h.w.now + wakeDelay)
	}
}

// clock is a machine's monotonic clock. It may run fast or slow, and jump forward.
type clock struct {
	since   time.Duration // simulated time at which it showed shown
	shown   protocol.Time
	rate    float64
	slowest float64 // the lowest rate that it has had, at most 1
}

// newClock returns a clock that starts near 0, as after a boot.
func newClock(now time.Duration, rate float64) clock {
	return clock{since: now, shown: 1, rate: rate, slowest: min(rate, 1)}
}

// at returns the clock's time at a simulated time.
func (c *clock) at(now time.Duration) protocol.Time {
	if c.rate == 1 {
		return c.shown.Add(now - c.since)
	}
	return c.shown.Add(scaled(now-c.since, c.rate))
}

// when returns the simulated time at which the clock shows t, or slightly later.
func (c *clock) when(t protocol.Time) time.Duration {
	if c.rate == 1 {
		return c.since + t.Sub(c.shown)
	}
	return c.since + scaled(t.Sub(c.shown), 1/c.rate) + 2
}

// drift changes the clock's rate.
func (c *clock) drift(now time.Duration, rate float64) {
	c.shown, c.since, c.rate = c.at(now), now, rate
	c.slowest = min(c.slowest, rate)
}

// jump sets the clock forward.
func (c *clock) jump(d time.Duration) { c.shown = c.shown.Add(d) }

// scaled rounds the product before it is used. Otherwise some processors would
// fuse it with the next operation, and the result would depend on the machine.
func scaled(d time.Duration, rate float64) time.Duration {
	product := float64(float64(d) * rate)
	return time.Duration(math.Floor(product))
}

// disk holds a machine's store: log files and databases, both with injectable faults.
type disk struct {
	mem   *vfs.Mem
	db    *kv.Memory
	files *vfs.Faulty
	bases *kv.Faulty
	kills *kv.Faulty // under bases: kills in the middle of a commit
	saved savedMachine
	bad   *badBlock    // nil: all blocks can be read
	flaky *flakyVolume // nil: the volume is sound

	acknowledged   [neighbours]uint64 // length of the list of each further group on this disk, at least
	journalDamaged [neighbours]bool   // since the group last started
	rebuilt        [neighbours]int    // how often the group has lost its store
}

// dataDir is the store's directory on every disk.
const dataDir = "/store"

// errKilled is returned by a database commit during which the process is killed.
// The commit is then visible but not durable.
var errKilled = errors.New("killed")

// errPower is returned by an operation during which the power fails.
var errPower = errors.New("power failure")

func newDisk(seed uint64, tearSectors bool) *disk {
	mem := vfs.NewMem(seed)
	mem.TearSectors(tearSectors)
	return diskOf(mem, kv.NewMemory())
}

func diskOf(mem *vfs.Mem, db *kv.Memory) *disk {
	kills := kv.NewFaulty(db.Open, kv.Fault{})
	return &disk{mem: mem, db: db, files: vfs.NewFaulty(mem, vfs.Fault{}), kills: kills, bases: kv.NewFaulty(kills.Open, kv.Fault{})}
}

// crashed is the disk as it is found after the power failed: what was not synced is
// gone, or there, or torn.
func (d *disk) crashed() *disk { return d.withDatabase(d.db) }

// withDatabase is crashed with the databases of another time.
func (d *disk) withDatabase(db *kv.Memory) *disk {
	after := diskOf(d.mem.Crash(), db.Crash())
	after.saved, after.acknowledged = d.saved.crashed(), d.acknowledged
	after.journalDamaged, after.rebuilt = d.journalDamaged, d.rebuilt
	after.bad = d.bad
	after.flaky = d.flaky
	return after
}

// kill closes all files, as when their process is killed. No data is lost.
func (d *disk) kill() {
	d.mem.Kill()
	d.db.Kill()
}

// process is a host's process, and call a request to its front end.
type (
	process = node.Process
	call    = node.Call
)
