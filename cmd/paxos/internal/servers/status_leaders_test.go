package servers

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/platform"
	"paxos/server/listclient"
)

func TestIDsOrTwoConfirmedLeadersProveDifferentLists(t *testing.T) {
	type leader struct {
		cluster, founding string
		before, after     listclient.Status
		read              int
	}
	servers := cli.ListServers{Platform: platform.OS{}, Timeout: time.Minute}
	view := func(l leader) ServerView {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Paxos-Cluster", l.cluster)
			w.Header().Set("Paxos-Founding", l.founding)
			if r.URL.Path == "/v1/status" {
				_ = json.NewEncoder(w).Encode(l.after)
				return
			}
			w.WriteHeader(l.read)
			fmt.Fprintln(w, `{"length":1}`)
		}))
		t.Cleanup(s.Close)
		v := ServerView{Address: s.Listener.Addr().String()}
		queryStatus(t.Context(), servers, &v)
		v.Status = &l.before
		return v
	}
	one := listclient.Status{Address: "n1:1", Leads: true, Ballot: "2.1"}
	two := listclient.Status{Address: "n2:1", Leads: true, Ballot: "1.2"}
	first := view(leader{"1", "a", one, one, http.StatusOK})
	for name, c := range map[string]struct {
		second leader
		differ bool
	}{
		"a copy of the cluster":         {leader{"1", "a", two, two, http.StatusOK}, true},
		"a cluster from one manifest":   {leader{"1", "b", one, one, http.StatusOK}, true},
		"another address of the leader": {leader{"1", "a", one, one, http.StatusOK}, false},
		"deposed and cut off":           {leader{"1", "a", two, two, http.StatusServiceUnavailable}, false},
		"another founding, cut off":     {leader{"1", "b", two, two, http.StatusServiceUnavailable}, true},
		"another cluster, cut off":      {leader{"2", "", two, two, http.StatusServiceUnavailable}, true},
		"no ids, cut off":               {leader{"", "", two, two, http.StatusServiceUnavailable}, false},
		"zero ids, cut off":             {leader{"00", "00", two, two, http.StatusServiceUnavailable}, false},
		"no ids":                        {leader{"", "", two, two, http.StatusOK}, true},
		"stepped down":                  {leader{"1", "a", two, listclient.Status{Ballot: two.Ballot}, http.StatusOK}, false},
		"elected again":                 {leader{"1", "a", two, listclient.Status{Leads: true, Ballot: "3.2"}, http.StatusOK}, false},
	} {
		if got := differentLists(t.Context(), servers, []ServerView{first, {}, view(c.second)}); (got != "") != c.differ {
			t.Errorf("%s: %q", name, got)
		}
	}
}
