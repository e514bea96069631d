package sim

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"syscall"

	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// breakWrite makes one of the next write operations of the disk or the database fail.
func breakWrite(_ *world, f *Fault, r *rand.Rand, h *host) func() {
	const changes = vfs.OpWrite | vfs.OpCreate | vfs.OpTruncate | vfs.OpRemove | vfs.OpRename
	failure := fmt.Errorf("%w: %w", errBroken, syscall.EIO)
	if n := 1 + r.IntN(3); r.IntN(3) == 0 {
		h.disk.bases.Arm(kv.Fault{Kinds: pick(r, kv.OpPut, kv.OpCommit, kv.OpAfter), N: n, Err: failure})
		return h.fails(f, fmt.Sprintf("will get an I/O error at write %d to its database", n))
	}
	n := 1 + r.IntN(1<<r.IntN(7))
	h.disk.files.Arm(vfs.Fault{Kinds: pick(r, vfs.OpWrite, changes), N: n, Short: r.IntN(2) == 0, Err: failure})
	return h.fails(f, fmt.Sprintf("will get an I/O error at write %d", n))
}

// breakSync makes one of the next syncs fail. The operating system then treats the
// unsynced data as written, although it is not on the disk.
func breakSync(_ *world, f *Fault, r *rand.Rand, h *host) func() {
	n := 1 + r.IntN(1<<r.IntN(7))
	failure := fmt.Errorf("%w: %w", errSync, syscall.EIO)
	h.disk.files.Arm(vfs.Fault{Kinds: pick(r, vfs.OpSync, vfs.OpSync, vfs.OpSync|vfs.OpSyncDir), N: n, Lose: true, Err: failure})
	return h.fails(f, fmt.Sprintf("will get an I/O error at sync %d", n))
}

// fails records that an operation of the disk will fail.
func (h *host) fails(f *Fault, how string) (heal func()) {
	h.storeFault.fails = true
	h.w.done(f, fmt.Sprint(h), how)
	return h.repair
}

// repair ends the fault of a machine's store, and starts its process if it is down.
func (h *host) repair() {
	h.disk.files.Arm(vfs.Fault{})
	h.disk.bases.Arm(kv.Fault{})
	h.disk.bad = nil
	h.disk.flaky = nil
	h.storeFault = storeFault{}
	h.start()
}

// breakFull fills a disk, completely or so far that the process stores no new values.
func breakFull(w *world, f *Fault, r *rand.Rand, h *host) func() {
	if h.peer.Role != protocol.RoleProposer && r.IntN(2) == 0 {
		h.storeFault.lowSpace = true
		w.done(f, fmt.Sprint(h), "has little free disk space")
		return h.repair
	}
	h.storeFault.full = true
	full := errors.Join(syscall.ENOSPC)
	h.disk.files.Arm(vfs.Fault{Kinds: vfs.OpWrite | vfs.OpCreate, N: 1, Forever: true, Short: r.IntN(2) == 0, Err: full})
	h.disk.bases.Arm(kv.Fault{Kinds: kv.OpPut | kv.OpCommit, N: 1, Err: full})
	w.done(f, fmt.Sprint(h), "has a full disk")
	return h.repair
}

// bound records the store that the host has bound for an acceptor.
func (h *host) bound(p protocol.StoreBinding) {
	if h.bindings == nil {
		h.bindings = map[protocol.NodeID]protocol.StoreID{}
	}
	h.bindings[p.Acceptor] = p.Store // replaces a binding that was lost with a damaged log
	if x := h.w.hostOf(p.Acceptor); x != nil && x != h && h.peer.Role != protocol.RoleLearner {
		x.boundAs = cmp.Or(x.boundAs, p.Store)
		x.disputed = x.disputed || x.boundAs != p.Store
	}
}

// breakSpeed makes all operations of a disk slower.
func breakSpeed(w *world, f *Fault, r *rand.Rand, h *host) func() {
	h.slow = pick(r, 3, 10, 30)
	w.done(f, fmt.Sprint(h), fmt.Sprintf("has a disk that takes %d times as long", h.slow))
	return func() { h.slow = 1 }
}
