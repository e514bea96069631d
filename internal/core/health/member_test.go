package health

import (
	"slices"
	"testing"
	"time"

	"paxos/protocol"
)

// running is a member whose list stays up to date.
type running struct {
	Member
	now  protocol.Time
	o    Observation
	disk Disk
}

func newRunning(c Config) *running {
	r := &running{Member: Member{Config: c}, o: Observation{MayLead: true, HasMachine: true}}
	r.pass(second)
	return r
}

func (r *running) pass(d time.Duration) {
	for range d / WatchEvery {
		r.now = r.now.Add(WatchEvery)
		r.disk.Uptime += WatchEvery
		r.o.CurrentAt = r.now
		r.Observe(r.o)
		r.Watch(r.now, r.disk)
	}
}

func TestWorkThatStandsStillStallsAndEndsEveryRole(t *testing.T) {
	for name, x := range map[string]struct {
		hang func(*running)
		want Condition
		why  Reason
	}{
		"log":      {func(r *running) { r.disk.Log.Pending = true }, DiskStalled, DiskHangs},
		"database": {func(r *running) { r.disk.Database.Pending = true }, DiskStalled, DiskHangs},
		"flush":    {func(r *running) { r.disk.Flush.Pending = true }, DiskStalled, DiskHangs},
		"machine":  {func(r *running) { r.o.Length++ }, MachineStalled, MachineHangs},
		"restore":  {func(r *running) { r.o.Length++; r.o.Installing = true }, Restoring, MachineHangs},
	} {
		r := newRunning(Config{HandOver: true})
		x.hang(r)
		if r.pass(StallsAfter - second); r.Stall() != OK {
			t.Errorf("%s: %q too early", name, r.Stall())
		}
		r.pass(2 * second)
		if request, _ := r.Promote(r.now, 1); r.Stall() != x.want || r.Fit(r.now) || request {
			t.Errorf("%s: %q, fit %t, requests its vote %t", name, r.Stall(), r.Fit(r.now), request)
		}
		for _, want := range []Reason{x.why, Stay} { // once, because no successor is fit
			if why, _ := r.Resigns(r.now, true, Successors{Any: true}); why != want {
				t.Errorf("%s: resigns for %q, want %q", name, why, want)
			}
		}
	}
}

func TestASlowDiskDoesNotStall(t *testing.T) {
	r := newRunning(Config{})
	r.disk.Log.Pending = true
	r.disk.Database.Pending = true
	for i := range uint64(12) {
		r.disk.Log.Done = i
		r.disk.Database.Done = i / 3
		if r.pass(10 * second); r.Stall() != OK {
			t.Fatalf("sync %d: %q", i, r.Stall())
		}
	}
}

func TestASleepCountsOnlyWhileWorkWaits(t *testing.T) {
	r := newRunning(Config{})
	r.disk.Log.Pending = true
	for _, want := range []Condition{OK, DiskStalled} {
		r.disk.Uptime += time.Hour
		if r.pass(WatchEvery); r.Stall() != want || r.Fit(r.now) != (want == OK) {
			t.Errorf("%q, fit %t; want %q", r.Stall(), r.Fit(r.now), want)
		}
	}
}

func TestCommandsThatWaitThroughASleepShowASlowMachine(t *testing.T) {
	for name, x := range map[string]struct {
		applied, arrived uint64 // during the sleep
		suspended        bool
		want             Condition
	}{
		"some still wait":    {applied: 6, want: Slow},
		"none waits":         {applied: 20, want: OK},
		"only new ones wait": {applied: 20, arrived: 1, want: OK},
		"it was suspended":   {applied: 6, suspended: true, want: OK},
	} {
		r := newRunning(Config{})
		r.SetOthersFit(true)
		for _, batch := range []uint64{2, 18} {
			r.o.Length += batch
			r.pass(second)
		}
		r.disk.Uptime += 2 * slowMachine
		if x.suspended { // unlike a sleep, that does not stop the protocol's time
			r.now = r.now.Add(2 * slowMachine)
		}
		r.o.MachineAt = x.applied
		r.o.Length += x.arrived
		for look := range 2 {
			if r.pass(WatchEvery); r.Stall() != x.want {
				t.Errorf("%s: %q at look %d, want %q", name, r.Stall(), look, x.want)
			}
		}
	}
}

func TestASuspensionBeforeAStepAndOneWithinItAreNoSlowMachine(t *testing.T) {
	r := newRunning(Config{})
	r.SetOthersFit(true)
	for _, batch := range []uint64{2, 18} {
		r.o.Length += batch
		r.pass(second)
	}
	r.o.MachineAt = 6
	r.suspend(slowMachine)
	if r.suspend(slowMachine); r.Stall() != OK {
		t.Errorf("the condition is %q", r.Stall())
	}
}

func TestAMemberBelowItsReserveLeadsOnlyIfNoneHasRoom(t *testing.T) {
	for full, pause := range map[bool]time.Duration{false: noRoomPause, true: fullPause} {
		r := newRunning(Config{})
		r.o.Space = Space{Low: true, Full: full}
		r.pass(second)
		if r.Fit(r.now) != full || r.Eager(r.now) || r.DelaysCandidacy(true) == full {
			t.Errorf("full %t: fit %t, eager %t, delays %t", full, r.Fit(r.now), r.Eager(r.now), r.DelaysCandidacy(true))
		}
		if why, _ := r.Resigns(r.now, true, Successors{Any: true, Fit: true}); why != Stay {
			t.Errorf("full %t: resigns for %q, although none has room", full, why)
		}
		for i, want := range []protocol.NodeID{2, 0, 2, 0, 2} {
			if _, to := r.Resigns(r.now, false, Successors{WithRoom: 2}); to != want {
				t.Errorf("full %t, check %d: hands over to %d, want %d", full, i, to, want)
			}
			r.pass(pause / 2)
		}
	}
}

func TestAPromotionNeedsRoomAfterACheckpoint(t *testing.T) {
	r := newRunning(Config{})
	r.SetRoom(true, 0)
	if request, checkpoint := r.Promote(r.now, 7); request || !checkpoint || !r.WantsRoom(7) {
		t.Errorf("before the checkpoint: request %t, checkpoint %t", request, checkpoint)
	}
	for _, enough := range []bool{false, true} {
		r.SetRoom(enough, 7)
		if request, _ := r.Promote(r.now, 9); request != enough {
			t.Errorf("room %t: request %t", enough, request)
		}
	}
}

// fixedTrial is a Trial that ends at once with this result.
type fixedTrial bool

func (fixedTrial) Begin(protocol.Time, float64) bool           { return true }
func (f fixedTrial) Result(protocol.Time) (ended, passed bool) { return true, bool(f) }

func TestOnlyAFasterMemberRelievesTheLeaderAndEverMoreRarely(t *testing.T) {
	for name, x := range map[string]struct {
		pace  Pace
		trial fixedTrial
		want  []int // the seconds in which it asks, and takes over
	}{
		"faster":          {Pace{Leader: second, Ready: true}, true, []int{2, 2, 20, 20, 52, 52}},
		"fails its trial": {Pace{Leader: second, Ready: true}, false, nil},
		"not ready":       {Pace{Leader: second}, true, nil},
		"equally slow":    {Pace{Leader: second, Own: second / 2, Ready: true}, true, nil},
	} {
		var m Member
		var got []int
		for at := WatchEvery; at < 100*second; at += WatchEvery {
			if m.Relieve(protocol.Time(at), x.pace, x.trial) != Wait {
				got = append(got, int(at/second))
			}
		}
		if !slices.Equal(got, x.want) {
			t.Errorf("%s: moves at %v, want %v", name, got, x.want)
		}
	}
}

func TestOnlyALaterReportOfTheTargetConfirmsATransfer(t *testing.T) {
	var o Offer
	o.Begin(10, protocol.TransferLeadership{Target: 2})
	o.Begin(20, protocol.TransferLeadership{Target: 2})
	later := &protocol.LinkReport{Fit: true, Echo: 10}
	if !o.TakenBy(2, later) {
		t.Error("the target cannot confirm")
	}
	if o.TakenBy(3, later) || o.TakenBy(2, &protocol.LinkReport{Fit: true, Echo: 9}) || o.TakenBy(2, &protocol.LinkReport{Echo: 10}) {
		t.Error("another server, an earlier report or an unfit target confirms")
	}
}

// suspend lets time pass without a turn.
func (r *running) suspend(d time.Duration) {
	r.now = r.now.Add(d)
	r.disk.Uptime += d
	r.Resumed(r.now)
	r.pass(WatchEvery)
}

func TestASuspensionIsNoHangAndLateTurnsHideNone(t *testing.T) {
	for _, pending := range []Disk{{Log: Work{Pending: true}}, {Database: Work{Pending: true}}} {
		r := newRunning(Config{HandOver: true})
		r.disk = pending
		r.pass(second)
		r.suspend(time.Minute)
		if why, _ := r.Resigns(r.now, true, Successors{Any: true}); r.Stall() != OK || why != Stay {
			t.Errorf("after a suspension: %q, resigns for %q", r.Stall(), why)
		}
		for range 4 {
			r.suspend(5 * second)
		}
		if why, _ := r.Resigns(r.now, true, Successors{Any: true}); r.Stall() != DiskStalled || why != DiskHangs {
			t.Errorf("after late turns: %q, resigns for %q", r.Stall(), why)
		}
	}
}

func TestAnIsolatedLeaderResignsOnceForEachEpisodeAndSetOfSilentVoters(t *testing.T) {
	r := newRunning(Config{})
	for i, x := range []struct {
		withRoom time.Duration
		silent   protocol.Tally
		want     Reason
	}{{0, 0, Stay}, {0, 1, Isolated}, {second, 1, Stay}, {0, 2, Isolated}, {0, 1, Stay}, {time.Minute, 1, Isolated}} {
		r.o.Space.Full = false
		r.pass(x.withRoom)
		r.o.Space.Full = true
		r.pass(time.Minute)
		if why, _ := r.Resigns(r.now, true, Successors{WithRoom: 2, Silent: x.silent}); why != x.want || r.Paused(r.now) {
			t.Errorf("step %d: resigns for %q, want %q; ignores limping: %t", i, why, x.want, r.Paused(r.now))
		}
	}
}

func TestADiskIsSlowOnlyWhileAWriteWaitsThatTheOthersHaveStored(t *testing.T) {
	for name, x := range map[string]struct {
		idle    time.Duration // between the proposal and the write
		applied protocol.Instance
		want    Condition
	}{"decided": {0, 1, Slow}, "not decided": {0, 0, OK}, "decided long ago": {time.Minute, 1, OK}} {
		r := newRunning(Config{})
		r.Proposed(r.now, 1)
		r.o.Applied = x.applied
		r.pass(x.idle)
		r.disk.Log.Pending = true
		if r.pass(2 * slowCommit); r.Stall() != x.want {
			t.Errorf("%s: %q", name, r.Stall())
		}
		r.disk.Log = Work{Done: 1}
		if r.pass(WatchEvery); r.Stall() != OK {
			t.Errorf("%s: %q after the write", name, r.Stall())
		}
	}
}

func TestALeaderResignsForEachNewHang(t *testing.T) {
	r := newRunning(Config{HandOver: true})
	for i := range 2 {
		r.o.Length++
		r.pass(machineHangs)
		if why, _ := r.Resigns(r.now, true, Successors{Any: true}); why != MachineHangs {
			t.Errorf("hang %d: resigns for %q", i, why)
		}
		r.o.MachineAt++
		r.pass(second)
	}
}

func TestALeaderThatRecoversStaysAndItsSuccessorGetsAPause(t *testing.T) {
	var m Member
	for _, now := range []protocol.Time{1, protocol.Time(time.Hour)} { // the first attempt is forgotten by then
		pace := Pace{Leader: 10 * second, Queued: true, Ready: true}
		for range 6 {
			now = now.Add(second)
			pace.Leader -= second
			if m.Relieve(now, pace, fixedTrial(true)) != Wait {
				t.Fatal("it replaces a leader that is getting faster")
			}
		}
		pace.Ballot.Round++
		m.Relieve(now, pace, fixedTrial(true))
		if !m.Paused(now) || m.Paused(now.Add(firstLimpPause)) {
			t.Errorf("it pauses for %v", m.limp.pausedUntil.Sub(now))
		}
	}
}
