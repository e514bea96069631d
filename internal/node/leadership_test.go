// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"testing"
	"time"

	"paxos/protocol"
)

// ranked starts servers with the given priorities that hand over when they hang.
func (w *manualCluster) ranked(priorities ...uint32) []*manualHost {
	for i, priority := range priorities {
		h := w.host(protocol.RoleServer, protocol.NodeID(i+1))
		h.tune = func(o *Options, _ *Env) { o.HandOver, o.Priority = true, priority }
		h.start()
	}
	w.appendAll(numbered("before", 3))
	return w.hosts
}

func TestTheServerWithTheHighestPriorityLeadsAndStays(t *testing.T) {
	for seed := range uint64(5) {
		w := newManualCluster(t, seed, 3)
		w.quiet = true
		servers := w.ranked(0, 1, 2)
		w.until("the preferred server leads", servers[2].process.Leads)
		before := candidacies(servers)
		w.pass(time.Minute)
		w.expectNoElection(servers[2], before)

		servers[2].crash()
		w.until("another server leads", func() bool { return servers[0].process.Leads() || servers[1].process.Leads() })
		servers[2].start()
		w.until("the preferred server leads again", servers[2].process.Leads)
		w.appendAll(numbered("after", 3))
	}
}

func TestServersOfEqualPriorityKeepTheirLeader(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	servers := w.ranked(7, 7, 7)
	leader, _ := leaders(servers)
	before := candidacies(servers)
	w.pass(time.Minute)
	w.expectNoElection(leader, before)
}

// A preferred server that keeps losing the leadership claims it less and less often.
func TestAServerThatCannotLeadForLongClaimsRarely(t *testing.T) {
	w := newManualCluster(t, 2, 3)
	w.quiet = true
	servers := w.ranked(0, 0, 1)
	preferred := servers[2]
	for led, last := 0, time.Duration(0); led < 3; led++ {
		began := w.now
		w.until("the preferred server leads", preferred.process.Leads)
		if took := w.now.Sub(began); led > 1 && took < last*3/2 {
			t.Errorf("claim %d came after %v, the one before after %v", led, took, last)
		} else {
			last = took
		}
		w.pass(time.Second)
		preferred.process.TransferLeadership(0)
		w.until("another server leads", func() bool { return servers[0].process.Leads() || servers[1].process.Leads() })
	}
}

// The others decide without the votes of the leader, which reports nothing wrong by itself.
func TestALeaderWhoseDiskHangsHandsOver(t *testing.T) {
	w := newManualCluster(t, 3, 3)
	servers := w.ranked(0, 0, 0)
	leader, _ := leaders(servers)
	c := leader.process.Append(payloads("x"))
	w.until("the leader's disk has work", func() bool { return leader.commit != 0 })
	leader.commit = 1 << 61
	w.until("the others decide", c.Done)
	began := w.now
	w.until("another server leads", func() bool { now, _ := leaders(servers); return now != nil && now != leader })
	if took := w.now.Sub(began); took < 1500*time.Millisecond || took > 4*time.Second { // simulated; a disk hangs after 3 s
		t.Errorf("it took %v", took)
	}
	w.appendAll(numbered("after", 3))
}

// If one command makes the state machines of all servers hang, no server can do better than the others.
func TestTheLeadershipDoesNotMoveForEverIfAllMachinesHang(t *testing.T) {
	w := newManualCluster(t, 4, 3)
	w.quiet = true
	hang := false
	for id := protocol.NodeID(1); id <= 3; id++ {
		h := w.host(protocol.RoleServer, id)
		h.tune = func(o *Options, _ *Env) {
			o.HandOver = true
			o.MachineAt = func() uint64 {
				if hang {
					return 1
				}
				return h.process.List().Length()
			}
		}
		h.start()
	}
	w.appendAll(numbered("before", 3))
	leader, _ := leaders(w.hosts)
	hang = true
	w.until("the leader hands over", func() bool { return !leader.process.Leads() })
	w.pass(10 * time.Second)
	leader, _ = leaders(w.hosts)
	if leader == nil {
		t.Fatal("no server leads")
	}
	before := candidacies(w.hosts)
	w.pass(time.Minute)
	w.expectNoElection(leader, before)
}

// withReserves starts three servers without HandOver. Those in the map are below their reserves.
func (w *manualCluster) withReserves() (low map[*manualHost]bool) {
	low = map[*manualHost]bool{}
	for id := protocol.NodeID(1); id <= 3; id++ {
		h := w.host(protocol.RoleServer, id)
		h.tune = func(o *Options, _ *Env) {
			o.ReserveBytes = 1 << 30
			o.FreeBytes = func(string) (int64, error) {
				if low[h] {
					return 1 << 29, nil
				}
				return 1 << 40, nil
			}
		}
		h.start()
	}
	w.appendAll(numbered("before", 3))
	return low
}

func TestTheLeadershipGoesToAServerWithRoomAndStaysIfThereIsNone(t *testing.T) {
	w := newManualCluster(t, 1, 3)
	w.quiet = true
	low := w.withReserves()
	for range 2 {
		leader, _ := leaders(w.hosts)
		low[leader] = true
		w.pass(2 * time.Second)
		if next, _ := leaders(w.hosts); next == nil || low[next] {
			t.Fatalf("with %d low disks, no server with room leads", len(low))
		}
	}
	leader, _ := leaders(w.hosts)
	before := candidacies(w.hosts)
	low[leader] = true
	w.pass(time.Minute)
	w.expectNoElection(leader, before)
}
