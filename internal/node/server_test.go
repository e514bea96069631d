package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
	"paxos/internal/transport/memory"
	"paxos/list"
	"paxos/protocol"
	"paxos/wal"
)

// must ends the test if an error is not nil, and until if something does not hold in time.
var (
	must  = ensure.NoError
	until = ensure.Soon
)

var allGroups = []protocol.Group{protocol.GroupClients, protocol.GroupProposers, protocol.GroupAcceptors, protocol.GroupLearners}

// addressed drops the datagrams for other servers, which a connection would not deliver. A server would
// take their link reports for signs of loss, and ask for further reports without a pause.
type addressed struct {
	*memory.Member
	self protocol.Peer
}

func (a addressed) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	all, err := a.Member.Receive(into)
	return slices.DeleteFunc(all, func(d transport.Datagram) bool { return d.Only.Role == protocol.RoleServer && d.Only != a.self }), err
}

// startServer starts list server id of a test cluster.
func (c *testCluster) startServer(id protocol.NodeID) *Server {
	c.t.Helper()
	o := c.options(protocol.RoleServer, id)
	o.Transport = addressed{c.net.Join(allGroups...), o.Self}
	s, err := StartServer(o)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { s.Stop() })
	return s
}

func (c *testCluster) startServers() []*Server {
	var all []*Server
	for _, id := range c.quorum.Members() {
		all = append(all, c.startServer(id))
	}
	return all
}

func longContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

func payloads(values ...string) [][]byte {
	var p [][]byte
	for _, v := range values {
		p = append(p, []byte(v))
	}
	return p
}

// appendTo appends values at a server, and waits until they are in the list.
func appendTo(t *testing.T, s *Server, values ...string) {
	t.Helper()
	_, err := s.Append(longContext(t), payloads(values...))
	must(t, err)
}

// entriesOf returns all entries in the list of a Server or Process.
func entriesOf(t testing.TB, s interface {
	View() list.View
	list.ChunkSource
}) (all []string) {
	t.Helper()
	err := s.View().Read(0, s, func(first uint64, count int, block []byte) error {
		for _, p := range list.Entries(first, block) {
			all = append(all, string(p))
		}
		return nil
	})
	must(t, err)
	return all
}

func TestEveryServerAppendsAndSeesWhatWasAppended(t *testing.T) {
	servers := newTestCluster(t, 3).startServers()
	for n := range 9 {
		s := servers[n%3]
		placed, err := s.Append(longContext(t), payloads(fmt.Sprint(n)))
		if err != nil || len(placed) != 1 || placed[0].Index != uint64(n) {
			t.Fatalf("append %d: %v, %v", n, placed, err)
		}
		if got := entriesOf(t, s); len(got) != n+1 || got[n] != fmt.Sprint(n) {
			t.Fatalf("after append %d its server has %q", n, got)
		}
	}
	for i, s := range servers {
		must(t, s.Barrier(longContext(t)))
		if got := entriesOf(t, s); len(got) != 9 {
			t.Errorf("after a barrier, server %d has %q", i+1, got)
		}
	}
}

// Each value is applied exactly once, at the reported index,
// with many callers, batches of all sizes, loss and duplicates.
func TestManyCallersUnderLoss(t *testing.T) {
	for _, loss := range []float64{0, 0.1} {
		t.Run(fmt.Sprint("loss ", loss), func(t *testing.T) {
			c := newTestCluster(t, 3)
			c.net.SetFaults(memory.Faults{Loss: loss, Duplicate: loss})
			servers := c.startServers()
			want := map[uint64]string{}
			var mu sync.Mutex
			var callers sync.WaitGroup
			for caller := range 16 {
				callers.Go(func() {
					rng := rand.New(rand.NewPCG(uint64(caller), 1))
					for n := range 20 {
						var batch []string
						for i := range 1 + rng.IntN(40) {
							batch = append(batch, fmt.Sprintf("%d.%d.%d", caller, n, i))
						}
						placed, err := servers[rng.IntN(3)].Append(longContext(t), payloads(batch...))
						if err != nil {
							t.Error(err)
							return
						}
						mu.Lock()
						for i, p := range placed {
							want[p.Index] = batch[i]
						}
						mu.Unlock()
					}
				})
			}
			callers.Wait()
			for i, s := range servers {
				must(t, s.Barrier(longContext(t)))
				got := entriesOf(t, s)
				if len(got) != len(want) {
					t.Errorf("server %d has %d entries, %d were appended", i+1, len(got), len(want))
				}
				for index, value := range want {
					if got[index] != value {
						t.Fatalf("server %d has %q at %d, want %q", i+1, got[index], index, value)
					}
				}
			}
		})
	}
}

func TestASessionsCommandsAreAppliedOnceWhereverTheyAreRepeated(t *testing.T) {
	servers := newTestCluster(t, 3).startServers()
	ctx := longContext(t)
	id, err := servers[0].OpenSession(ctx, protocol.Nonce{1})
	must(t, err)
	if again, err := servers[1].OpenSession(ctx, protocol.Nonce{1}); err != nil || again != id {
		t.Fatalf("the same nonce opened session %d, then %d (%v)", id, again, err)
	}
	first, err := servers[1].AppendIn(ctx, id, 1, payloads("a", "b", "c"))
	must(t, err)
	for i, s := range servers {
		again, err := s.AppendIn(ctx, id, 1, payloads("a", "b", "c"))
		if err != nil || !slices.EqualFunc(again, first, func(a, b Placed) bool { return a.Index == b.Index }) {
			t.Errorf("repeated at server %d: %v, %v; the first time %v", i+1, again, err, first)
		}
	}
	if placed, err := servers[2].AppendIn(ctx, id, 3, payloads("c", "d")); err != nil || placed[0].Index != first[2].Index {
		t.Errorf("repeated in part: %v, %v", placed, err)
	}
	must(t, servers[0].Barrier(ctx))
	if got := entriesOf(t, servers[0]); !slices.Equal(got, []string{"a", "b", "c", "d"}) {
		t.Errorf("the list is %q", got)
	}
	if _, err := servers[0].AppendIn(ctx, id, 4000, payloads("z")); !errors.Is(err, ErrOutOfTurn) {
		t.Errorf("far out of turn: %v", err)
	}
	if _, err := servers[0].AppendIn(ctx, 12345, 1, payloads("z")); !errors.Is(err, ErrExpired) {
		t.Errorf("an unknown session: %v", err)
	}
}

func TestCommandsThatArriveOutOfOrderAreAppliedInOrder(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		servers := c.startServers()
		ctx := longContext(t)
		id, err := servers[0].OpenSession(ctx, protocol.Nonce{1})
		must(t, err)
		var later sync.WaitGroup
		for _, seq := range []protocol.Seq{3, 2} {
			later.Go(func() {
				if _, err := servers[int(seq)%3].AppendIn(ctx, id, seq, payloads(fmt.Sprint(seq))); err != nil {
					t.Error(err)
				}
			})
		}
		time.Sleep(50 * time.Millisecond)
		if _, err := servers[0].AppendIn(ctx, id, 1, payloads("1")); err != nil {
			t.Fatal(err)
		}
		later.Wait()
		must(t, servers[0].Barrier(ctx))
		if got := entriesOf(t, servers[0]); !slices.Equal(got, []string{"1", "2", "3"}) {
			t.Errorf("the list is %q", got)
		}
	})
}

func TestAMinorityAnswersUnknownOrNotDone(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		s := c.startServer(1)
		_, err := s.Append(shortContext(t), payloads("1"))
		if !errors.Is(err, ErrUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an append: %v", err)
		}
		if err := s.Barrier(shortContext(t)); err == nil {
			t.Error("a linearizable read succeeded without a majority")
		}
		c.startServer(2)
		appendTo(t, s, "2")
		if got := entriesOf(t, s); !slices.Equal(got, []string{"1", "2"}) {
			t.Errorf("the list is %q, want the command in flight first", got)
		}
	})
}

func TestRestartedServersHaveTheirList(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = func(o *Options) { o.CheckpointBytes = 4 << 10 }
	for round := range 3 {
		servers := c.startServers()
		for n := range 100 {
			batch := slices.Repeat([]string{fmt.Sprint(round, n)}, 5)
			appendTo(t, servers[n%3], batch...)
		}
		must(t, servers[0].Barrier(longContext(t)))
		if got := entriesOf(t, servers[0]); len(got) != 500*(round+1) || got[0] != "0 0" {
			t.Fatalf("round %d: %d entries", round, len(got))
		}
		for _, s := range servers {
			if err := s.Stop(); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestAServerThatWasAwayCatchesUpByCheckpoint(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = func(o *Options) { o.CheckpointBytes = 16 << 10 }
	one, two := c.startServer(1), c.startServer(2)
	value := string(make([]byte, 100))
	for range 300 {
		appendTo(t, one, slices.Repeat([]string{value}, 100)...)
	}
	three := c.startServer(3)
	must(t, three.Barrier(longContext(t)))
	if got := entriesOf(t, three); len(got) != 30_000 {
		t.Errorf("%d entries", len(got))
	}
	must(t, two.Stop())
	if placed, err := three.Append(longContext(t), payloads("last")); err != nil || placed[0].Index != 30_000 {
		t.Errorf("%v, %v: the new server does not complete a majority", placed, err)
	}
}

func TestAFullMajorityRefusesCommandsOnly(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		var mu sync.Mutex
		free := int64(1000)
		c.tune = func(o *Options) {
			steady(o)
			o.ReserveBytes = 100
			if o.Self.ID >= 2 {
				o.FreeBytes = func(string) (int64, error) { mu.Lock(); defer mu.Unlock(); return free, nil }
			}
		}
		servers := c.startServers()
		appendTo(t, servers[0], "1")
		set := func(n int64, full bool) {
			mu.Lock()
			free = n
			mu.Unlock()
			for ctx := longContext(t); ; time.Sleep(10 * time.Millisecond) {
				if ctx.Err() != nil {
					t.Fatalf("with %d bytes free: not all servers report full=%v", n, full)
				}
				if !slices.ContainsFunc(servers, func(s *Server) bool { return s.Status().Full != full || (s.calls.published.refuses() != nil) != full }) {
					return
				}
			}
		}
		set(99, true)
		time.Sleep(3 * time.Second) // for the hand-over to the server with room
		for i, s := range servers {
			// The server itself and the leader know which disk it is.
			st, want := s.Status(), "on another server"
			if st.Leads {
				want = "on server 2"
			} else if st.Low {
				want = fmt.Sprint("on server ", st.Self.ID)
			}
			if _, err := s.Append(longContext(t), payloads("2")); !errors.Is(err, ErrFull) || !strings.Contains(err.Error(), want) {
				t.Errorf("server %d: %v, want ErrFull %s", i+1, err, want)
			}
			if st.Low != (st.Self.ID >= 2) {
				t.Errorf("server %d reports low=%v", i+1, st.Low)
			}
			if err := s.Barrier(longContext(t)); err != nil {
				t.Errorf("read at server %d: %v", i+1, err)
			}
		}
		set(1000, false)
		if _, err := servers[1].Append(longContext(t), payloads("3")); err != nil {
			t.Error(err)
		}
		if got := entriesOf(t, servers[1]); !slices.Equal(got, []string{"1", "3"}) {
			t.Errorf("the list is %q", got)
		}
	})
}

func TestAFullDiskGetsTheSpareFilesOfTheLog(t *testing.T) {
	inSimulatedTime(t, 1, func(t *testing.T, c *testCluster) {
		var dir string
		c.tune = func(o *Options) { dir, o.SegmentBytes = o.DataDir, segmentBytes }
		must(t, c.startServers()[0].Stop())
		const spares = 8
		for id := range spares {
			must(t, os.WriteFile(filepath.Join(dir, datadir.Log, fmt.Sprintf("%016x.spare", 100+id)), make([]byte, segmentBytes), 0o600))
		}
		var free atomic.Int64
		free.Store(1000)
		c.tune = func(o *Options) {
			o.SegmentBytes, o.ReserveBytes, o.FreeBytes = segmentBytes, 100, func(string) (int64, error) { return free.Load(), nil }
		}
		s := c.startServers()[0]
		if kept := s.Status().Store.Log.Spares; kept <= wal.DefaultKeepRecycled {
			t.Fatalf("only %d of %d spare files are kept on a large disk", kept, spares)
		}
		free.Store(99)
		for ctx := longContext(t); !s.Status().Full && ctx.Err() == nil; {
			time.Sleep(10 * time.Millisecond)
		}
		if kept := s.Status().Store.Log.Spares; kept > 1 {
			t.Errorf("%d spare files are kept on a full disk", kept)
		}
	})
}

// steady prevents elections after the first one, except on request. The
// election timeout is so long that a busy machine does not change the leader.
func steady(o *Options) {
	o.Timing = Timing{Heartbeat: 10 * time.Millisecond, ElectionMin: time.Hour, ElectionMax: time.Hour}
}

// leaderOf waits until a server knows a leader, and returns the leader's ID.
func leaderOf(t *testing.T, s *Server) (leader protocol.NodeID) {
	t.Helper()
	until(t, "there is a leader", func() bool { leader = s.Status().Leader; return leader != 0 })
	return leader
}

func TestTheLeadershipIsHandedOver(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = steady
	servers := c.startServers()
	ctx := longContext(t)
	appendTo(t, servers[0], "1")
	for n := range 6 {
		to := protocol.NodeID(n%3 + 1)
		must(t, servers[n%2].Transfer(ctx, to))
		appendTo(t, servers[(n+1)%3], "x")
	}
	leader := int(leaderOf(t, servers[0])) - 1
	must(t, servers[leader].Stop())
	rest := slices.Delete(slices.Clone(servers), leader, leader+1)
	appendTo(t, rest[0], "after the leader has shut down")
}

func TestALostRequestToHandOverIsRepeated(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		c.tune = steady
		servers := c.startServers()
		leader := leaderOf(t, servers[0])
		other := leader%3 + 1
		c.net.SetFaults(memory.Faults{Loss: 1})
		handed := make(chan error)
		go func() { handed <- servers[other-1].Transfer(longContext(t), other) }()
		time.Sleep(50 * time.Millisecond) // the request is sent, and lost, in this time
		c.net.SetFaults(memory.Faults{})
		if err := <-handed; err != nil {
			t.Error(err)
		}
	})
}

// The event loop waits for the disk in some cases, and must not hold up callers with a context.
func TestTheStatusOfABusyServerHasALimit(t *testing.T) {
	s := newTestCluster(t, 1).startServer(1)
	hold := make(chan struct{})
	s.calls.mailbox.do(func(protocol.Time) { <-hold })
	if _, err := s.StatusContext(shortContext(t)); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("while the loop is busy: %v", err)
	}
	close(hold)
	if st, err := s.StatusContext(longContext(t)); err != nil || st.Self.ID != 1 {
		t.Errorf("afterwards: %+v, %v", st.Self, err)
	}
}

func TestAfterStopNothingIsDone(t *testing.T) {
	c := newTestCluster(t, 1)
	s := c.startServer(1)
	appendTo(t, s, "1")
	must(t, s.Stop())
	if _, err := s.Append(longContext(t), payloads("2")); !errors.Is(err, ErrStopped) || errors.Is(err, ErrUnknown) {
		t.Errorf("append: %v", err)
	}
	o := c.options(protocol.RoleServer, 1)
	o.Self.Role = protocol.RoleAcceptor
	o.DataDir = filepath.Join(c.dir, "server-1")
	o.Log = hclog.NewNullLogger()
	o.Transport = c.net.Join()
	if err := Run(longContext(t), o); err == nil {
		t.Error("an acceptor took over a server's store")
	}
}

// shortContext returns a context for operations that cannot succeed.
func shortContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}
