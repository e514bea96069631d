package servers

import (
	"fmt"
	"strings"
	"testing"

	"paxos/server/listclient"
)

func TestStatusGivesOnlyAdviceThatApplies(t *testing.T) {
	// What is wrong with a server, by name.
	faults := map[string]func(*ServerView){
		"expired": func(s *ServerView) { *s = ServerView{ID: s.ID, Error: "certificate expired"} },
		"down":    func(s *ServerView) { *s = ServerView{ID: s.ID, silent: true} },
		"empty":   func(s *ServerView) { *s = ServerView{ID: s.ID, cause: &listclient.Error{Code: "unavailable"}} },
		"linked":  func(s *ServerView) { s.Status.Peers = []listclient.Peer{{ID: 1, Connected: true}} },
		"stalled": func(s *ServerView) { s.Status.Peers = []listclient.Peer{{ID: 1, Connected: true, Bad: true}, {ID: 2}} },
		"low":     func(s *ServerView) { s.Status.Low = true },
		"zero":    func(s *ServerView) { s.Status.FreeBytes = 0 },
		"unknown": func(s *ServerView) { s.Status.FreeBytes = -1 },
		"refuses": func(s *ServerView) { s.Status.Full = true },
		"removed": func(s *ServerView) { s.Status.Removed = true },
		"deposed": func(s *ServerView) { s.Status.Leads = false },
		"old":     func(s *ServerView) { s.Status.Condition, s.Status.ClusterVersion = "", 1 },
		"hung":    func(s *ServerView) { s.Status.Condition = "disk_hangs" },
		"behind":  func(s *ServerView) { s.Status.Condition = "behind" },
		"slow":    func(s *ServerView) { s.Status.Condition = "slow" },
	}
	members := []listclient.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}}
	for _, c := range []struct{ servers, want, wrong string }{
		{"expired,,", "follows server 1, but this command gets no status from it: certificate expired", "new-cluster"},
		{"down,down,", "new-cluster", "follows server"},
		{"down,down,stalled", "new-cluster", "cannot ask"},
		{"empty,empty,", "new-cluster", "cannot ask"},
		{"down,down,linked", "cannot ask", "repair"},
		{"down,expired,", "for its status: certificate expired", "repair"},
		{"down,down,down", "no server answers", "repair"},
		{"low,,", "leader, disk full", "Appends"},
		{",low unknown,", "or trim the list", "before any trim"},
		{",low zero,low", "server 2 is full: free some space on it before any trim", "or trim the list"},
		{",,low removed", "removed", "trim"},
		{",old,old", "1 of 3; 0 more may fail.\nServer 2: this member reports no condition", "Appends"},
		{",,old removed", "removed", "unnoticed"},
		{"refuses,low,old low", "because no majority", "paxos leader transfer"},
		{"behind,low,hung", "Appends cannot succeed", "not caught up"},
		{"behind deposed,low,hung", "stop server 3", "new-cluster"},
		{",down,hung", "Appends cannot succeed", "stop server"},
		{"low,down,hung", "Appends cannot succeed", "stop server"},
		{",slow,hung", "1 of 3", "Appends"},
		{",expired,hung", "1 of 3", "Appends"},
	} {
		var v ClusterView
		for i, names := range strings.Split(c.servers, ",") {
			id := members[i].ID
			s := ServerView{ID: id, Status: &listclient.Status{ID: id, Leads: id == 1, Leader: 1, Members: members, Condition: "ok", FreeBytes: 1 << 25}}
			for name := range strings.FieldsSeq(names) {
				faults[name](&s)
			}
			v.Servers = append(v.Servers, s)
		}
		v.Leader = v.leader()
		var out strings.Builder
		ok(t, v.WriteText(&out))
		if got := fmt.Sprint(&out, v.Err()); !strings.Contains(got, c.want) || strings.Contains(got, c.wrong) {
			t.Errorf("%s: want %q, and not %q, in\n%s", c.servers, c.want, c.wrong, got)
		}
	}
}
