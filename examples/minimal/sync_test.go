package main

import (
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// gatedFS is the real file system, except that the test can hold up the syncs of its files.
type gatedFS struct {
	vfs.FS
	closed  atomic.Bool
	waiting chan struct{} // receives when a sync has reached the closed gate
	proceed chan bool     // true lets that sync go on, false ends its goroutine
}

type gatedFile struct {
	vfs.File
	fs *gatedFS
}

func (fs *gatedFS) Create(path string) (vfs.File, error) {
	f, err := fs.FS.Create(path)
	return gatedFile{f, fs}, err
}

func (fs *gatedFS) Open(path string) (vfs.File, error) {
	f, err := fs.FS.Open(path)
	return gatedFile{f, fs}, err
}

func (f gatedFile) Sync() error {
	if f.fs.closed.Swap(false) {
		f.fs.waiting <- struct{}{}
		if !<-f.fs.proceed {
			runtime.Goexit()
		}
	}
	return f.File.Sync()
}

// leader plays node 2 to a real node 1.
type leader struct {
	t    *testing.T
	conn *net.UDPConn
	to   *net.UDPAddr
}

var leaderSelf = protocol.Sender{Peer: peers[1], Store: 2}

func (l leader) send(m protocol.Message) {
	_, err := l.conn.WriteToUDP(protocol.AppendMessage(nil, cluster, leaderSelf, m), l.to)
	must(l.t, err)
}

// receives reports whether a message of the given type arrives in time.
func (l leader) receives(typ protocol.MessageType, within time.Duration) bool {
	must(l.t, l.conn.SetReadDeadline(time.Now().Add(within)))
	for buffer := make([]byte, protocol.MaxDatagram); ; {
		size, err := l.conn.Read(buffer)
		if err != nil {
			return false
		}
		_, m, err := protocol.DecodeMessage(cluster, buffer[:size])
		if must(l.t, err); m.Type() == typ {
			return true
		}
	}
}

func TestNoPromiseOrAcceptedLeavesBeforeTheSync(t *testing.T) {
	fs := &gatedFS{FS: vfs.OS{}, waiting: make(chan struct{}), proceed: make(chan bool)}
	n := open(peers[0], freePort(t), storage.Options{Dir: t.TempDir(), FS: fs})
	conn, err := net.ListenUDP("udp", n.address(peers[1]))
	must(t, err)
	defer conn.Close()
	l := leader{t: t, conn: conn, to: n.address(peers[0])}
	ballot := func(round uint64) protocol.Ballot { return protocol.Ballot{Round: round, Proposer: 2, Incarnation: 1} }
	pins := []protocol.StoreBinding{{Acceptor: 1, Store: n.self.Store}, {Acceptor: 2, Store: leaderSelf.Store}}
	// hold sends a message, and returns when the sync of its record waits at the gate.
	hold := func(m protocol.Message) {
		fs.closed.Store(true)
		l.send(m)
		select {
		case <-fs.waiting:
		case <-time.After(patience):
			t.Fatalf("a %s has caused no sync", m.Type())
		}
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		n.run()
	}()

	// The first exchange records the pins, so that each later sync is that of a promise or a vote.
	l.send(&protocol.Prepare{Ballot: ballot(1), From: 1, Pins: pins})
	if !l.receives(protocol.TypePromise, patience) {
		t.Fatal("no Promise")
	}
	for _, phase := range []struct {
		request protocol.Message
		answer  protocol.MessageType
	}{
		{&protocol.Prepare{Ballot: ballot(2), From: 1, Pins: pins}, protocol.TypePromise},
		{&protocol.Accept{Ballot: ballot(2), Instance: 1}, protocol.TypeAccepted},
	} {
		l.send(&protocol.Heartbeat{Ballot: ballot(2), Pins: pins}) // it permits votes (rule 10)
		hold(phase.request)
		if l.receives(phase.answer, 100*time.Millisecond) {
			t.Errorf("%s was sent before the sync", phase.answer)
		}
		fs.proceed <- true
		if !t.Failed() && !l.receives(phase.answer, patience) {
			t.Fatalf("no %s after the sync", phase.answer)
		}
	}

	hold(&protocol.Prepare{Ballot: ballot(3), From: 1, Pins: pins})
	fs.proceed <- false
	<-ended
	must(t, n.conn.Close()) // not earlier: a running node would end the process
	must(t, n.store.Close(nil))
}
