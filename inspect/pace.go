package inspect

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// GiveWay keeps this process from disturbing the nodes that it inspects. Once it finds that a node writes
// to its log, it uses the CPU and the disk only when no other process needs them, and at most one CPU.
// That lasts until the process exits. On other systems than Linux, only the limit to one CPU has an effect.
//
// While the node keeps writing, its list is also read only a sixteenth of the time. An idle node is read at full speed.
func GiveWay() { lastLook.Store(new(time.Now())) }

// lowerPriority moves this process to the idle class. A low priority (nice) is not enough: such a process is not always
// preempted when the node wakes up, and a node that waits for its disk wakes up often. Later threads inherit the class.
var lowerPriority = sync.OnceFunc(func() {
	runtime.GOMAXPROCS(1)
	yield()
})

// A process of the idle class yields the CPU to the node immediately, but
// still slows it down: while the node waits for its disk, a computing process
// evicts its caches and, if two CPUs share a core, takes half of that core.
const (
	workTime    = 2 * time.Millisecond // approximate work between two pauses
	pauseFactor = 15                   // length of a pause, as a multiple of the work before it
	longestWork = 20 * time.Millisecond
)

// lastLook is when a node's log was last looked at, or the pause after that has ended. All folders share
// it, so that the pause for one does not count as work for another. It is nil without GiveWay.
var lastLook atomic.Pointer[time.Time]

// progressEvery is the interval at which long work reports its progress, and checks its view.
const progressEvery = 100 * time.Millisecond

// pace follows the progress of the work on a folder.
type pace struct {
	progress func(bytes int64) // Options.Progress
	bytes    int64             // read so far
	reported time.Time
	end      string // logEnd at the last look
}

// advance counts bytes that were read. It returns an error if the work is in vain.
func (f *Folder) advance(bytes int64) error {
	p := f.pace
	p.bytes += bytes
	if time.Since(p.reported) >= progressEvery {
		p.reported = time.Now()
		if p.progress != nil {
			p.progress(p.bytes)
		}
		if f.reading {
			f.now.holds(false)
		}
	}
	if f.reading && f.now.ended {
		return ErrChanged
	}
	return f.ctx.Err()
}

// giveWay lowers the priority of this process if the node has written since the last
// look. It then returns the pause that is due for the work in between, and otherwise 0.
func (f *Folder) giveWay() (pause time.Duration) {
	last := lastLook.Load()
	if last == nil || time.Since(*last) < workTime {
		return 0
	}
	lastLook.Store(new(time.Now()))
	before := f.pace.end
	if f.pace.end = logEnd(f.dir); f.pace.end == before {
		return 0
	}
	lowerPriority()
	return pauseFactor * min(time.Since(*last), longestWork) // the rest was spent waiting, for a pager or the node
}

// advanceSlowly is advance with the pauses for a busy node.
func (f *Folder) advanceSlowly(bytes int64) error {
	if pause := f.giveWay(); pause > 0 {
		time.Sleep(pause)
		lastLook.Store(new(time.Now()))
	}
	return f.advance(bytes)
}
