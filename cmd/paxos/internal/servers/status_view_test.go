package servers

import (
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/server/listclient"
)

func TestStatusCountsOnlyVotersThatCanDoTheirPart(t *testing.T) {
	for want, change := range map[string]func(v []ServerView){
		"3 of 3; 1 more may fail.\n":                         func([]ServerView) {},
		"2 of 3; 0 more may fail.\n":                         func(v []ServerView) { v[1].Status = nil },
		"2 of 3; 0 more may fail.\nServer 2: the disk hangs": func(v []ServerView) { v[1].Status.Condition = "disk_hangs" },
		"2 of 3; 0 more may fail.\nServer 2: this member has not caught up": func(v []ServerView) {
			v[1].Status.Condition = "" // an earlier release
			v[1].Status.StaleMillis = 60_000
		},
		"3 of 3; 0 more may fail.\nAppends are refused, because no majority": func(v []ServerView) { v[0].Status.Full = true },
		"3 of 3; 0 more may fail.\n" + cli.ChangingText:                      func(v []ServerView) { v[0].Status.Changing = true },
		"3 of 3; 0 more may fail.\nBad link": func(v []ServerView) {
			v[1].Status.Peers = []listclient.Peer{{ID: 3}}
			v[2].Status.Peers = []listclient.Peer{{ID: 2, Connected: true, RoundTripMillis: 60_000}}
		},
	} {
		v := ClusterView{Leader: 1}
		members := []listclient.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}, {ID: 4}}
		for _, m := range members {
			v.Servers = append(v.Servers, ServerView{ID: m.ID, Status: &listclient.Status{ID: m.ID, Leader: 1, Members: members, Condition: "ok"}})
		}
		change(v.Servers)
		var text strings.Builder
		if err := v.WriteText(&text); err != nil || !strings.Contains(text.String(), "Healthy voters: "+want) {
			t.Errorf("error %v; want %q in\n%s", err, want, &text)
		}
	}
}
