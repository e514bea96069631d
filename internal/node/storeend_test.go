package node

import (
	"context"
	"errors"
	"testing"
	"time"

	"paxos/protocol"
	"paxos/storage/kv"
)

var errRead = errors.New("the disk is gone")

// failNextRead returns a function that makes the next read of the database opened with o fail with errRead.
func failNextRead(o *Options) (now func()) {
	o.ScrubInterval = -1 // the test is the only reader
	faulty := kv.NewFaulty(kv.OpenBolt, kv.Fault{})
	o.OpenDB = faulty.Open
	return func() {
		faulty.Arm(kv.Fault{Kinds: kv.OpView, N: 1, Err: errRead})
	}
}

// Rule 9: if the store fails, the process stops, whichever operation detects
// the failure. Here it is a read of old entries, without any writes.
func TestAReaderWhoMeetsAFailureEndsTheServer(t *testing.T) {
	c := newTestCluster(t, 1)
	o := c.options(protocol.RoleServer, 1)
	fail := failNextRead(&o)
	o.Transport = c.net.Join(allGroups...)
	s, err := StartServer(o)
	must(t, err)
	defer s.Stop()
	appendTo(t, s, "v")
	fail()
	if _, err := s.Chunk(0); !errors.Is(err, errRead) {
		t.Errorf("read: %v", err)
	}
	select {
	case <-s.Failed():
	case <-time.After(testTimeout):
		t.Fatal("the server still runs after its store failed")
	}
	if err := s.Stop(); !errors.Is(err, errRead) {
		t.Errorf("the server stopped with %v", err)
	}
}

func TestAReaderWhoMeetsAFailureEndsTheRole(t *testing.T) {
	c := newTestCluster(t, 1)
	o := c.options(protocol.RoleAcceptor, 1)
	fail := failNextRead(&o)
	o.Transport = c.net.Join(protocol.RoleAcceptor.Joins()...)
	r, err := openLoop(o)
	must(t, err)
	r.start()
	done := make(chan error, 1)
	go func() { done <- r.stop(r.run(context.Background())) }()
	fail()
	_, _, _ = r.store.Reader.Head()
	select {
	case err := <-done:
		if !errors.Is(err, errRead) {
			t.Errorf("the role stopped with %v", err)
		}
	case <-time.After(testTimeout):
		t.Fatal("the role still runs after its store failed")
	}
}
