package sim

import (
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"time"

	"paxos/internal/base/crc"
	"paxos/internal/folder/diskread"
	"paxos/storage/kv"
	"paxos/vfs"
)

// Network volumes drop out and return, often all at once. No byte changes, so any number of machines may
// be affected. Afterwards the cluster must return with every value: without an operator, and without
// the restart of a process that runs. A service manager only restarts those that end with a disk error.

// flakyVolume decides which reads of a disk fail.
type flakyVolume struct {
	suffix  string // of the paths that are affected
	percent uint64 // of their blocks
	seed    uint64
	erratic bool // the blocks are different ones at each read
}

func (v *flakyVolume) fails(path string, offset int64, bytes int) bool {
	if !strings.HasSuffix(path, v.suffix) {
		return false
	}
	if v.erratic {
		v.seed++
	}
	for block := offset / vfs.BlockBytes; block*vfs.BlockBytes < offset+int64(bytes); block++ {
		if rand.NewPCG(v.seed, uint64(crc.Of([]byte(path)))<<32|uint64(block)).Uint64()%100 < v.percent {
			return true
		}
	}
	return false
}

type flakyFile struct {
	vfs.File
	disk *disk
	path string
}

func (f flakyFile) ReadAt(p []byte, offset int64) (int, error) {
	if v := f.disk.flaky; v != nil && v.fails(f.path, offset, len(p)) {
		return 0, &fs.PathError{Op: "read", Path: f.path, Err: errBadSector}
	}
	return f.File.ReadAt(p, offset)
}

// breakVolumes makes reads fail on some machines or on all of them, which often restart meanwhile.
func breakVolumes(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	all := r.IntN(2) == 0
	var victims []*host
	for _, h := range w.hosts {
		intact := !h.lacksStore() || h.damage != nil && h.damage.passing
		if untroubled(h) && intact && (all || r.IntN(2) == 0) {
			victims = append(victims, h)
		}
	}
	if len(victims) == 0 || w.impostors != nil {
		return nil
	}
	kind := flakyVolume{suffix: pick(r, "", ".wal", ".wal"), percent: pick[uint64](r, 20, 60, 100), erratic: r.IntN(3) == 0}
	restarts := r.IntN(3) > 0
	for _, h := range victims {
		if restarts {
			pick(r, h.kill, h.crash)()
		}
		kind.seed = r.Uint64()
		h.disk.flaky = new(kind)
		h.storeFault.unreadable = true
		h.addDamage("", func() {})
		h.damage.passing = true
		if kind.suffix == "" {
			h.failViews(r, h.disk.flaky)
		}
		h.start()
	}
	w.done(f, fmt.Sprint(victims), fmt.Sprintf("cannot read %d %% of the blocks of *%s", kind.percent, kind.suffix))
	return func() {
		recovering := 0
		for _, h := range victims {
			if h.up() && h.process.Integrity().Recovering {
				recovering++
			}
			h.repair()
		}
		if 2*recovering > len(w.members().Voters) {
			w.count("majorities that could not read their logs", 1)
		}
	}
}

// failViews makes reads of the database fail, in each way that bbolt's can, while the disk has the errors of v.
func (h *host) failViews(r *rand.Rand, v *flakyVolume) {
	if h.disk.flaky != v {
		return
	}
	badTree := fmt.Errorf("%w: %w", kv.ErrCorrupt, errBadValue)
	passed := fmt.Errorf("%w: %w", errUnreadable, diskread.ErrPassed)
	h.disk.bases.Arm(kv.Fault{Kinds: kv.OpView, N: 1 + r.IntN(4), Err: pick(r, errBadSector, errBadValue, badTree, passed)})
	h.w.later(between(r, 50*time.Millisecond, time.Second), func() { h.failViews(r, v) })
}

// isOverReadErrors reports whether the read errors have ended, and the process waits for nothing because of them.
func (h *host) isOverReadErrors() bool {
	if !h.up() || h.storeFault.unreadable {
		return false
	}
	i := h.process.Integrity()
	return !i.Recovering && i.Damaged == 0
}
