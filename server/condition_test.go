package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/health"
	"paxos/internal/verify/testbed"
	"paxos/server/listclient"
)

// wantCondition checks that the probes, the status and the metrics of a server agree on its condition.
func (s *clusterServer) wantCondition(t *testing.T, want health.Condition, alive bool) {
	t.Helper()
	if code, _, text := s.call("GET", "/healthz", ""); (code == http.StatusOK) != alive {
		t.Errorf("/healthz: %d %s", code, text)
	}
	if code, _, text := s.call("GET", "/readyz", ""); (code == http.StatusOK) != (want == health.OK) {
		t.Errorf("/readyz: %d %s", code, text)
	}
	var st listclient.Status
	must(t, json.Unmarshal([]byte(s.get("/v1/status")), &st))
	if st.Condition != string(want) || st.Problem != want.Problem() || len(st.Members) == 0 {
		t.Errorf("the status has %q, %q and members %v; want %q", st.Condition, st.Problem, st.Members, want)
	}
	if line := fmt.Sprintf("paxos_condition{condition=%q} 1\n", want); !strings.Contains(s.get("/metrics"), line) {
		t.Errorf("the metrics lack %s", line)
	}
	if got := s.node.Status().Condition; got != want {
		t.Errorf("the engine's condition is %q, want %q", got, want)
	}
}

// No probe comes before the one that must fail.
func TestAHungDiskShowsAfterOneWrite(t *testing.T) {
	for name, x := range map[string]struct {
		hangs   testbed.Operation
		options engine.Options
		want    health.Condition
	}{
		"log":      {testbed.Syncs, engine.Options{}, health.DiskStalled},
		"database": {testbed.Transactions, engine.Options{CheckpointBytes: 4096}, health.DiskStalled},
		"statfs":   {testbed.Statistics, engine.Options{ReserveBytes: 1 << 20}, health.Stuck},
	} {
		t.Run(name, func(t *testing.T) {
			testbed.Test(t, func(t *testing.T) {
				leader, follower := startCluster(t, 3, clusterOptions{engine: x.options}).roles()
				time.Sleep(time.Minute) // the writes of the start end
				resume := follower.volume.Hang(x.hangs)
				defer resume()
				leader.post("/v1/list", fmt.Sprintf(`{"value": %q}`, strings.Repeat("x", 5000)))
				time.Sleep(25 * time.Second)
				follower.wantCondition(t, x.want, false)
				leader.wantCondition(t, health.OK, true)
				resume()
				time.Sleep(5 * time.Second)
				follower.wantCondition(t, health.OK, true)
			})
		})
	}
}

func TestAServerWithoutPeersIsCutOffButAlive(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, clusterOptions{})
		c.cutPower(c.servers[1:]...)
		time.Sleep(10 * time.Second)
		c.servers[0].wantCondition(t, health.CutOff, true)
	})
}

func TestAClusterThatIsShortOfSpaceEverywhereStaysReady(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c := startCluster(t, 3, clusterOptions{engine: engine.Options{ReserveBytes: 2 << 30}})
		for _, s := range c.servers {
			s.volume.Resize(1 << 30)
		}
		time.Sleep(30 * time.Second)
		for _, s := range c.servers {
			if !s.node.Status().Full {
				t.Error("appends are not refused")
			}
			s.wantCondition(t, health.OK, true)
		}
	})
}

func TestALeaderBelowItsReserveIsSickButAlive(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		leader, follower := startCluster(t, 3, clusterOptions{engine: engine.Options{ReserveBytes: 2 << 30}}).roles()
		leader.volume.Resize(1 << 30)
		time.Sleep(5 * time.Second)
		leader.wantCondition(t, health.NoSpace, true)
		follower.wantCondition(t, health.OK, true)
	})
}
