//go:build integration

package torture

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/sys/system"
	"paxos/server/value"
)

// scene is a cluster of list servers for tests that inject faults in a fixed
// order. It has the clients and the history of a run. Servers are numbered from 1.
type scene struct {
	*servers.Cluster
	t        *testing.T
	network  *servers.Network // nil on the loopback interface
	recorder *history.Recorder
	workload *serverWorkload
}

func newScene(t *testing.T, count int, parted bool) *scene {
	t.Helper()
	needs.LongRun(t)
	binary, err := program()
	ok(t, err)
	s := &scene{t: t, recorder: history.NewRecorder(time.Now())}
	if parted {
		needs.SkipIf(t, servers.NetworkPossible())
		s.network, err = servers.NewNetwork(count)
		ok(t, err)
		t.Cleanup(s.network.Close)
	}
	o := Options{Workload: Append, Nodes: count, Binary: binary, TimeLimit: time.Minute}
	s.workload, err = newServerWorkload(t.TempDir(), &o, s.network, s.recorder)
	ok(t, err)
	s.Cluster = s.workload.cluster
	t.Cleanup(s.end)
	ok(t, s.StartAll())
	s.awaitLeader()
	return s
}

// end stops the servers, and prints the ends of their logs if the test failed.
func (s *scene) end() {
	s.workload.close()
	s.Close()
	for i := range s.Count() {
		log, err := os.ReadFile(s.LogPath(i + 1))
		if err != nil {
			continue
		}
		if bytes.Contains(log, []byte("DATA RACE")) {
			s.t.Errorf("server %d has a data race:\n%.10000s", i+1, log)
		}
		if s.t.Failed() {
			s.t.Logf("end of the log of server %d:\n%s", i+1, log[max(0, len(log)-5000):])
		}
	}
}

// bounded returns a context with a timeout for operations that are fast on an idle machine.
func (s *scene) bounded() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	s.t.Cleanup(cancel)
	return ctx
}

func (s *scene) awaitLeader() int {
	s.t.Helper()
	leader, err := s.WaitLeader(s.bounded())
	ok(s.t, err)
	return leader
}

// others returns all servers except one.
func (s *scene) others(than int) (all []int) {
	for i := 1; i <= s.Count(); i++ {
		if i != than {
			all = append(all, i)
		}
	}
	return all
}

func (s *scene) client(seed uint64) *recordingClient {
	return s.workload.newClient(fmt.Sprintf("client-%d", seed), anyMember, seeded(seed))
}

// append appends a value, retrying at the given servers in turn until it succeeds.
func (s *scene) append(by []int) {
	s.t.Helper()
	c, ctx := s.client(1), s.bounded()
	for i := 0; ; i++ {
		if done, err := s.workload.do(ctx, c, by[i%len(by)], appendOne, time.Second); done || err != nil {
			ok(s.t, err)
			return
		}
		ok(s.t, ctx.Err())
	}
}

// use runs clients until stop is called, which waits for them. one runs one
// operation; if it is nil, clients run random operations at random servers.
func (s *scene) use(clients int, one func(context.Context, *recordingClient) (bool, error)) (stop func()) {
	running, cancel := context.WithCancel(s.t.Context())
	var all sync.WaitGroup
	for i := range clients {
		c := s.client(uint64(100 + i))
		do := c.one
		if one != nil {
			do = func(ctx context.Context) (bool, error) { return one(ctx, c) }
		}
		all.Go(func() {
			for ; running.Err() == nil; system.Sleep(running, time.Duration(c.random.IntN(3000))*time.Microsecond) {
				if _, err := do(s.t.Context()); err != nil {
					s.t.Error(err)
					return
				}
			}
		})
	}
	return func() {
		cancel()
		all.Wait()
	}
}

// valid checks the history so far.
func (s *scene) valid() judge.Validity {
	s.t.Helper()
	v, err := judge.Check(s.recorder.Ops(), judge.Append, 2*time.Minute)
	ok(s.t, err)
	if s.t.Log(v.Counts); v.Valid != judge.Valid {
		s.t.Logf("%s\n%s", v.Explanation, v.Witness.Table())
	}
	return v.Valid
}

// finish checks the cluster after all faults are healed: an append succeeds, all
// servers reach the same list, and the history is linearizable with it.
func (s *scene) finish() {
	s.t.Helper()
	s.append(s.others(0))
	ok(s.t, s.Check())
	ok(s.t, s.workload.final(s.t.Context()))
	if s.valid() != judge.Valid {
		s.t.Error("the history is not linearizable")
	}
}

// checkpoints returns the number of checkpoints that a server installed in all its
// processes, and the length of the longest list with which one of these started.
func (s *scene) checkpoints(i int) (count, longest int) {
	s.t.Helper()
	log, err := os.ReadFile(s.LogPath(i))
	ok(s.t, err)
	for _, found := range regexp.MustCompile(` started: .* length=(\d+) `).FindAllSubmatch(log, -1) {
		length, err := strconv.Atoi(string(found[1]))
		ok(s.t, err)
		longest = max(longest, length)
	}
	return bytes.Count(log, []byte("installed a peer's checkpoint")), longest
}

// missed is the number of values that a server misses before it needs a checkpoint.
const missed = 128 << 10

// appendMany appends that many values through the Go client, 1,024 per call.
func (s *scene) appendMany() {
	s.t.Helper()
	var appending sync.WaitGroup
	const each = 1024
	for range 4 {
		processes := make([]int, each)
		for i := range processes {
			processes[i] = s.recorder.NewProcess()
		}
		appending.Go(func() {
			for range missed / 4 / each {
				numbers, values := make([]int64, each), make([]value.Value, each)
				for i, process := range processes {
					numbers[i] = s.workload.values.Add(1)
					values[i] = value.Int(numbers[i])
					s.recorder.Invoke(process, history.Append, numbers[i])
				}
				places, err := s.workload.goClient.AppendAll(s.bounded(), values)
				if err != nil {
					s.t.Error(err)
					return
				}
				for i, process := range processes {
					s.recorder.OK(process, history.Appended{Value: numbers[i], Index: int64(places[i].Index)})
				}
			}
		})
	}
	appending.Wait()
}

// missALot kills a follower, appends many values and restarts the other servers.
// A restart clears the positions of recent decisions in their logs, which are
// only in memory, so the follower needs a checkpoint.
func (s *scene) missALot() (follower int) {
	s.t.Helper()
	follower = s.others(s.awaitLeader())[0]
	s.Process(follower).Kill()
	s.appendMany()
	for _, i := range s.others(follower) {
		ok(s.t, s.Restart(i))
		s.awaitLeader()
	}
	return follower
}

// awaitCaughtUp waits until a server has applied as much as another one had at
// the start of the call.
func (s *scene) awaitCaughtUp(i int) {
	s.t.Helper()
	var want servers.Status
	for _, wait := range []struct {
		server int
		good   func(servers.Status) bool
	}{
		{s.others(i)[0], func(now servers.Status) bool { want = now; return true }},
		{i, func(now servers.Status) bool { return now.Applied >= want.Applied }},
	} {
		ok(s.t, s.Wait(s.bounded(), "a server to catch up", func() bool {
			now, err := s.Status(s.t.Context(), wait.server)
			return err == nil && wait.good(now)
		}))
	}
}

// A server that missed a lot catches up by a checkpoint while appends go on, although it is killed again and again.
func TestAServerIsKilledWhileItFetchesACheckpoint(t *testing.T) {
	t.Parallel()
	s := newScene(t, 3, false)
	i := s.missALot()
	stop, r := s.use(4, nil), seeded(1)
	for range size.Pick(3, 8) {
		ok(t, s.Start(i))
		// A start takes about 20 ms, and catching up about 50 ms.
		system.Sleep(t.Context(), time.Duration(r.Int64N(int64(120*time.Millisecond))))
		s.Process(i).Kill()
	}
	ok(t, s.Start(i))
	s.awaitCaughtUp(i)
	stop()
	// It may have been killed before it logged the checkpoint.
	if count, longest := s.checkpoints(i); count == 0 && longest < missed/5 {
		t.Error("no checkpoint was installed")
	}
	s.finish()
}

func TestAShortAbsenceIsRepairedFromTheLog(t *testing.T) {
	s := newScene(t, 3, false)
	for _, away := range []int{s.others(s.awaitLeader())[0], s.awaitLeader()} {
		s.Process(away).Kill()
		for range 50 {
			s.append(s.others(away))
		}
		ok(t, s.Start(away))
		s.awaitCaughtUp(away)
		if count, _ := s.checkpoints(away); count != 0 {
			t.Errorf("server %d installed %d checkpoints", away, count)
		}
	}
	s.finish()
}

func TestAllServersAreKilledAtOnceAndNothingIsLost(t *testing.T) {
	t.Parallel()
	s := newScene(t, 3, false)
	stop, r := s.use(8, nil), seeded(1)
	for range size.Pick(1, 3) {
		system.Sleep(t.Context(), time.Duration(r.Int64N(int64(time.Second))))
		var killing sync.WaitGroup
		for i := 1; i <= s.Count(); i++ {
			killing.Go(func() { s.Process(i).Kill() })
		}
		killing.Wait()
		ok(t, s.StartAll())
		s.append(s.others(0))
	}
	stop()
	s.finish()
}

// This does what the old test program does (contract B): random partitions
// during appends through the old endpoint.
func TestTheOldClientAppendsWhileTheNetworkIsParted(t *testing.T) {
	t.Parallel()
	s := newScene(t, 5, true)
	stop := s.use(5, func(ctx context.Context, c *recordingClient) (bool, error) {
		return s.workload.do(ctx, c, 1+c.choose(), appendOld, c.patience())
	})
	partitions := slices.DeleteFunc(slices.Clone(kinds), func(k kind) bool { return !strings.HasPrefix(k.name, "partition") })
	harm := newSchedule(&world{fleet: s.workload.fleet, workload: s.workload, links: newLinks(s.network, s.Count(), false)}, partitions, 300*time.Millisecond, seeded(1), s.recorder)
	ok(t, harm.run(t.Context(), size.Pick(2*time.Second, 5*time.Second), 0))
	ok(t, harm.heal())
	stop()
	s.finish()
}

// readStale reads the length of a server's local list, and records it as a linearizable read.
func (s *scene) readStale(server int) {
	s.t.Helper()
	process := s.recorder.NewProcess()
	s.recorder.Invoke(process, history.Read, nil)
	r, err := http.NewRequestWithContext(s.bounded(), http.MethodGet, s.URL(server, "/v1/list/length?consistency=local"), nil)
	ok(s.t, err)
	answer, err := s.Client().Do(r)
	ok(s.t, err)
	answer.Body.Close()
	length, err := strconv.ParseInt(answer.Header.Get("Paxos-Length"), 10, 64)
	ok(s.t, err)
	s.recorder.OK(process, history.Length{Length: length})
}

// This shows that the check can fail: real servers return stale reads when asked for
// local ones. The same servers do not answer linearizable reads during the partition.
func TestTheCheckFindsStaleReads(t *testing.T) {
	t.Parallel()
	for name, leads := range map[string]bool{"a leader": true, "a follower": false} {
		s := newScene(t, 3, true)
		s.append(s.others(0))
		alone := s.awaitLeader()
		if !leads {
			alone = s.others(alone)[0]
		}
		ok(t, s.network.Partition([]int{alone}, s.others(alone)))
		s.append(s.others(alone))
		if done, err := s.workload.do(t.Context(), s.client(1), alone, readLength, time.Second); done || err != nil {
			t.Errorf("isolated %s answers a linearizable read: %v", name, err)
		}
		if s.valid() != judge.Valid {
			t.Errorf("isolated %s: the history is not linearizable", name)
		}
		s.readStale(alone)
		if s.valid() != judge.Invalid {
			t.Errorf("isolated %s: stale read not detected", name)
		}
	}
}

// A paused leader does not notice that it has been replaced. When it resumes, it
// is either still isolated or receives what it missed.
func TestALeaderThatWakesUpServesNoStaleReads(t *testing.T) {
	s := newScene(t, 3, true)
	for _, cutOff := range slices.Repeat([]bool{true, false}, size.Pick(1, 2)) {
		old := s.awaitLeader()
		ok(t, s.Process(old).Pause())
		if cutOff {
			ok(t, s.network.Partition([]int{old}, s.others(old)))
		}
		s.append(s.others(old))
		var reading sync.WaitGroup
		var answered atomic.Int64
		for i := range 12 {
			reading.Go(func() {
				done, err := s.workload.do(s.bounded(), s.client(uint64(i)), old, []operationKind{readWhole, readLength, readEntry}[i%3], time.Minute)
				if err != nil {
					t.Error(err)
				}
				if done {
					answered.Add(1)
				}
			})
		}
		// Give the requests time to arrive. Without it the test is weaker, but still valid.
		system.Sleep(t.Context(), 100*time.Millisecond)
		ok(t, s.Process(old).Resume())
		if cutOff {
			system.Sleep(t.Context(), 300*time.Millisecond)
			ok(t, s.network.Heal())
		}
		if reading.Wait(); answered.Load() == 0 {
			t.Error("no read was answered, so the test proves nothing")
		}
	}
	s.finish()
}
