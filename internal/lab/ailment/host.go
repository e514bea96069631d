package ailment

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/lab/testbed"
)

// Host is the machine of a member.
type Host struct {
	Volume  *testbed.Volume
	Address string
	Peers   []string // the addresses of the other hosts

	Log     Gate // the member's log must pass it
	Machine Gate // its state machine must pass it in each command

	// Certify installs a certificate. Only ailments that need Certificates call it.
	Certify func(expiry time.Time)
	// Isolate, if not nil, cuts off a member that does not use the network of its volume.
	Isolate func() (heal func())

	stop, start func() // of the member's process
}

// Gate blocks its callers while it is shut. The zero value is open.
type Gate struct{ opened atomic.Pointer[chan struct{}] }

func (g *Gate) shut() (open func()) {
	opened := make(chan struct{})
	g.opened.Store(&opened)
	return sync.OnceFunc(func() { close(opened) })
}

// Pass returns when the gate is open.
func (g *Gate) Pass() {
	if opened := g.opened.Load(); opened != nil {
		<-*opened
	}
}

// Before returns a writer that passes the gate before each write to w.
func (g *Gate) Before(w io.Writer) io.Writer { return gatedWriter{gate: g, to: w} }

type gatedWriter struct {
	gate *Gate
	to   io.Writer
}

func (w gatedWriter) Write(p []byte) (int, error) {
	w.gate.Pass()
	return w.to.Write(p)
}

func leaveFree(bytes int64) func(*Host) func() {
	return func(h *Host) func() {
		h.Volume.LeaveFree(bytes)
		return func() { h.Volume.Occupy(0) }
	}
}

func hang(op testbed.Operation) func(*Host) func() {
	return func(h *Host) func() { return h.Volume.Hang(op) }
}

// misdirect makes the names of all peers lead to an address, and makes the host look them up.
func misdirect(to string) func(*Host) func() {
	return func(h *Host) func() {
		for _, peer := range h.Peers {
			h.Volume.Misdirect(h.Address, peer, to)
		}
		h.Volume.Disconnect(h.Address)
		return func() {
			for _, peer := range h.Peers {
				h.Volume.Misdirect(h.Address, peer, peer)
			}
		}
	}
}

func (h *Host) stallLog() func()    { return h.Log.shut() }
func (h *Host) hangMachine() func() { return h.Machine.shut() }

func (h *Host) slowDown() func() {
	h.Volume.Slow(time.Second)
	return func() { h.Volume.Slow(0) }
}

func (h *Host) cutOff() func() {
	if h.Isolate != nil {
		return h.Isolate()
	}
	for _, peer := range h.Peers {
		h.Volume.Cut(h.Address, peer)
	}
	return h.Volume.Heal
}

// die ends the member behind cut links, so that its peers get no notice.
func (h *Host) die() func() {
	heal := h.cutOff()
	h.stop()
	return func() {
		heal()
		h.start()
	}
}

// expire lets a certificate run out while it is in use, because a server would not load an expired one.
func (h *Host) expire() func() {
	h.Certify(time.Now().Add(5 * time.Second))
	return func() { h.Certify(time.Now().AddDate(1, 0, 0)) }
}
