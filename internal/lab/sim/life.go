package sim

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/acceptor"
	"paxos/internal/base/crc"
	"paxos/internal/folder/diskread"
	"paxos/internal/lab/transcript"
	"paxos/internal/node"
	"paxos/internal/transport/sleep"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/storage/kv"
)

func (h *host) String() string { return fmt.Sprintf("%v-%v", h.peer.Role, h.peer.ID) }

// newHost adds a machine to the cluster. No process runs on it yet.
func (w *world) newHost(p protocol.Peer) *host {
	h := w.machine(p)
	w.hosts = append(w.hosts, h)
	return h
}

func (w *world) machine(p protocol.Peer) *host {
	h := &host{w: w, peer: p, stores: 1, rate: 1, slow: 1}
	h.rng = w.random("host", uint64(p.Role), uint64(p.ID))
	h.disk = newDisk(h.rng.Uint64(), w.plan.tearSectors)
	h.end = w.network.join(p, h)
	return h
}

// start starts a process, unless a fault keeps the machine down.
func (h *host) start() {
	if h.up() || h.holds > 0 || h.lost || h.gone {
		return
	}
	if h.checked() {
		h.w.endOldCopy() // a power failure may have taken this host's sightings
	}
	h.life++
	h.era++
	h.clock, h.sleep = newClock(h.w.now, h.rate), sleep.New(h.w.now)
	h.touched, h.turnAt, h.busy, h.leads = false, 0, 0, false
	h.committing, h.working, h.serving, h.going = false, false, false, false
	h.w.tally.starts++
	h.w.note("%v starts, life %d", h, h.life)
	p, err := h.open()
	if err != nil {
		h.exited("start", err)
		return
	}
	h.process, h.formatted, h.ended = p, true, nil
	if h.onNewStore() {
		h.newStores = append(h.newStores, p.Store())
	}
	if t := &h.storeFault; t.wantError != nil {
		h.w.fail("refused", "%v opened a store that it must refuse: %v", h, t.wantError)
	}
	if h.damage != nil && h.damage.fatal {
		h.w.fail("refused", "%v opened a store with damage in %s that it must refuse", h, h.damage.files)
	}
	if h.damage != nil {
		h.damage.opened = true
	}
	h.beginImages()
	h.w.network.hostUp(h.end)
	h.wakeSoon()
}

func (h *host) open() (*process, error) {
	if h.observer {
		return node.OpenObserver(h.options(), node.Env{Now: h.time, Random: h.rng.Uint64, Watch: node.Watch{Applied: h.observed}})
	}
	if err := h.openJournal(); err != nil {
		return nil, err
	}
	if h.impostor {
		return node.OpenProcess(h.options(), node.Env{Now: h.time, Random: h.rng.Uint64, Watch: node.Watch{Sent: h.impostorSent}})
	}
	return node.OpenProcess(h.options(), h.env())
}

// options returns the options of the program, with smaller limits, so that
// checkpoints, catch-ups and shed load are frequent.
func (h *host) options() node.Options {
	w := h.w
	o := node.Options{
		Self: h.peer, Cluster: w.plan.cluster, Quorum: w.quorum, Transport: h.transport(),
		DataDir: dataDir, Init: !h.storeFault.bare && (!h.formatted || h.rng.IntN(2) == 0),
		FS: h.disk.fs(), OpenDB: h.disk.bases.Open, Journal: h.journal,
		Images: h.hasMachine(), TransactionBytes: w.plan.images.transaction,
		Budgets:         node.Budgets{Fetch: w.plan.images.window, Cache: w.plan.images.cache, Frontend: w.plan.frontend},
		CheckpointBytes: w.plan.checkpointBytes, SegmentBytes: w.plan.segmentBytes, LogBytes: w.plan.logBytes, Timing: w.plan.timing,
		ScrubInterval: scrubInterval,
		ReserveBytes:  reserveBytes, FreeBytes: h.freeBytes,
	}
	if !w.network.streams {
		h.seed(w.members()) // the program is started with the members' addresses
	}
	o.Seeds = slices.Clone(h.seedIDs)
	switch h.peer.Role {
	case protocol.RoleServer:
		o.Members, o.OnMembers = w.founders, h.onMembers
		if w.plan.watched {
			o.Compare = true
			o.HandOver = true
			o.Priority = uint32(h.peer.ID) % 3
		}
		if h.hasMachine() {
			o.MachineAt = h.length
		}
		if w.steady != nil {
			o.HandOver = true
		}
		o.Witness = h.witness
		if w.plan.kinds {
			o.Budgets.Votes = max(8*w.plan.checkpointBytes, 256<<10) // a witness runs out of it while a member is away
		}
	case protocol.RoleLearner:
		if h.observer {
			break
		}
		if h.rng.IntN(3) == 0 {
			h.fed = 0
		}
		o.Entries, o.From, o.AllowGap = h.entries, h.fed, h.allowsGap()
		o.Flush = h.flush
	}
	return o
}

// env returns the process's environment, with the checker's hooks.
func (h *host) env() node.Env {
	return node.Env{
		Now:    h.time,
		Random: h.w.random("life", uint64(h.peer.Role), uint64(h.peer.ID), uint64(h.life)).Uint64,
		Watch: node.Watch{
			Restored:     h.restored,
			Sent:         h.sent,
			Queued:       h.queued,
			Durable:      h.durable,
			Applied:      h.applied,
			Installed:    h.installed,
			Checkpointed: h.checkpointed,
		},
	}
}

func (h *host) restored(r storage.Restored) {
	for _, binding := range r.Pins {
		h.bound(binding)
	}
	if r.Salvaged != nil {
		h.w.count("logs salvaged", 1)
		h.checkReport(r.Salvaged)
	}
	h.w.stage.add(StageEvent{Kind: EventStarted, Server: StageID(h.peer), Restored: r})
	h.w.checker.restored(h, r)
}

func (h *host) sent(s protocol.Send) {
	if h.w.trace != nil {
		h.w.note("%v sends to %s: %s", h, transcript.Recipient(s), transcript.Message(s.Msg))
	}
	if h.follower != nil {
		h.fetches(s)
	}
	if _, claims := s.Msg.(*protocol.ClaimLeadership); claims {
		h.w.count("claims of the leadership", 1)
	}
	h.noteBurst(s)
	h.noteCompared(s.Msg)
	h.checkRoles(s.Msg)
	if h.w.plan.unhealthy {
		h.watchHealth(h.peer.ID, s.Msg)
	}
	if h.w.plan.limp {
		h.w.steady.checkHandOver(h, s.Msg)
	}
	h.w.checker.sent(h, s)
}

func (h *host) queued(records []protocol.Record) {
	for _, rec := range records {
		if v, ok := rec.(*protocol.Voted); ok {
			h.w.checker.cast(h, v.Vote)
		}
	}
	h.w.stage.recorded(h, EventQueued, records)
}

func (h *host) durable(records []protocol.Record) {
	for _, rec := range records {
		h.w.digest.addRecord(rec)
		if binding, ok := rec.(*protocol.StoreBound); ok {
			h.bound(binding.Pin)
		}
	}
	h.w.stage.recorded(h, EventDurable, records)
	h.w.checker.durable(h, records)
}

func (h *host) applied(i protocol.Instance, value []byte) {
	w := h.w
	w.digest.add(uint64(i)<<32 | uint64(crc.Of(value)))
	w.tally.applied++
	w.decided = max(w.decided, i)
	w.stage.applied(h, i, value)
	w.checker.applied(h, i, value)
}

// observed passes a decision to the checker if an observer is the first to apply it, so that it precedes the observer's answer.
func (h *host) observed(i protocol.Instance, value []byte) {
	if j := h.w.checker; i == j.reference.applied+1 && j.log.at(i).chosen != nil && j.log.at(i).hash == hashOf(value) {
		j.applyValue(i, value)
	}
}

func (h *host) installed(i protocol.Instance) {
	h.w.digest.add(uint64(i))
	h.w.tally.installed++
	h.w.note("%v installed a checkpoint at instance %v", h, i)
	h.fetching.under = false
	h.w.stage.add(StageEvent{Kind: EventInstalled, Server: StageID(h.peer), Instance: i})
	h.w.checker.installed(h, i)
}

func (h *host) checkpointed(i protocol.Instance) {
	h.w.tally.checkpoints++
	h.w.stage.add(StageEvent{Kind: EventTrimmed, Server: StageID(h.peer), Instance: i})
	h.w.checker.checkpointed(h, i)
}

// exited handles an error that ends a process. A fault must explain it.
func (h *host) exited(doing string, err error) {
	h.w.note("%v stops with an error in %s: %v", h, doing, err)
	if errors.Is(err, errPower) {
		h.w.countCrashPoint(err)
		h.crash() // the error represents a power failure
		return
	}
	h.w.stage.add(StageEvent{Kind: EventTerminated, Server: StageID(h.peer), Err: err})
	h.requireCause(doing, err)
	p := h.process
	h.cutShort("failed")
	h.output.interrupted = true
	h.down()
	h.w.network.processEnded(h.end)
	h.ended = err
	h.w.tally.stopped++
	if p != nil {
		_ = p.Stop() // closes the store, and returns the same error again
	}
	// Other files lose their unsynced data only now. While they were open, their syncs would have reported it.
	if errors.Is(err, errSync) {
		h.disk.mem.FailWriteback()
	}
	h.disk.kill()
	switch { // the reaction of the machine or its operator
	case errors.Is(err, acceptor.ErrStoreMismatch):
		h.stopped()
	case errors.Is(err, list.ErrTrimmed):
		h.fed = 0
		if h.rng.IntN(2) == 0 { // otherwise a service manager restarts it as it is
			h.output.forgivenIn = h.life + 1
		}
		h.startSoon()
	case errors.Is(err, storage.ErrDiverged):
		h.forgive()
	case errors.Is(err, errBroken), errors.Is(err, errUnreadable), errors.Is(err, diskread.ErrPassed), errors.Is(err, errSync), errors.Is(err, storage.ErrDiskFull), storage.IsDamage(err):
		h.startSoon()
	}
	if h.checked() {
		h.w.checker.stopped(h, err)
	}
}

// down records that the process has ended.
func (h *host) down() {
	h.process, h.health, h.neighbours = nil, health{}, [neighbours]*neighbour{}
	h.follower.abandon()
	h.follower = nil
	h.era++
	h.decidedAtEnd = h.w.decided
	// datagrams sent before still arrive, unless the process restarts first
	h.end.queue, h.end.queued, h.end.ended = nil, 0, nil
	h.w.network.each(h.end, func(l *link, from, to *endpoint) {
		if to == h.end {
			h.w.network.disconnect(l, from, to)
		}
	})
}

// crash simulates a power failure.
func (h *host) crash() {
	h.cutShort("crashed")
	h.abandon()
	h.disk = h.disk.crashed()
	h.w.tally.crashes++
}

// kill simulates kill -9. It interrupts the database commit that the process is
// about to make, if any.
func (h *host) kill() {
	h.cutShort("killed")
	if h.up() && h.working {
		h.disk.kills.Arm(kv.Fault{Kinds: kv.OpSync, N: 1, Err: errKilled})
		if errors.Is(h.process.Work(), errKilled) {
			h.w.count("kills within a commit", 1)
		}
		h.disk.kills.Arm(kv.Fault{})
	}
	h.abandon()
	h.w.network.processEnded(h.end)
	h.disk.kill()
	h.w.tally.kills++
}

func (h *host) abandon() {
	if h.up() {
		h.process.Abandon()
		h.output.interrupted = true
		h.down()
		h.w.stage.add(StageEvent{Kind: EventStopped, Server: StageID(h.peer)})
	}
}

// stop shuts the process down cleanly. It returns false if that fails.
func (h *host) stop() bool {
	if !h.up() {
		return false
	}
	p := h.process
	h.w.note("%v shuts down", h)
	h.follower.finish()
	err := p.Stop()
	switch {
	case errors.Is(err, errPower):
		h.w.countCrashPoint(err)
		h.crash()
		return false
	case err != nil:
		h.exited("stop", err)
		return false
	}
	h.down()
	h.w.stage.add(StageEvent{Kind: EventStopped, Server: StageID(h.peer)})
	h.w.network.processEnded(h.end)
	h.ended = nil
	h.disk.kill()
	h.w.tally.cleanStops++
	if min(h.fed, p.List().Length()) >= h.output.reached && h.fed > 0 { // the store knows all of the output again
		h.output.interrupted = false
	}
	return true
}

// hold keeps the machine down until release has been called as often as hold.
func (h *host) hold() { h.holds++ }

func (h *host) release() {
	h.holds--
	h.start()
}

// storeFault describes the faults of a machine's disk and store. Only they explain
// why a process stops. A machine has one such fault at a time.
type storeFault struct {
	fails      bool  // an operation fails, or has failed
	full       bool  // the disk is full
	lowSpace   bool  // the disk is nearly full
	unreadable bool  // a block cannot be read
	missing    bool  // the store is missing or replaced
	wantError  error // the error that the next start must return; nil: any outcome is right
	bare       bool  // the disk is empty, and --init is not given
}

func (t *storeFault) any() bool { return *t != storeFault{} }

// Errors of failing disks.
var (
	errBroken = errors.New("the disk is broken")
	errSync   = errors.New("the disk lost unsynced writes")
)

// requireCause fails the run unless a fault explains why a process stops.
func (h *host) requireCause(doing string, err error) {
	t := &h.storeFault
	switch {
	case t.wantError != nil && errors.Is(err, t.wantError):
		h.w.count("refused stores", 1)
	case t.fails && (errors.Is(err, errBroken) || errors.Is(err, errSync)):
		h.w.count("failed disks", 1)
	case errors.Is(err, errUnreadable) && errors.Is(err, storage.ErrCorrupt) && !diskread.IsBadBlock(err):
		h.w.fail(checkDamage, "%v takes a volume that does not answer for damage: %v", h, err)
	case errors.Is(err, errUnreadable):
		h.w.count("processes stopped by unreadable blocks", 1)
	case errors.Is(err, diskread.ErrPassed) && h.mayHaveBoundWiped():
		h.w.count("wiped stores bound during read errors", 1)
	case t.full && errors.Is(err, storage.ErrDiskFull):
		h.w.count("full disks", 1)
	case h.isOldCopy() && errors.Is(err, storage.ErrOutdated):
		h.w.count("older copies stopped", 1)
	case doing == "start" && errors.Is(err, storage.ErrCorrupt):
		h.checkReport(err)
		h.w.count("refused stores", 1)
	case (doing == "machine" || doing == "stop") && errors.Is(err, storage.ErrCorrupt) && h.lostOnlyImage():
		h.w.count("only images lost while they were restored", 1) // a limit in docs/internals/storage.md, Repair.
	case doing == "stop" && h.explains(err): // a learner reports that its output is incomplete
	case errors.Is(err, list.ErrTrimmed) && h.mayLackEntries() && !h.allowsGap():
		h.w.count("learners stopped by a gap", 1)
	case errors.Is(err, storage.ErrDiverged) && h.mayDiffer(err):
		h.w.count("wrong states found", 1)
	case h.stores > 1 && errors.Is(err, acceptor.ErrStoreMismatch):
		h.w.count("strangers stopped", 1)
	default:
		h.w.fail(checkStopped, "%v stopped in %s, and no fault explains it: %v", h, doing, err)
	}
}

// lostOnlyImage reports whether damage has ended a state machine while it restored the only image.
func (h *host) lostOnlyImage() bool {
	f := h.follower
	return h.damage != nil && f != nil && f.restores && errors.Is(f.err, storage.ErrCorrupt) && h.process.Images().Newest.Index == 0
}

// startSoon restarts the process after a delay, as a service manager does.
func (h *host) startSoon() {
	h.w.later(50*time.Millisecond+upTo(h.rng, 300*time.Millisecond), h.start)
}

const (
	// reserveBytes is the space that a process keeps free on its disk.
	reserveBytes = 1 << 20
	// With plentyBytes free, old values leave the log at their own pace; with modestBytes, before each checkpoint.
	plentyBytes = 2 << 30
	modestBytes = 64 << 20
)

// freeBytes returns the free space on the disk.
func (h *host) freeBytes(string) (int64, error) {
	if h.storeFault.lowSpace || h.storeFault.full {
		return reserveBytes / 2, nil
	}
	if !h.w.plan.servers && h.peer.ID%2 == 0 {
		return modestBytes, nil
	}
	return plentyBytes, nil
}
