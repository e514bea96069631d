package sim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"paxos/internal/lab/fault"
	"paxos/storage/kv"
	"paxos/vfs"
)

// crashPoint is a durable step of a store, as in the table of docs/internals/storage.md. A checkpoint or an
// image that is fetched from a peer takes the same steps.
type crashPoint struct {
	name  string
	doing string // how the store's error names the step
}

var crashPoints = []crashPoint{
	{"checkpoint 1", "chunks from number"},
	{"checkpoint 2", "write the checkpoint"},
	{"checkpoint 3", "after a checkpoint, drop the log"},
	{"checkpoint 4", "after a checkpoint, prepare"},
	{"move 1", "chunks out of the log"},
	{"move 2", "after a move, drop the log"},
	{"move 3", "after a move, prepare"},
	{"image 1", "write pieces of image"},
	{"image 2", "name the image"},
	{"image 3", "drop what images stand for"},
}

// count returns the name under which a run counts power failures at this point.
func (p crashPoint) count() string { return "power failures in step " + p.name }

// stressStorage adapts a plan to features.shortLog. A chunk is moved only if it fits
// the log, and if no image replaces it first. So the load is heavy, and half of the runs have few images.
func (p *plan) stressStorage(r *rand.Rand, o *Options) {
	p.segmentBytes = 64 << 10
	p.logBytes = p.segmentBytes
	p.payloadMin, p.payloadMax = pick(r, 1, 20, 20), 30
	p.images.every = pick[int64](r, 8<<10, 256<<10)
	p.images.large, p.images.batch = 0, 1000
	p.acceptors, p.think = min(p.acceptors, 3), min(p.think, 10*time.Millisecond)
	if o.allows(fault.Crash) {
		p.gap[fault.Crash] = between(r, 200*time.Millisecond, 2*time.Second)
	}
}

// backgroundCrash is a power failure that waits for an operation of a checkpoint, a move or an
// image. Commits are so much more frequent that a failure at a random operation rarely hits one.
type backgroundCrash struct {
	rng   *rand.Rand // nil: not armed
	files bool       // at an operation of the log, not of the database
}

// crashInTheBackground arms a backgroundCrash. It stays armed until it occurs, or all faults end.
func crashInTheBackground(w *world, f *Fault, r *rand.Rand, h *host) {
	h.backgroundCrash = backgroundCrash{rng: r, files: r.IntN(2) == 0}
	w.done(f, fmt.Sprint(h), "will lose power in background work")
}

// inBackground returns a step of background work during which an armed power failure may occur.
func (h *host) inBackground(step func() error) func() error {
	c, d := h.backgroundCrash, h.disk
	if c.rng == nil || h.storeFault.any() || c.rng.IntN(8) > 0 { // so that later steps are hit too
		return step
	}
	return func() error {
		n := 1 + c.rng.IntN(1<<c.rng.IntN(4)) // a step of the move has few operations
		if c.files {
			d.files.Arm(vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Short: true, Err: errPower})
			defer d.files.Arm(vfs.Fault{})
		} else {
			d.bases.Arm(kv.Fault{Kinds: kv.OpCommit | kv.OpAfter, N: n, Err: errPower})
			defer d.bases.Arm(kv.Fault{})
		}
		err := step()
		if errors.Is(err, errPower) {
			h.backgroundCrash = backgroundCrash{}
			h.startSoon()
		}
		return err
	}
}

// countCrashPoint counts the step in which a store has reported a power failure.
func (w *world) countCrashPoint(err error) {
	for _, p := range crashPoints {
		if strings.Contains(err.Error(), p.doing) {
			w.count(p.count(), 1)
		}
	}
}
