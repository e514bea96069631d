package servers

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/server/listclient"
)

func TestOnlyTwoConfirmedLeadersHaveDifferentLists(t *testing.T) {
	type leader struct {
		founding      string
		before, after listclient.Status
		read          int
	}
	view := func(l leader) ServerView {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Paxos-Founding", l.founding)
			if r.URL.Path == "/v1/status" {
				_ = json.NewEncoder(w).Encode(l.after)
				return
			}
			w.WriteHeader(l.read)
			fmt.Fprintln(w, `{"length":1}`)
		}))
		t.Cleanup(s.Close)
		return ServerView{Address: s.Listener.Addr().String(), Status: &l.before}
	}
	one := listclient.Status{Address: "n1:1", Leads: true, Ballot: "2.1"}
	two := listclient.Status{Address: "n2:1", Leads: true, Ballot: "1.2"}
	first := view(leader{"a", one, one, http.StatusOK})
	for name, c := range map[string]struct {
		second leader
		differ bool
	}{
		"a copy of the cluster":         {leader{"a", two, two, http.StatusOK}, true},
		"a cluster from one manifest":   {leader{"b", one, one, http.StatusOK}, true},
		"another address of the leader": {leader{"a", one, one, http.StatusOK}, false},
		"deposed and cut off":           {leader{"a", two, two, http.StatusServiceUnavailable}, false},
		"stepped down":                  {leader{"a", two, listclient.Status{Ballot: two.Ballot}, http.StatusOK}, false},
		"elected again":                 {leader{"a", two, listclient.Status{Leads: true, Ballot: "3.2"}, http.StatusOK}, false},
	} {
		if got := differentLists(t.Context(), cli.ListServers{Timeout: time.Minute}, []ServerView{first, {}, view(c.second)}); (got != "") != c.differ {
			t.Errorf("%s: %q", name, got)
		}
	}
}
