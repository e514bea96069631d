package sim

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"paxos/internal/lab/fault"
)

// nemesis injects and ends faults according to a schedule that is drawn before the run. Each kind
// of fault has its own times, and each fault its own random source, so leaving out one fault does
// not change the others.
type nemesis struct {
	w        *world
	schedule []Fault
	next     int // index of the next fault
	heals    map[int]func()
	breakers map[string]breaker // by kind
	target   *host              // the victim of every fault that suits it; nil: victims are random
}

// breaker implements a kind of scheduled fault. begin starts the fault, calls world.done, and
// returns a function that ends it, nil if there is nothing to end. It does nothing if the fault
// would exceed what the protocol promises to survive.
type breaker struct {
	begin       func(w *world, f *Fault, r *rand.Rand, h *host) (heal func())
	least, most time.Duration    // duration
	suits       func(*host) bool // hosts it can affect; nil: begin selects the host
}

// horizon and maxFaults bound the schedule, because it is drawn before the length
// of the run is known.
const (
	horizon   = 10 * time.Minute
	maxFaults = 2000
)

func newNemesis(w *world) *nemesis {
	n := &nemesis{w: w, heals: map[int]func(){}, breakers: scheduled}
	for _, kind := range fault.All {
		if gap := w.plan.gap[kind]; gap > 0 {
			n.draw(kind, gap)
		}
	}
	slices.SortStableFunc(n.schedule, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	n.schedule = n.schedule[:min(len(n.schedule), maxFaults)]
	for i := range n.schedule {
		n.schedule[i].Number = i
		n.schedule[i].Left = slices.Contains(w.options.Without, i)
	}
	return n
}

// draw draws the times of one kind of fault.
func (n *nemesis) draw(kind string, gap time.Duration) {
	r := n.w.random("schedule " + kind)
	b := scheduled[kind]
	for at := time.Duration(0); at < horizon && len(n.schedule) < 10*maxFaults; {
		at += gap/4 + upTo(r, 2*gap)
		f := Fault{Kind: kind, At: at}
		if b.most > 0 {
			f.Until = at + between(r, b.least, b.most)
		}
		n.schedule = append(n.schedule, f)
	}
}

// injectOnly schedules the only fault of a run. It returns false if the options exclude the fault.
func (n *nemesis) injectOnly(f Fault, b breaker) bool {
	if !n.w.options.allows(f.Kind) {
		return false
	}
	f.Left = slices.Contains(n.w.options.Without, f.Number)
	n.schedule = []Fault{f}
	n.breakers = map[string]breaker{f.Kind: b}
	n.start()
	return !f.Left
}

// start schedules the next fault.
func (n *nemesis) start() {
	if n.next == len(n.schedule) {
		return
	}
	n.w.schedule(event{at: n.schedule[n.next].At, kind: eventFault, do: n.begin})
}

// begin starts the next fault, unless all faults have ended.
func (n *nemesis) begin() {
	if n.w.healed {
		return
	}
	f := &n.schedule[n.next]
	n.next++
	n.start()
	if f.Left {
		return
	}
	b, r := n.breakers[f.Kind], n.w.random("fault", uint64(f.Number))
	var heal func()
	var h *host
	if b.suits != nil {
		h = n.w.victim(r, b.suits)
	}
	f.What = impossible // unless done replaces it
	if h != nil || b.suits == nil {
		heal = b.begin(n.w, f, r, h)
	}
	n.w.note("fault %d, %s: %s %s", f.Number, f.Kind, f.Target, f.What)
	if f.Target != "" {
		n.w.stage.add(StageEvent{Kind: EventFault, Text: f.Target + " " + f.What})
	}
	if heal == nil {
		return
	}
	n.heals[f.Number] = heal
	n.w.schedule(event{at: max(f.Until, n.w.now), kind: eventFault, do: func() { n.end(f.Number) }})
}

// end ends a fault, unless it has already ended.
func (n *nemesis) end(number int) {
	heal := n.heals[number]
	if heal == nil {
		return
	}
	delete(n.heals, number)
	n.w.note("fault %d ends", number)
	heal()
}

// scheduled holds the implementations of the scheduled kinds of fault.
var scheduled = map[string]breaker{
	fault.Partition:  {breakNetwork, 20 * time.Millisecond, 5 * time.Second, nil},
	fault.OneWay:     {breakNetwork, 20 * time.Millisecond, 5 * time.Second, nil},
	fault.Crash:      {breakCrash, time.Millisecond, 3 * time.Second, nil},
	fault.Restart:    {breakRestart, time.Millisecond, 3 * time.Second, nil},
	fault.Pause:      {breakPause, time.Millisecond, 3 * time.Second, running},
	fault.Drift:      {breakDrift, 100 * time.Millisecond, 10 * time.Second, running},
	fault.Jump:       {breakJump, 0, 0, running},
	fault.WriteError: {breakWrite, 100 * time.Millisecond, 5 * time.Second, untroubled},
	fault.SyncError:  {breakSync, 100 * time.Millisecond, 5 * time.Second, untroubled},
	fault.FullDisk:   {breakFull, 100 * time.Millisecond, 5 * time.Second, untroubled},
	fault.RotLog:     {corruptLog, 0, 0, damageable},
	fault.RotDB:      {corruptDatabase, 0, 0, damageable},
	fault.Wipe:       {breakWipe, 200 * time.Millisecond, 10 * time.Second, replaceable},
	fault.Swap:       {breakSwap, 50 * time.Millisecond, 5 * time.Second, losable},
	fault.Members:    {breakMembers, 0, 0, nil},
	fault.Transfer:   {breakTransfer, 0, 0, nil},
	fault.Reset:      {breakConnections, 0, 0, running},
	fault.SlowDisk:   {breakSpeed, 100 * time.Millisecond, 5 * time.Second, running},
	fault.Hang:       {breakHang, 2 * time.Second, 20 * time.Second, healthy},
	fault.Diverge:    {breakState, 100 * time.Millisecond, 20 * time.Second, healthyMachine},

	fault.Damage:       {breakBlock, 0, 0, damageable},
	fault.WipeMajority: {breakMajority, 2 * time.Second, 10 * time.Second, nil},
	fault.OldCopy:      {breakCopy, copyAge + time.Second, copyAge + 5*time.Second, copyable},

	fault.Bandwidth:       {breakBandwidth, 200 * time.Millisecond, 10 * time.Second, running},
	fault.LostTransaction: {breakTransaction, 0, 0, damageable},
	fault.ShortLeaders:    {breakLeaders, time.Second, 10 * time.Second, nil},
	fault.SlowImage:       {breakImage, 0, 0, stallable},
	fault.Unreadable:      {breakRead, 100 * time.Millisecond, 5 * time.Second, damageable},
	fault.ReadErrors:      {breakVolumes, 100 * time.Millisecond, 5 * time.Second, nil},
	fault.MultiDamage:     {breakSeveral, 0, 0, damageable},
}

const impossible = "skipped: it would exceed what the protocol promises to survive, or has no target"

// done counts a fault that has started, and records its description.
func (w *world) done(f *Fault, target, what string) {
	f.Target, f.What = target, what
	w.count("fault "+f.Kind, 1)
	if w.now < w.burstUntil {
		w.count("bursts hit by "+f.Kind, 1)
	}
}

// victim selects the host that a fault affects: a leader, a voter, or any host;
// nil if none is suitable.
func (w *world) victim(r *rand.Rand, suits func(*host) bool) *host {
	if h := w.nemesis.target; h != nil && suits(h) {
		return h
	}
	var all, voters, leaders []*host
	for _, h := range w.hosts {
		if h.lost || h.gone || !suits(h) {
			continue
		}
		all = append(all, h)
		if h.voter() {
			voters = append(voters, h)
		}
		if h.up() && h.leads {
			leaders = append(leaders, h)
		}
	}
	choice := r.IntN(3)
	at := r.Uint64()
	for _, list := range [][]*host{leaders, voters, all}[choice:] {
		if len(list) > 0 {
			return list[at%uint64(len(list))]
		}
	}
	return nil
}

func running(h *host) bool { return h.up() }

// untroubled reports whether a process is running and has no fault of its disk or store.
func untroubled(h *host) bool { return h.up() && !h.storeFault.any() }

// losable and replaceable select running processes whose stores may go
// missing or be damaged.
func losable(h *host) bool     { return h.up() && h.w.mayLose(h) }
func replaceable(h *host) bool { return losable(h) && h.w.boundByOthers(h) }
