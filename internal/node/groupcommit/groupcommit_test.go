package groupcommit

import (
	"errors"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/node/messages"
	"paxos/internal/transport/memory"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// testCommitter is a Committer over a real store on a file system that can fail.
type testCommitter struct {
	*Committer
	failed error
}

// newTestDisk returns a testCommitter whose goroutine is running.
func newTestDisk(t *testing.T) (*testCommitter, *vfs.Faulty, *memory.Member) {
	d, faulty, learner := newIdleDisk(t)
	ended := make(chan struct{})
	go func() { defer close(ended); d.Run() }()
	t.Cleanup(func() {
		d.Close()
		<-ended
	})
	return d, faulty, learner
}

// newIdleDisk is like newTestDisk, but does not start the committer's goroutine.
func newIdleDisk(t *testing.T) (*testCommitter, *vfs.Faulty, *memory.Member) {
	faulty := vfs.NewFaulty(vfs.OS{}, vfs.Fault{})
	store, _, err := storage.Open(storage.Options{
		Dir: filepath.Join(t.TempDir(), "store"), Init: true, FS: faulty, SegmentBytes: 256 << 10,
		Want: storage.Identity{Cluster: 1, Role: protocol.RoleAcceptor, ID: 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	net := memory.NewNetwork(1)
	net.SetQueue(4096)
	out := &messages.Outbox{Transport: net.Join(), Cluster: 1, Self: protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, Store: 1}}
	d := new(testCommitter)
	d.Committer = New(Config{
		Store: store, Release: out.Release, Fail: func(err error) { d.failed = err },
		Commit: (*storage.Store).Commit, Yield: runtime.Gosched,
	})
	t.Cleanup(func() { store.Close(nil) })
	return d, faulty, net.Join(protocol.GroupLearners)
}

// votes returns n votes, starting with instance first, and the messages that wait for them.
func votes(first protocol.Instance, n int) ([]protocol.Record, protocol.Held) {
	ballot := protocol.Ballot{Round: 1, Proposer: 1}
	var out protocol.Output
	for i := range n {
		vote := protocol.Vote{Ballot: ballot, Instance: first + protocol.Instance(i), Value: protocol.Value{}.AppendOpen(protocol.Nonce{1})}
		out.PersistOne(&protocol.Voted{Vote: vote}, protocol.GroupLearners, &protocol.Accepted{
			Ballot: ballot, Spans: []protocol.Span{{First: vote.Instance, Last: vote.Instance}},
		})
	}
	return out.Records, out.TakeHeld()
}

// Rule 1, for a single record and for several at once.
func TestNothingIsReleasedUnlessItIsDurable(t *testing.T) {
	for _, n := range []int{1, 3} {
		d, faulty, learner := newTestDisk(t)
		records, held := votes(1, n)
		if free := d.Add(records, held); len(free) != 0 {
			t.Fatalf("%d records: %d messages were released before the records were durable", n, len(free))
		}
		d.Drain()
		if got := len(learner.Poll(nil)); got != n {
			t.Fatalf("%d records: %d messages left", n, got)
		}
		faulty.Arm(vfs.Fault{Kinds: vfs.OpSync, N: 1, Err: syscall.EIO})
		d.Add(votes(10, n))
		d.Drain()
		d.Add(votes(20, n)) // rule 9: nothing is sent after a failure
		if free := d.Add(nil, func() protocol.Held { _, h := votes(30, 1); return h }()); len(free) != 0 || len(learner.Poll(nil)) != 0 {
			t.Errorf("%d records: messages left after a failed fdatasync", n)
		}
		if err := d.failed; !errors.Is(err, syscall.EIO) {
			t.Errorf("%d records: the failure is %v", n, err)
		}
	}
}

func TestWhatWaitsForNothingIsFreeAtOnce(t *testing.T) {
	d, _, _ := newTestDisk(t)
	_, held := votes(1, 2)
	if free := d.Add(nil, held); len(free) != 2 {
		t.Errorf("%d messages released, want 2", len(free))
	}
}

// Records added while a group is being written wait for the next group, also if commits are manual.
func TestAGroupThatWasBegunTakesNoMore(t *testing.T) {
	d, _, learner := newIdleDisk(t)
	d.Add(votes(1, 1))
	d.Begin()
	d.Add(votes(10, 2))
	_, late := votes(20, 1)
	if free := d.Add(nil, late); len(free) != 0 {
		t.Error("a message did not wait for the records before it")
	}
	for n, want := range []int{1, 3, 0} {
		if d.CommitNext(); len(learner.Poll(nil)) != want {
			t.Errorf("commit %d did not release %d messages", n, want)
		}
	}
	if d.Waits() {
		t.Error("records are still waiting")
	}
}

func TestManyGroupsKeepTheirOrder(t *testing.T) {
	d, _, learner := newTestDisk(t)
	const most = 2000
	for i := protocol.Instance(1); i <= most; {
		n := int(i%4) + 1
		d.Add(votes(i, n))
		i += protocol.Instance(n)
	}
	d.Drain()
	next := protocol.Instance(1)
	for _, datagram := range learner.Poll(nil) {
		_, m, err := protocol.DecodeMessage(1, datagram.Data)
		if err != nil {
			t.Fatal(err)
		}
		if got := m.(*protocol.Accepted).Spans[0].First; got != next {
			t.Fatalf("instance %d left after %d", got, next-1)
		}
		next++
	}
	if next <= most {
		t.Errorf("only %d of %d messages sent", next-1, most)
	}
}

func TestACommitThatHangsIsPendingAndMakesNoProgress(t *testing.T) {
	d, _, _ := newIdleDisk(t)
	if done, pending := d.Progress(); done != 0 || pending {
		t.Errorf("an idle disk: %d groups, pending: %t", done, pending)
	}
	d.Add([]protocol.Record{&protocol.Round{Round: 1}}, protocol.Held{})
	d.Begin()
	if done, pending := d.Progress(); done != 0 || !pending {
		t.Errorf("during a commit: %d groups, pending: %t", done, pending)
	}
	d.CommitNext()
	if done, pending := d.Progress(); done != 1 || pending {
		t.Errorf("after it: %d groups, pending: %t", done, pending)
	}
}

func TestAwaitEndsWhenEarlierRecordsAreDurableOrTheTimeIsUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, _, _ := newIdleDisk(t)
		d.Add(votes(1, 2))
		d.Await(time.Millisecond) // the disk hangs
		ended := make(chan struct{})
		time.AfterFunc(10*time.Millisecond, func() { defer close(ended); d.Run() })
		d.Await(time.Hour)
		if done, _ := d.Progress(); done != 1 {
			t.Errorf("%d groups are durable, want 1", done)
		}
		d.Close()
		<-ended
	})
}

// The goroutine does not run, so a group that is durable when Add returns was committed by the caller.
func TestTheLoopNeverWaitsForTheDisk(t *testing.T) {
	for _, records := range []int{1, 3} {
		d, _, _ := newIdleDisk(t)
		d.Add(votes(1, records))
		if done, pending := d.Progress(); done != 0 || !pending {
			t.Errorf("after %d records, %d groups are durable; more are pending: %t", records, done, pending)
		}
	}
}
