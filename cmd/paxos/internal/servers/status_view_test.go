package servers

import (
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/core/health"
	"paxos/protocol"
	"paxos/server/listclient"
)

func TestStatusCountsOnlyVotersThatCanDoTheirPart(t *testing.T) {
	for want, change := range map[string]func(v []ServerView){
		"3 of 3; 1 more may fail.\n":                                     func([]ServerView) {},
		"2 of 3; 0 more may fail.\n":                                     func(v []ServerView) { v[1].Status = nil },
		"2 of 3; 0 more may fail.\nServer 2: the disk hangs":             func(v []ServerView) { v[1].Status.Condition = "disk_hangs" },
		"2 of 3; 0 more may fail.\nServer 2 runs release 0.3 or earlier": func(v []ServerView) { v[1].Status.Condition = "" },
		"2 of 3; 0 more may fail.\nServer 2 is catching up: 40 % done, about 1m30s left.\n": func(v []ServerView) {
			v[1].Status.Condition = "behind"
			v[1].Status.CatchUp = &listclient.CatchUp{Percent: 40, LeftMillis: 90_000}
		},
		"2 of 3; 0 more may fail.\nServer 2: " + health.Behind.Problem() + ".\nServer 2 is catching up: 0 % done, time left unknown.\n": func(v []ServerView) {
			v[1].Status.Condition = "behind"
			v[1].Status.CatchUp = &listclient.CatchUp{LeftMillis: -1}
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

func TestStatusNamesAFollowerWithTheStoreOfAnotherCluster(t *testing.T) {
	for ids, want := range map[listIDs]bool{{cluster: 1}: false, {}: false, {cluster: 2}: true, {cluster: 1, founding: 2}: true} {
		v := ClusterView{Leader: 1, Servers: []ServerView{
			{ID: 1, Status: &listclient.Status{Leader: 1, Leads: true}, ids: listIDs{cluster: 1, founding: 1}},
			{ID: 2, Status: &listclient.Status{Condition: "cut_off"}, ids: ids},
		}}
		var text strings.Builder
		ok(t, v.WriteText(&text))
		if strings.Contains(text.String(), "another cluster") != want || strings.Contains(text.String(), "check the network") == want {
			t.Errorf("with %+v:\n%s", ids, &text)
		}
	}
}

func TestStatusNamesAServerThatTheLeaderDoesNotList(t *testing.T) {
	for id, want := range map[protocol.NodeID]bool{2: false, 3: true} {
		v := ClusterView{Leader: 1, Servers: []ServerView{
			{ID: 1, Status: &listclient.Status{Leader: 1, Leads: true, Members: []listclient.Member{{ID: 1}, {ID: 2}}}},
			{ID: id, Status: &listclient.Status{Condition: "cut_off"}},
		}}
		var text strings.Builder
		ok(t, v.WriteText(&text))
		if strings.Contains(text.String(), "paxos member add") != want {
			t.Errorf("with server %d:\n%s", id, &text)
		}
	}
}

func TestStatusNamesTheMemberWithTheOnlyCopy(t *testing.T) {
	for kind, want := range map[protocol.MemberKind]bool{protocol.KindWitness: true, "": false} {
		members := []listclient.Member{{ID: 1, Address: "n1", Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true, Kind: kind}}
		v := ClusterView{Servers: []ServerView{
			{ID: 1, Error: "no answer", silent: true},
			{ID: 2, Status: &listclient.Status{Members: members, Condition: "behind"}},
			{ID: 3, Status: &listclient.Status{Members: members}},
		}}
		var text strings.Builder
		ok(t, v.WriteText(&text))
		if blamesLinks := strings.Contains(text.String(), health.Behind.Problem()); blamesLinks == want {
			t.Errorf("with a third member of kind %q:\n%s", kind, &text)
		}
		if err := v.Err(); strings.Contains(err.Error(), "is on member 1 (n1)") != want {
			t.Errorf("with a third member of kind %q: %v", kind, err)
		}
	}
}
