// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"bytes"
	"errors"
	"slices"
	"syscall"
	"testing"
	"time"

	"paxos/internal/node/frontend"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

func TestAProcessOpensNoSocketForThePortCheck(t *testing.T) {
	h := newManualCluster(t, 1, 3).host(protocol.RoleAcceptor, 1)
	h.tune = func(o *Options, _ *Env) { o.PortCheck = true }
	if h.start().process.loop.o.PortCheck {
		t.Error("it checks the leader's port")
	}
}

// servers starts n list servers.
func (w *manualCluster) servers(n int) []*manualHost {
	for id := 1; id <= n; id++ {
		w.host(protocol.RoleServer, protocol.NodeID(id)).start()
	}
	return w.hosts
}

// appendAll appends values one after the other, each through the next server.
func (w *manualCluster) appendAll(values []string) {
	for i, v := range values {
		var h *manualHost
		for n := i; h == nil || h.process == nil; n++ {
			h = w.hosts[n%len(w.hosts)]
		}
		c := h.process.Append(payloads(v))
		w.until("an append is answered", c.Done)
		if c.Err() != nil {
			w.t.Fatalf("append %q: %v", v, c.Err())
		}
	}
}

func TestAClusterDrivenByHandAppendsAndReads(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	servers := w.servers(3)
	values := numbered("v", 300)
	w.appendAll(values)
	for _, h := range servers {
		read := h.process.Read()
		w.until("a read is answered", read.Done)
		if got := h.entries(); read.Err() != nil || !slices.Equal(got, values) {
			t.Errorf("%v: %v, %d entries; want %d", h.peer, read.Err(), len(got), len(values))
		}
	}
}

func TestASessionOfAProcessAppendsOnce(t *testing.T) {
	w := newManualCluster(t, 2, 3)
	servers := w.servers(3)
	open := servers[0].process.OpenSession(protocol.Nonce{5})
	w.until("a session is open", open.Done)
	for _, h := range servers { // the same commands; two servers may not know the session yet
		c := h.process.AppendIn(open.Session(), 1, payloads("a", "b"))
		w.until("commands of a session are answered", c.Done)
		if c.Err() != nil || c.Placed()[0].Index != 0 || c.Placed()[1].Index != 1 {
			t.Errorf("%v: %v, %v", h.peer, c.Placed(), c.Err())
		}
	}
	ahead := servers[1].process.AppendIn(open.Session(), 3+protocol.SessionWindow, payloads("x"))
	foreign := servers[2].process.AppendIn(open.Session()+1, 1, payloads("x"))
	w.until("impossible commands are refused", func() bool { return ahead.Done() && foreign.Done() })
	if !errors.Is(ahead.Err(), ErrOutOfTurn) || !errors.Is(foreign.Err(), ErrExpired) {
		t.Errorf("%v; %v", ahead.Err(), foreign.Err())
	}
	if got := servers[0].process.List().Length(); got != 2 {
		t.Errorf("%d entries", got)
	}
}

// repeatAppends gives a server commands of many sessions,
// and openings, to retransmit repeatedly, in a fixed order.
func (w *manualCluster) repeatAppends(p *Process) {
	var calls, opens []*Call
	all := func(calls []*Call) func() bool {
		return func() bool { return !slices.ContainsFunc(calls, func(c *Call) bool { return !c.Done() }) }
	}
	for n := range byte(6) {
		opens = append(opens, p.OpenSession(protocol.Nonce{100 + n}))
	}
	w.until("sessions are open", all(opens))
	before := w.loss
	w.loss = 1
	for n, open := range opens {
		calls = append(calls, p.AppendIn(open.Session(), 1, payloads("guest")), p.OpenSession(protocol.Nonce{200 + byte(n)}))
	}
	w.pass(time.Second / 2)
	w.loss = before
	w.until("everything is answered", all(calls))
}

// Package sim compares complete runs with the same seed. This test covers a rare case: many
// retransmissions at once, whose order must not depend on the iteration order of a map.
func TestTheSameSeedSendsTheSameBytes(t *testing.T) {
	run := func(seed uint64) *manualCluster {
		w := newManualCluster(t, seed, 3)
		w.loss = 0.02
		w.repeatAppends(w.servers(3)[0].process)
		return w
	}
	one, two, other := run(7), run(7), run(8)
	if !slices.EqualFunc(one.noted, two.noted, bytes.Equal) || one.now != two.now {
		t.Errorf("%d records until %v, but %d until %v", len(one.noted), one.now, len(two.noted), two.now)
	}
	if len(other.noted) == len(one.noted) && other.now == one.now {
		t.Error("another seed gives the same run, so this test cannot fail")
	}
}

// The front end answers a list server's clients from the list.
func TestAListServerBuildsNoMessagesForClients(t *testing.T) {
	w := newManualCluster(t, 3, 1)
	h := w.host(protocol.RoleServer, 1)
	h.tune = func(_ *Options, e *Env) {
		e.Watch.Sent = func(s protocol.Send) {
			if s.To == protocol.GroupClients {
				t.Errorf("it sends %T", s.Msg)
			}
		}
	}
	h.start()
	w.appendAll([]string{"a", "b"})
}

// Rules 1 and 9: messages that wait for a failed commit are never sent.
func TestAProcessEndsWithTheFirstFailureOfItsDisk(t *testing.T) {
	w := newManualCluster(t, 3, 1)
	h := w.host(protocol.RoleServer, 1)
	faulty := vfs.NewFaulty(h.fs, vfs.Fault{})
	var durable, votes int
	h.tune = func(o *Options, e *Env) {
		o.FS = faulty
		e.Watch.Durable = func(records []protocol.Record) { durable += len(records) }
		e.Watch.Sent = func(s protocol.Send) {
			if _, vote := s.Msg.(*protocol.Accepted); vote {
				votes++
			}
		}
	}
	h.start()
	w.appendAll([]string{"a"})
	if durable == 0 || votes == 0 {
		t.Fatalf("%d records were durable, %d votes sent", durable, votes)
	}
	durable, votes = 0, 0
	faulty.Arm(vfs.Fault{Kinds: vfs.OpSync, N: 1, Err: syscall.EIO})
	c := h.process.Append(payloads("b"))
	for !h.process.Committing() {
		must(t, h.process.Turn())
		w.now = w.now.Add(time.Millisecond)
	}
	for i, do := range []func() error{h.process.Commit, h.process.Turn, h.process.Commit, h.process.Work, h.process.Serve, h.process.Stop} {
		if err := do(); !errors.Is(err, syscall.EIO) || h.process.Committing() {
			t.Errorf("call %d: %v", i, err)
		}
	}
	if err := h.process.Turn(); !errors.Is(err, ErrStopped) {
		t.Errorf("Turn after Stop: %v", err)
	}
	if unknown := c.Withdraw(); !unknown || durable != 0 || votes != 0 {
		t.Errorf("outcome unknown: %v; %d records durable, %d votes sent", unknown, durable, votes)
	}
}

func TestACallThatTheClusterNeverHeardOfIsWithdrawn(t *testing.T) {
	w := newManualCluster(t, 4, 3)
	h := w.host(protocol.RoleServer, 1).start()
	c := h.process.Append(payloads("never"))
	if c.Done() || c.Withdraw() || !c.Done() || c.Err() == nil {
		t.Errorf("done %v, %v", c.Done(), c.Err())
	}
	h.process.Abandon()
	if c := h.process.Read(); !c.Done() || !errors.Is(c.Err(), ErrStopped) {
		t.Errorf("after Abandon: %v", c.Err())
	}
}

func TestAProcessReportsWhatItFoundDurable(t *testing.T) {
	w := newManualCluster(t, 5, 1)
	h := w.host(protocol.RoleServer, 1)
	var found []storage.Restored
	var checkpointed protocol.Instance
	h.tune = func(_ *Options, e *Env) {
		e.Watch.Restored = func(r storage.Restored) { found = append(found, r) }
		e.Watch.Checkpointed = func(i protocol.Instance) { checkpointed = i }
	}
	h.start()
	w.appendAll(numbered("v", 10))
	applied, promised := h.process.Applied(), h.process.Promised()
	if err := h.process.Stop(); err != nil || checkpointed != applied {
		t.Fatalf("%v; checkpointed at %d, applied %d", err, checkpointed, applied)
	}
	h.start()
	if len(found) != 2 || found[0].Applied != 0 || found[1].Applied != applied || found[1].Promised != promised {
		t.Errorf("found %+v; want instance %d, promise %s", found, applied, promised)
	}
}

// Commands that are far ahead, or whose session this list does not know, wait
// behind a barrier. Without a leader, they wait for a long time (rule 8).
func TestBytesBehindABarrierAreBounded(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	h := w.host(protocol.RoleServer, 1).start() // without a majority there is no leader
	held, refused := 0, 0
	for range 20 {
		c := h.process.AppendIn(77<<32|5, 1, [][]byte{make([]byte, frontend.MaxBytes/4)})
		must(t, h.process.Turn())
		if c.Done() && errors.Is(c.Err(), ErrBusy) {
			refused++
		} else {
			held += frontend.MaxBytes / 4
		}
		h.checkBounds()
	}
	if held > frontend.MaxBytes || refused == 0 || held+refused*frontend.MaxBytes/4 != 5*frontend.MaxBytes {
		t.Errorf("%d bytes are held, %d calls refused", held, refused)
	}
}

func TestWhatNobodyWaitsForTakesNoRoomBehindABarrier(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	h := w.host(protocol.RoleServer, 1).start()
	for range 3 {
		c := h.process.AppendIn(77<<32|5, 1, [][]byte{make([]byte, frontend.MaxBytes/2)})
		if err := h.process.Turn(); err != nil || c.Done() {
			t.Fatalf("%v; refused: %v", err, c.Err())
		}
		c.Withdraw()
		w.until("the withdrawn call is removed", func() bool { _, _, behind := h.process.loop.machine.Frontend.Held(); return behind == 0 })
	}
}

func TestAProcessThatNeverOpenedMayBeStopped(t *testing.T) {
	h := newManualCluster(t, 1, 1).host(protocol.RoleServer, 1)
	h.tune = func(o *Options, _ *Env) { o.Init = false }
	err := h.open()
	if err == nil {
		t.Fatal("a missing store was opened")
	}
	if stopped := h.process.Stop(); !errors.Is(stopped, err) {
		t.Errorf("Stop returned %v, want the error of open: %v", stopped, err)
	}
}
