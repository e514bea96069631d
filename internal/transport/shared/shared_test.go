package shared

import (
	"errors"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
	"paxos/protocol"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

// startHosts returns the Connections of two hosts, which are served on free ports.
func startHosts(t *testing.T) (hosts [2]*Connections, addresses [2]string) {
	t.Helper()
	for i := range hosts {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		must(t, err)
		addresses[i] = l.Addr().String()
		c := New(Options{Self: addresses[i]})
		server := &http.Server{Handler: c.Handler()}
		go func() { _ = server.Serve(l) }() // ends with Close
		t.Cleanup(func() {
			if err := errors.Join(server.Close(), c.Close()); err != nil {
				t.Error(err)
			}
		})
		hosts[i] = c
	}
	return hosts, addresses
}

// startPair returns the two nodes, with the ids 1 and 2, of a cluster on two hosts.
func startPair(t *testing.T, cluster protocol.ClusterID, hosts [2]*Connections, addresses [2]string) (nodes [2]*Transport) {
	t.Helper()
	for i, h := range hosts {
		n, err := h.Join(cluster)
		must(t, err)
		n.SetPeers(map[protocol.NodeID]string{protocol.NodeID(2 - i): addresses[1-i]})
		nodes[i] = n
	}
	return nodes
}

func message(cluster protocol.ClusterID, round uint64) transport.Datagram {
	from := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: 1}, Store: 1}
	return transport.Datagram{Group: protocol.GroupAcceptors, Data: protocol.AppendMessage(nil, cluster, from, &protocol.PreVote{Round: round})}
}

// await sends a message until one arrives.
func await(t *testing.T, from, to *Transport, d transport.Datagram) {
	t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); {
		from.Send([]transport.Datagram{d})
		to.WakeAt(to.Now().Add(20 * time.Millisecond))
		got, err := to.Receive(nil)
		must(t, err)
		if len(got) > 0 {
			if !slices.Equal(got[0].Data, d.Data) || got[0].Group != d.Group {
				t.Fatalf("received %v, want %v", got[0], d)
			}
			return
		}
	}
	t.Fatal("no message arrived within a minute")
}

func TestEachClusterReceivesItsOwnMessagesOverOneConnection(t *testing.T) {
	hosts, addresses := startHosts(t)
	const clusters = 5
	for id := protocol.ClusterID(1); id <= clusters; id++ {
		nodes := startPair(t, id, hosts, addresses)
		await(t, nodes[0], nodes[1], message(id, uint64(id)))
		await(t, nodes[1], nodes[0], message(id, uint64(id)))
	}
	if peers := hosts[0].stream.Peers(); len(peers) != 1 || peers[0].Reconnects != 0 {
		t.Errorf("connections to other hosts: %+v, want one", peers)
	}
	if _, err := hosts[0].Join(1); !errors.Is(err, ErrJoined) {
		t.Errorf("a second node of a cluster: %v", err)
	}
}

func TestASleepingClusterWakesTogether(t *testing.T) {
	hosts, addresses := startHosts(t)
	nodes := startPair(t, 1, hosts, addresses)
	asleep := func(n *Transport) bool {
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.sleep.Asleep()
	}
	await(t, nodes[0], nodes[1], message(1, 1))
	await(t, nodes[1], nodes[0], message(1, 1))
	for _, send := range []func(){
		func() { nodes[0].Send([]transport.Datagram{message(1, 2)}) },
		func() { nodes[1].Send([]transport.Datagram{message(1, 2)}) },
		func() { nodes[1].EndTurn(transport.Busy) },
	} {
		nodes[1].EndTurn(transport.Idle)
		ensure.Soon(t, "both nodes sleep", func() bool {
			nodes[0].EndTurn(transport.Settled)
			return asleep(nodes[0]) && asleep(nodes[1])
		})
		before := nodes[0].Now()
		if nodes[0].Wake(); !nodes[0].Now().Equal(before) {
			t.Error("an event that sends nothing ended the sleep")
		}
		send()
		ensure.Soon(t, "both nodes are awake", func() bool { return !asleep(nodes[0]) && !asleep(nodes[1]) })
	}
}

func TestAClosedNodeLeavesTheConnectionsToTheOthers(t *testing.T) {
	hosts, addresses := startHosts(t)
	closed, open := startPair(t, 1, hosts, addresses), startPair(t, 2, hosts, addresses)
	await(t, closed[0], closed[1], message(1, 1))
	must(t, closed[1].Close())
	for range 2 {
		if _, err := closed[1].Receive(nil); !errors.Is(err, transport.ErrClosed) {
			t.Errorf("Receive after Close: %v", err)
		}
	}
	closed[1].Send([]transport.Datagram{message(1, 2)})
	if s := closed[1].Stats(); s.SentDatagrams != 0 || s.SendFailures != 1 {
		t.Errorf("Send after Close: %d datagrams were sent, %d failed", s.SentDatagrams, s.SendFailures)
	}
	await(t, open[0], open[1], message(2, 1))
	if _, err := hosts[1].Join(1); err != nil {
		t.Errorf("the cluster cannot start again: %v", err)
	}
}

func TestAnAlarmInThePastEndsReceiveAtOnce(t *testing.T) {
	ensure.NoExpiredTimer(t, func(t *testing.T) {
		n := newTransport(nil, 1)
		n.WakeAt(n.Now().Add(-time.Second))
		if _, err := n.Receive(nil); err != nil {
			t.Error(err)
		}
	})
}

func TestAnAlarmInThePastRingsOnceAndCanBeReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newTransport(nil, 1)
		receiveTakes := func(want time.Duration) {
			t.Helper()
			began := time.Now()
			defer time.AfterFunc(time.Hour, n.Wake).Stop()
			if _, err := n.Receive(nil); err != nil || time.Since(began) != want {
				t.Errorf("Receive returned %v after %v, want %v", err, time.Since(began), want)
			}
		}
		past := n.Now().Add(-time.Second)
		n.WakeAt(n.Now().Add(time.Minute))
		n.WakeAt(past)
		receiveTakes(0)
		receiveTakes(time.Hour)

		n.WakeAt(past)
		n.WakeAt(n.Now().Add(time.Minute))
		receiveTakes(time.Minute)

		n.WakeAt(past)
		n.WakeAt(time.Time{})
		receiveTakes(time.Hour)
	})
}
