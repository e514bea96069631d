package node

import (
	"fmt"
	"time"

	"paxos/internal/folder/rebuilds"
	"paxos/internal/node/space"
	"paxos/protocol"
)

// spaceWatch makes a process with a reserve stop storing values while its disk still has the space for a trim.
type spaceWatch struct {
	passive
	*core
	freeSpace
	checkAt protocol.Time // the next turn from then on checks the space
	wakeAt  protocol.Time // when an idle process does; 0: there is no reserve
}

const (
	// spaceEvery and minSpaceEvery are the longest and the shortest interval between two checks.
	spaceEvery    = time.Second
	minSpaceEvery = 5 * time.Millisecond
	// fillRate is more than a cluster writes to a disk in spaceEvery, in bytes.
	fillRate = 1 << 30
)

func newSpaceWatch(c *core) *spaceWatch { return &spaceWatch{core: c, freeSpace: freeSpace{free: -1}} }

func (w *spaceWatch) receive(now protocol.Time) {
	if w.o.ReserveBytes == 0 || w.o.Self.Role == protocol.RoleProposer || w.o.observes { // these two store no values
		return
	}
	if now >= w.checkAt || w.machine.WantsRoom() || w.machine.CatchUp.Active() { // a transfer is faster than any client
		w.check(now)
	}
	if w.low { // only commands would use the spare files up, and this process stores none
		if err := w.store.DB.FreeSpares(); err != nil {
			w.failure.fail(err)
		}
	}
}

func (w *spaceWatch) deadline() protocol.Time { return w.wakeAt }

// check measures the free space, and informs the machine and the operator. An error changes nothing.
func (w *spaceWatch) check(now protocol.Time) {
	o := w.o
	w.wakeAt = now.Add(spaceEvery)
	w.checkAt = w.wakeAt
	free, err := o.FreeBytes(o.DataDir)
	if err != nil {
		return
	}
	reserve := rebuilds.Reserve{Bytes: o.ReserveBytes, Percent: int64(o.ReservePercent)}
	size, err := volumeBytes(o.DataDir)
	if err != nil {
		reserve.Percent = 0
	}
	before := w.freeSpace
	w.measured(free, size, reserve)
	w.checkAt = now.Add(w.lasts())
	w.machine.SetRoom(w.enough())
	w.machine.SetSpace(free, w.low)
	w.logChange(before)
}

func (w *spaceWatch) logChange(before freeSpace) {
	fields := []any{"dir", w.o.DataDir, "bytes", w.free, "reserve", w.reserve}
	remedy := space.Remedy
	switch {
	case w.o.Images, w.o.Witness: // no trim frees its space
		remedy = "free space"
	case w.low && w.feed != nil:
		remedy = fmt.Sprintf("free space, or run paxos trim --before %d; paxos retention may also drop values that this learner has not printed", w.machine.List.Values())
	}
	switch {
	case w.low && !before.low:
		w.o.Log.Warn("the disk is nearly full", append(fields, "below_reserve", true, "resumes_at", rebuilds.Enough(w.reserve), "remedy", "no new values are stored; "+remedy)...)
	case before.low && !w.low:
		w.o.Log.Warn("the disk has room again", append(fields, "below_reserve", false)...)
	case w.scarce && !before.scarce:
		w.o.Log.Warn("the disk is filling up", append(fields, "remedy", remedy)...)
	}
}

// freeSpace is what follows from the measurements of a disk. Sizes are in bytes.
type freeSpace struct {
	free    int64 // -1: unknown
	reserve int64 // on this volume
	low     bool  // the process is below its reserve
	scarce  bool  // it will be soon
}

// Space is scarce when a part of the volume is left above the reserve, but no more than scarceBytes.
const (
	scarceShare = 5 // a fifth
	scarceBytes = 2 << 30
)

// measured records the free space on a volume of a size. Both states end
// with more space than they begin, so that they do not change all the time.
func (s *freeSpace) measured(free, size int64, reserve rebuilds.Reserve) {
	s.free = free
	s.reserve = reserve.Of(size)
	s.low = free < s.reserve || s.low && !s.enough()
	margin := min(size/scarceShare, scarceBytes)
	if s.scarce {
		margin *= 2
	}
	s.scarce = free-s.reserve < margin
}

func (s *freeSpace) enough() bool { return s.free >= rebuilds.Enough(s.reserve) }

// lasts returns how long the space above the reserve lasts at least. The reserve itself must remain for the trim.
func (s *freeSpace) lasts() time.Duration {
	above := min(max(s.free-s.reserve, 0), fillRate)
	return max(spaceEvery*time.Duration(above)/fillRate, minSpaceEvery)
}
