package node

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/base/rank"
	"paxos/internal/core/section"
	"paxos/internal/lab/testbed"
	"paxos/internal/node/catchup"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage/kv"
)

// queuedDB is a database on a disk that serves one request at a time, in order.
// A read is one request, and a transaction is ten, one after the other.
type queuedDB struct {
	kv.DB
	*queuedDisk
}

type queuedDisk struct {
	disk    system.DiskMutex
	request atomic.Int64 // how long one takes
}

func (d *queuedDisk) ask() {
	if took := time.Duration(d.request.Load()); took > 0 {
		d.disk.Lock()
		defer d.disk.Unlock()
		time.Sleep(took)
	}
}

func (d *queuedDB) View(read func(kv.Tx) error) error {
	d.ask()
	return d.DB.View(read)
}

func (d *queuedDB) Update(change func(kv.Tx) error) error {
	for range 10 {
		d.ask()
	}
	return d.DB.Update(change)
}

// busyServers is a cluster with the default timeouts, whose first server leads.
type busyServers struct {
	servers []*Server
	disks   [3]queuedDisk
}

func startBusyServers(t *testing.T, c *testCluster) *busyServers {
	b := &busyServers{}
	c.tune = func(o *Options) {
		o.Timing = Timing{}
		o.CheckpointBytes = 64 << 10
		disk := &b.disks[o.Self.ID-1]
		o.OpenDB = func(path string, create bool) (kv.DB, error) {
			db, err := kv.OpenBolt(path, create)
			return &queuedDB{DB: db, queuedDisk: disk}, err
		}
	}
	b.servers = c.startServers()
	appendTo(t, b.servers[0], "first")
	must(t, b.servers[0].Transfer(longContext(t), 1))
	time.Sleep(5 * time.Second) // the members permit indexes
	for range 4 {
		appendTo(t, b.servers[0], numbered(strings.Repeat("v", 60), protocol.ChunkEntries)...)
	}
	time.Sleep(time.Second)
	t.Cleanup(func() { b.slowDown(0, 0, 0) })
	return b
}

// slowDown sets the duration of a request for each disk.
func (b *busyServers) slowDown(requests ...time.Duration) {
	for i, d := range requests {
		b.disks[i].request.Store(int64(d))
	}
}

// write appends faster than slow checkpoints take the values, and returns the longest append.
func (b *busyServers) write(t *testing.T, d time.Duration) (longest time.Duration) {
	values := numbered(strings.Repeat("w", 4000), 8)
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		began := time.Now()
		appendTo(t, b.servers[1], values...)
		longest = max(longest, time.Since(began))
	}
	return longest
}

func TestReadersOnBusyDisksDoNotStopTheCluster(t *testing.T) {
	for name, read := range map[string]func(*Server) error{
		"sections": func(s *Server) error {
			if !s.Sections(section.Place{Chunk: 1}, func(section.Section) bool { return false }) {
				return errors.New("no section")
			}
			return nil
		},
		"chunks": func(s *Server) error {
			_, err := s.Chunk(1)
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
				b := startBusyServers(t, c)
				ballot := b.servers[0].Status().Ballot
				b.slowDown(30*time.Millisecond, 30*time.Millisecond, 30*time.Millisecond)
				ctx, cancel := context.WithCancel(t.Context())
				var readers sync.WaitGroup
				defer readers.Wait()
				defer cancel()
				reads := make([]atomic.Int64, 90)
				for i := range reads {
					readers.Go(func() {
						for ctx.Err() == nil {
							if err := read(b.servers[i%3]); err != nil {
								t.Error(err)
								return
							}
							reads[i].Add(1)
							time.Sleep(time.Millisecond)
						}
					})
				}
				if longest := b.write(t, 15*time.Second); longest > 3*time.Second {
					t.Errorf("an append took %v of simulated time", longest)
				}
				if after := b.servers[0].Status().Ballot; after != ballot {
					t.Errorf("an election: the ballot is %v, and was %v", after, ballot)
				}
				for i := range reads {
					if n := reads[i].Load(); n < 2 {
						t.Errorf("reader %d has finished %d reads", i, n)
					}
				}
			})
		})
	}
}

func TestTheLogAndAPeersRequestOutrankReaders(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		b := startBusyServers(t, c)
		loop := b.servers[2].loop
		check := func(when string, want bool) {
			time.Sleep(10 * time.Millisecond)
			if got := loop.order.Rest(rank.Readers, time.Second) > 0; got != want {
				t.Errorf("%s, slow readers rest: %t", when, got)
			}
		}
		check("at first", false)
		b.slowDown(0, 0, 100*time.Millisecond)
		loop.background.peers.Offer(catchup.Request{
			From:  protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: 2}},
			Fetch: &protocol.Fetch{Kind: protocol.BlobChunk, Number: 1},
		})
		check("during a peer's request", true)
		time.Sleep(time.Second)
		check("after it", false)
		defer platform.Of(loop.o.DataDir).(*testbed.Volume).Hang(testbed.Syncs)()
		go b.servers[0].Append(t.Context(), payloads("x")) // all servers share the volume
		check("during a commit", true)
	})
}

func TestALeaderWithSlowCheckpointsIsReplacedOnlyIfTheOthersAreFaster(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		before, after []time.Duration
		replaced      bool
	}{
		"all are slow":         {before: []time.Duration{60 * ms, 60 * ms, 60 * ms}, after: []time.Duration{130 * ms, 90 * ms, 90 * ms}},
		"followers are slower": {before: []time.Duration{60 * ms, 60 * ms, 60 * ms}, after: []time.Duration{100 * ms, 180 * ms, 180 * ms}},
		"only the leader is":   {after: []time.Duration{130 * ms, 0, 0}, replaced: true},
		"the leader's crawls":  {before: []time.Duration{90 * ms, 90 * ms, 90 * ms}, after: []time.Duration{time.Second, 90 * ms, 90 * ms}, replaced: true},
	} {
		t.Run(name, func(t *testing.T) {
			inSimulatedTime(t, 3, func(t *testing.T, cluster *testCluster) {
				b := startBusyServers(t, cluster)
				ballot := b.servers[1].Status().Ballot
				b.slowDown(c.before...)
				b.write(t, 2*time.Second)
				b.slowDown(c.after...)
				b.write(t, 12*time.Second)
				if replaced := b.servers[1].Status().Ballot != ballot; replaced != c.replaced {
					t.Errorf("an election: %t, want %t", replaced, c.replaced)
				}
			})
		})
	}
}

func TestAnExpectedPauseIsBoundedAndFades(t *testing.T) {
	var p pauses
	p.measured(1, time.Hour)
	p.measured(1, time.Millisecond)
	for after, want := range map[time.Duration]time.Duration{0: 3 * time.Second, 10 * time.Second: 2 * time.Second, time.Minute: 0} {
		if got := p.expected(protocol.Time(1).Add(after)); got != want {
			t.Errorf("%v after a checkpoint of an hour: %v, want %v", after, got, want)
		}
	}
}
