// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"testing"
	"time"

	"paxos/protocol"
)

// slowMachine is the state machine of a host. It keeps up with the list until slowDown is called.
type slowMachine struct {
	h     *manualHost
	from  uint64
	since protocol.Time
}

// slowDown makes the machine apply two commands a second.
func (s *slowMachine) slowDown() {
	s.from = s.at()
	s.since = s.h.w.now
}

func (s *slowMachine) at() uint64 {
	length := s.h.process.List().Length()
	if s.since == 0 {
		return length
	}
	return min(length, s.from+uint64(2*s.h.w.now.Sub(s.since).Seconds()))
}

// startWithMachines starts three servers.
func startWithMachines(t *testing.T, seed uint64) (*manualCluster, map[*manualHost]*slowMachine) {
	w := newManualCluster(t, seed, 3)
	w.quiet = true
	machines := map[*manualHost]*slowMachine{}
	for id := protocol.NodeID(1); id <= 3; id++ {
		h := w.host(protocol.RoleServer, id)
		machines[h] = &slowMachine{h: h}
		h.tune = func(o *Options, _ *Env) {
			o.HandOver = true
			o.MachineAt = machines[h].at
		}
		h.start()
	}
	w.appendAll(numbered("before", 3))
	return w, machines
}

// fallBehind gives machines work for more than a minute.
func (w *manualCluster) fallBehind(machines ...*slowMachine) {
	for _, m := range machines {
		m.slowDown()
	}
	w.appendAll(numbered("backlog", 200))
	w.pass(1500 * time.Millisecond)
}

func TestATransferToAServerThatCannotLeadKeepsTheLeader(t *testing.T) {
	for name, disable := range map[string]func(*slowMachine){
		"just crashed": func(m *slowMachine) { m.h.crash() },
		"behind":       func(m *slowMachine) { m.h.w.fallBehind(m) },
	} {
		t.Run(name, func(t *testing.T) {
			w, machines := startWithMachines(t, 1)
			w.pass(time.Second)
			leader, target := leaders(w.hosts)
			ballot := leader.process.Promised()
			disable(machines[target])
			for _, h := range w.hosts {
				if h.process != nil {
					h.process.TransferLeadership(target.peer.ID)
				}
			}
			w.pass(3 * time.Second)
			if got := leader.process.Promised(); got != ballot {
				t.Errorf("the ballot went from %v to %v", ballot, got)
			}
		})
	}
}

func TestAServerWhoseMachineIsBehindLetsAnotherOneWin(t *testing.T) {
	for seed := range uint64(10) {
		w, machines := startWithMachines(t, seed)
		leader, behind := leaders(w.hosts)
		w.fallBehind(machines[behind])
		if seed%2 == 0 {
			leader.crash()
		} else {
			leader.process.TransferLeadership(0)
		}
		w.until("another server leads", func() bool { id := behind.process.Leader(); return id != 0 && id != leader.peer.ID })
		if behind.process.Leader() == behind.peer.ID {
			t.Errorf("seed %d: the server that is behind leads", seed)
		}
	}
}

func TestAServerWhoseListIsBehindLetsAnotherOneWin(t *testing.T) {
	for seed := range uint64(10) {
		w, _ := startWithMachines(t, seed)
		leader, behind := leaders(w.hosts)
		behind.wire.mtu = 500 // it gets heartbeats, but not the value
		leader.process.Append([][]byte{make([]byte, 700)})
		w.pass(2 * time.Second)
		if has, want := behind.process.List().Length(), leader.process.List().Length(); has >= want {
			t.Fatalf("seed %d: the server has %d of %d values", seed, has, want)
		}
		leader.process.TransferLeadership(0)
		w.until("another server is a candidate", func() bool { return behind.process.Promised().Proposer != leader.peer.ID })
		if behind.process.Promised().Proposer == behind.peer.ID {
			t.Errorf("seed %d: the server that is behind is the first candidate", seed)
		}
	}
}

func TestALeaderWhoseMachineIsBehindHandsOver(t *testing.T) {
	w, machines := startWithMachines(t, 1)
	leader, _ := leaders(w.hosts)
	w.fallBehind(machines[leader])
	w.pass(4 * time.Second)
	if now, _ := leaders(w.hosts); now == nil || now == leader {
		t.Error("no other server leads")
	}
}

func TestServersWhoseMachinesAreAllBehindKeepAndElectALeader(t *testing.T) {
	w, machines := startWithMachines(t, 1)
	leader, other := leaders(w.hosts)
	before := candidacies(w.hosts)
	w.fallBehind(machines[w.hosts[0]], machines[w.hosts[1]], machines[w.hosts[2]])
	w.pass(20 * time.Second)
	w.expectNoElection(leader, before)
	leader.crash()
	w.pass(time.Second)
	if id := other.process.Leader(); id == 0 || id == leader.peer.ID {
		t.Errorf("after an election timeout, the leader is %v", id)
	}
}
