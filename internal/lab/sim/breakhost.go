package sim

import (
	"fmt"
	"math/rand/v2"
	"time"

	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// breakCrash makes one or all machines lose power, or kills a process.
func breakCrash(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	if r.IntN(6) == 0 {
		return downAll(w, f, "all lose power", (*host).crash)
	}
	h := w.victim(r, running)
	if h == nil {
		return nil
	}
	if w.plan.shortLog { // never crashWithin, which arms the same faults of the disk
		crashInTheBackground(w, f, r, h)
		return nil
	}
	if h.follower != nil && r.IntN(8) == 0 {
		staggeredOutage(w, f, r, h)
		return nil
	}
	switch r.IntN(3) {
	case 0:
		w.done(f, fmt.Sprint(h), "loses power")
		h.hold()
		h.crash()
	case 1:
		w.done(f, fmt.Sprint(h), "is killed")
		h.hold()
		h.kill()
	default:
		if h.follower != nil && r.IntN(2) == 0 {
			return crashInAnImage(w, f, r, h)
		}
		return crashWithin(w, f, r, h)
	}
	return h.release
}

// crashWithin makes the power fail during one of the disk's next operations. If
// there are fewer operations, it fails after a delay.
func crashWithin(w *world, f *Fault, r *rand.Rand, h *host) func() {
	if h.storeFault.any() {
		return nil
	}
	n := 1 + r.IntN(1<<r.IntN(6))
	if r.IntN(4) == 0 {
		h.disk.bases.Arm(kv.Fault{Kinds: pick(r, kv.OpCommit, kv.OpAfter), N: 1 + r.IntN(3), Err: errPower})
		w.done(f, fmt.Sprint(h), "will lose power at a commit of its database")
	} else {
		h.disk.files.Arm(vfs.Fault{Kinds: vfs.OpChange, N: n, Forever: true, Short: r.IntN(2) == 0, Err: errPower})
		w.done(f, fmt.Sprint(h), fmt.Sprintf("will lose power at operation %d of its disk", n))
	}
	at := h.disk
	w.later(upTo(r, 100*time.Millisecond), func() {
		if h.disk == at { // not yet crashed
			h.crash()
			w.count("power failures by time", 1)
		}
		h.startSoon()
	})
	return func() { h.start() }
}

// downAll stops all running processes until the fault ends.
func downAll(w *world, f *Fault, what string, down func(*host)) func() {
	w.done(f, "all", what)
	var held []*host
	for _, h := range w.hosts {
		if h.up() {
			h.hold()
			down(h)
			held = append(held, h)
		}
	}
	return func() {
		for _, h := range held {
			h.release()
		}
	}
}

// breakRestart stops one or all processes cleanly, and restarts them when the fault ends.
func breakRestart(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	if r.IntN(6) == 0 {
		return downAll(w, f, "all restart", func(h *host) { h.stop() })
	}
	h := w.victim(r, running)
	if h == nil {
		return nil
	}
	w.done(f, fmt.Sprint(h), "restarts")
	h.hold()
	h.stop()
	return h.release
}

// breakPause suspends a machine, as SIGSTOP or a hypervisor does. Datagrams still arrive.
func breakPause(w *world, f *Fault, r *rand.Rand, h *host) func() {
	w.done(f, fmt.Sprint(h), "pauses")
	h.paused = max(h.paused, f.Until)
	return func() {
		if w.healed { // ahead of schedule
			h.paused = 0
			h.resume()
		}
	}
}

// breakDrift makes a clock run fast or slow.
func breakDrift(w *world, f *Fault, r *rand.Rand, h *host) func() {
	rate := pick(r, 0.5, 0.9, 0.99, 1.01, 1.1, 2)
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a clock that runs at rate %g", rate))
	h.setRate(rate)
	return func() { h.setRate(1) }
}

// breakJump sets a clock forward.
func breakJump(w *world, f *Fault, r *rand.Rand, h *host) func() {
	d := between(r, time.Millisecond, 10*time.Second)
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a clock that jumps by %v", d))
	h.clock.jump(d)
	h.wakeSoon()
	return nil
}

// breakTransfer requests a transfer of the leadership.
func breakTransfer(w *world, f *Fault, r *rand.Rand, _ *host) func() {
	servers := w.roles(protocol.RoleServer)
	if len(servers) == 0 { // proposers transfer it only when they are stopped
		return nil
	}
	h, to := servers[r.IntN(len(servers))], servers[r.IntN(len(servers))].peer.ID
	if r.IntN(3) == 0 {
		to = 0
	}
	if !h.up() {
		return nil
	}
	w.done(f, fmt.Sprint(h), fmt.Sprintf("requests a leadership transfer to %v", to))
	if to != 0 {
		w.hostOf(to).nominate()
	}
	h.process.TransferLeadership(to)
	h.wakeSoon()
	return nil
}

// imageCrash ends a process as soon as it performs an image operation. Crashes at
// random times rarely hit one.
type imageCrash struct {
	end func() // nil: not armed
	at  activity
}

// crashInAnImage ends a process while it writes or restores an image. Or it keeps the
// process down for a while, and ends it again while it fetches what it has missed.
func crashInAnImage(w *world, f *Fault, r *rand.Rand, h *host) func() {
	a := imageCrash{pick(r, h.crash, h.kill), pick(r, writing, restoring, fetching, fetching)}
	w.done(f, fmt.Sprint(h), fmt.Sprintf("will end while %s an image", a.at))
	if a.at != fetching {
		h.imageCrash = a
		return func() { h.imageCrash = imageCrash{} }
	}
	h.hold()
	h.kill()
	return func() {
		if !w.healed {
			h.imageCrash = a
		}
		h.release()
	}
}

// crashIfReached ends the process if it has reached its imageCrash, and reports whether it did.
func (h *host) crashIfReached() bool {
	if h.imageCrash.end == nil || h.activityNow() != h.imageCrash.at || h.rng.IntN(3) == 0 {
		return false
	}
	end := h.imageCrash.end
	h.imageCrash = imageCrash{}
	end()
	h.startSoon()
	return true
}
