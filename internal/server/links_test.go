package server

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/protocol"
	"paxos/server/listclient"
)

// linkedEngine is an engine that measures its links.
type linkedEngine struct {
	*fakeEngine
	links       []meter.Link
	leaderHeard time.Duration
	quorum      time.Duration
}

// newLinkedEngine returns server 1 with round trips, in milliseconds, to the voters 2, 3 and so on. 0 is not measured.
func newLinkedEngine(trips ...int) *linkedEngine {
	e := &linkedEngine{fakeEngine: newFakeEngine()}
	for i, ms := range trips {
		id := protocol.NodeID(i + 2)
		e.Members = append(e.Members, node.Member{ID: id, Address: "127.0.0.1:500" + id.String(), Voter: true})
		if ms > 0 {
			e.links = append(e.links, meter.Link{ID: id, RoundTrip: time.Duration(ms) * time.Millisecond, Backlog: 5000, Bad: ms >= 1000})
		}
	}
	return e
}

func (e *linkedEngine) Status() node.Status {
	st := e.fakeEngine.Status()
	st.Links = e.links
	st.QuorumRoundTrip = e.quorum
	return st
}

func (e *linkedEngine) Figures() (node.Figures, bool) {
	f, known := e.fakeEngine.Figures()
	f.Status = e.Status()
	f.LeaderHeard = e.leaderHeard
	return f, known
}

// serverWithBadLinks has a good link, a slow one, one without a connection, and one to an older release.
func serverWithBadLinks(t *testing.T, o Options) *testServer {
	e := newLinkedEngine(3, 2500, 3, 0)
	o.Engine = e
	o.PeerStatus = func() []PeerStatus {
		return []PeerStatus{{ID: 2, Connected: true}, {ID: 3, Connected: true}, {ID: 4}, {ID: 5, Connected: true, QueuedBytes: 70}}
	}
	return newTestServer(t, e.fakeEngine, o)
}

func TestStatusAndMetricsShowBadLinks(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := serverWithBadLinks(t, Options{})
		var st listclient.Status
		must(t, json.Unmarshal([]byte(f.get("/v1/status")), &st))
		want := []listclient.Peer{
			{ID: 2, Connected: true, RoundTripMillis: 3, BacklogBytes: 5000},
			{ID: 3, Connected: true, RoundTripMillis: 2500, BacklogBytes: 5000, Bad: true},
			{ID: 4, RoundTripMillis: 3, BacklogBytes: 5000, Bad: true},
			{ID: 5, Connected: true, QueuedBytes: 70, BacklogBytes: 70},
		}
		if !slices.Equal(st.Peers, want) {
			t.Errorf("the peers are\n%+v, want\n%+v", st.Peers, want)
		}
		page := f.get("/metrics")
		for _, line := range []string{
			`paxos_link_bad{peer="2"} 0`, `paxos_link_bad{peer="3"} 1`, `paxos_link_bad{peer="4"} 1`, `paxos_link_bad{peer="5"} 0`,
			`paxos_link_round_trip_seconds{peer="3"} 2.5`, `paxos_link_backlog_bytes{peer="3"} 5000`,
		} {
			if !strings.Contains(page, line+"\n") {
				t.Errorf("the metrics lack %s", line)
			}
		}
	})
}

func TestReadinessDependsOnTheLinks(t *testing.T) {
	for _, c := range []struct {
		name                 string
		leader               protocol.NodeID
		trips                []int
		stale, heard, quorum time.Duration
		ready, watches       bool
	}{
		{name: "a distant leader", leader: 2, trips: []int{300, 1}, ready: true, watches: true},
		{name: "a bad link to the leader", leader: 2, trips: []int{1500, 1}, watches: true},
		{name: "a bad link to the leader, and an old list", leader: 2, trips: []int{6000, 1}, stale: 6 * time.Second},
		{name: "a bad link to a follower", leader: 2, trips: []int{1, 9000}, ready: true, watches: true},
		{name: "a bad link to a follower, and an old list", leader: 2, trips: []int{1, 9000}, stale: 6 * time.Second},
		{name: "all links are near the threshold", leader: 2, trips: []int{1010, 990}, quorum: 990 * time.Millisecond, ready: true, watches: true},
		{name: "all links are slow", leader: 2, trips: []int{2000, 2000}, quorum: 2 * time.Second, stale: 8 * time.Second, ready: true, watches: true},
		{name: "all links of the leader are slow", leader: 1, trips: []int{2000, 2000}, quorum: 2 * time.Second, stale: 8 * time.Second, ready: true, watches: true},
		{name: "long queues on all links", leader: 2, trips: []int{14000, 14000}, quorum: 14 * time.Second, stale: 14 * time.Second},
		{name: "a late heartbeat on a slow link", heard: 2 * time.Second, trips: []int{2000, 2000}, quorum: 2 * time.Second, stale: 8 * time.Second, watches: true},
		{name: "only the links of this server are slow", leader: 2, trips: []int{2000, 2000}, quorum: time.Millisecond, watches: true},
		{name: "cut off", heard: 6 * time.Second, trips: []int{6000, 6000}, quorum: 2 * time.Second, stale: 6 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			testbed.Test(t, func(t *testing.T) {
				e := newLinkedEngine(c.trips...)
				e.SetLeader(c.leader)
				e.SetStale(c.stale)
				e.leaderHeard = c.heard
				e.quorum = c.quorum
				f := newTestServer(t, e.fakeEngine, Options{Engine: e})
				for path, want := range map[string]bool{"/readyz": c.ready, pathWatch: c.watches} {
					if code, _, _ := f.call("HEAD", path, ""); (code == http.StatusOK) != want {
						t.Errorf("%s has status %d", path, code)
					}
				}
			})
		})
	}
}

func TestAnIdleWatchContinuesOverSlowLinks(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newLinkedEngine(2000, 2000)
		e.quorum = 2 * time.Second
		e.SetStale(4 * time.Second)
		// The server checks its age many times between two signs of life.
		f := newTestServer(t, e.fakeEngine, Options{Engine: e, Limits: Limits{MaxStale: time.Millisecond, Alive: 10 * time.Millisecond}})
		_, err := io.CopyN(io.Discard, f.watchBody(""), 10*int64(len(": alive\n\n")))
		must(t, err)
	})
}
