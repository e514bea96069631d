package node

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/vfs"
)

// slowDB is a database whose writes block until release is closed, if hangs is set.
type slowDB struct {
	kv.DB
	hangs   *atomic.Bool
	release chan struct{}
}

func (d slowDB) Update(f func(kv.Tx) error) error {
	if d.hangs.Load() {
		<-d.release
	}
	return d.DB.Update(f)
}

// Rule 8: decided values must not accumulate while a checkpoint hangs.
func TestALearnerWithAHangingDatabaseStaysSmall(t *testing.T) {
	c := newTestCluster(t, 1)
	c.startAll(1, 1, 0)
	hangs, release := new(atomic.Bool), make(chan struct{})
	o := c.options(protocol.RoleLearner, 1)
	o.CheckpointBytes = 64 << 10
	o.Transport = c.net.Join(protocol.RoleLearner.Joins()...)
	o.OpenDB = func(path string, create bool) (kv.DB, error) {
		db, err := kv.OpenBolt(path, create)
		return slowDB{db, hangs, release}, err
	}
	r, err := openLoop(o)
	must(t, err)
	hangs.Store(true)
	r.start()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- r.run(ctx) }()
	c.submit(1, numbered("a value that is a little longer than others", 20000))
	cancel()
	must(t, <-ended)
	if limit := 2*r.background.limits.Threshold + maxTurnBytes; r.machine.Checkpoints.Pending() > limit {
		t.Errorf("%d bytes wait for the checkpoint; want at most %d", r.machine.Checkpoints.Pending(), limit)
	}
	close(release)
	if err := r.stop(nil); err != nil {
		t.Error(err)
	}
}

// maxTurnBytes is an upper bound for the bytes that one turn of the loop can decide.
const maxTurnBytes = 512 << 10

func TestALearnerWhoseReaderNeverReadsEndsAllTheSame(t *testing.T) {
	usual := feedCloseTimeout
	t.Cleanup(func() { feedCloseTimeout = usual }) // after the roles have ended
	feedCloseTimeout = 200 * time.Millisecond
	c := newTestCluster(t, 1)
	c.startAll(1, 1, 0)
	o := c.options(protocol.RoleLearner, 1)
	o.Transport = c.net.Join(protocol.RoleLearner.Joins()...)
	called, reader := make(chan struct{}, 1), make(chan struct{})
	defer close(reader)
	o.Entries = func(uint64, int, []byte) error { called <- struct{}{}; <-reader; return nil }
	done := make(chan error, 1)
	go func() { done <- Run(context.Background(), o) }()
	c.submit(1, numbered("v", 5))
	<-called
	o.Transport.Close() // the loop ends with an error
	select {
	case err := <-done:
		if err == nil {
			t.Error("Run returned no error after the transport was closed")
		}
	case <-time.After(feedCloseTimeout + testTimeout):
		t.Fatal("Run hangs")
	}
}

// faultyLog spares the files that are created beside the log: a process carries on if it cannot save a note.
type faultyLog struct{ *vfs.Faulty }

func (f faultyLog) Create(path string) (vfs.File, error) {
	if filepath.Base(filepath.Dir(path)) != datadir.Log {
		return vfs.OS{}.Create(path)
	}
	return f.Faulty.Create(path)
}

// Rule 9: the first failed operation of the log stops the
// process with that error. After a restart, nothing is lost.
func TestAFailedWriteEndsTheProcess(t *testing.T) {
	c := newTestCluster(t, 3)
	all := c.startAll(2, 1, 1)
	o := c.options(protocol.RoleAcceptor, 3)
	faulty := faultyLog{vfs.NewFaulty(vfs.OS{}, vfs.Fault{})}
	o.FS, o.Transport = faulty, c.net.Join(protocol.RoleAcceptor.Joins()...)
	done := make(chan error, 1)
	go func() { done <- Run(context.Background(), o) }()
	values := numbered("v", 3000)
	c.submit(1, values[:1000])
	faulty.Arm(vfs.Fault{Kinds: vfs.OpSync, N: 1, Err: syscall.EIO})
	sent := [][]string{values[:1000]}
	for ended := false; !ended; { // the acceptor may start to vote late
		if len(sent) > 1000 {
			t.Fatalf("the process still runs after %d failed syncs", faulty.Fired())
		}
		sent = append(sent, values[1000:1100])
		c.submit(protocol.NodeID(len(sent)), values[1000:1100])
		select {
		case err := <-done:
			if ended = true; !errors.Is(err, syscall.EIO) {
				t.Errorf("process stopped with %v, want EIO", err)
			}
		default:
		}
	}
	c.start(protocol.RoleAcceptor, 3) // on the repaired disk
	all[0].stop()                     // so that acceptor 3 is needed for a majority
	sent = append(sent, values[2000:])
	c.submit(protocol.NodeID(len(sent)), values[2000:])
	checkAll(t, all[2].output.wait(t, len(slices.Concat(sent...))), sent...)
}

// Rule 8: each new leader has all values above the trim points accepted
// again. The log must stay bounded even if nothing new is decided.
func TestLeadersThatComeAndGoDoNotFillTheLog(t *testing.T) {
	c := newTestCluster(t, 1)
	o := c.options(protocol.RoleAcceptor, 1)
	o.CheckpointBytes = 256 << 10
	o.Transport = c.net.Join(protocol.RoleAcceptor.Joins()...)
	r, err := openLoop(o)
	must(t, err)
	r.start()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- r.run(ctx) }()
	values := numbered("a value of some length, so that they are not too many to be written in a short time", 1500)
	for leader := range 12 {
		p := c.start(protocol.RoleProposer, protocol.NodeID(leader%2+1))
		if leader == 0 {
			c.submit(1, values)
		} else {
			c.submit(protocol.NodeID(leader), values[:1])
		}
		p.stop()
	}
	cancel()
	must(t, <-ended)
	if pending := r.machine.Checkpoints.Pending(); pending >= r.background.limits.Threshold {
		t.Errorf("%d bytes decided since the last checkpoint, want fewer than %d", pending, r.background.limits.Threshold)
	}
	if st := r.store.Stats(); st.Checkpoints == 0 {
		t.Errorf("no checkpoint after %d logged bytes", st.Log.Bytes)
	}
	if err := r.stop(nil); err != nil {
		t.Error(err)
	}
}

// openLoop restores a process, whose loop the test runs.
func openLoop(o Options) (*loop, error) {
	e, err := open(o)
	return e.loop, err
}
