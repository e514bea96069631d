package servers

import (
	"slices"
	"strings"
	"testing"

	"paxos/server/listclient"
)

func TestTheStatusMergesTheVersionsThatTheServersReport(t *testing.T) {
	type versions = []listclient.MemberVersion
	v := ClusterView{Servers: []ServerView{
		{ID: 1, Status: &listclient.Status{ClusterVersion: 3, Versions: versions{{ID: 1, Version: 3}, {ID: 2, Version: 1, TooOld: true}, {ID: 3, Version: 2}}}},
		{ID: 2, Status: &listclient.Status{ClusterVersion: 1, Versions: versions{{ID: 2, Version: 3}, {ID: 3, Version: 1}}}},
		{ID: 3, Status: &listclient.Status{}},
		{ID: 4, Status: &listclient.Status{}},
	}}
	v.mergeVersions()
	if want := (versions{{ID: 1, Version: 3}, {ID: 2, Version: 3}, {ID: 3, Version: 1, TooOld: true}}); !slices.Equal(v.Versions, want) {
		t.Errorf("versions %+v, want %+v", v.Versions, want)
	}
	var out strings.Builder
	ok(t, v.WriteText(&out))
	for _, want := range []string{" VERSION\n1 ", " 3\n3 ", " 1\n4 ", "Upgrade server 3: it has last reported version 1, but the cluster needs 3."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}

func TestTheStatusShowsReleasesAlwaysAndVersionsOnlyIfTheyMatter(t *testing.T) {
	type versions = []listclient.MemberVersion
	const without = "REPAIRS RELEASE 1 a follower none 0 0 0 0 B 0s never 0 0.7-dev 2 b follower none 0 0 0 0 B 0s never 0 - 3 c - - - - - - - - - no answer: down"
	for name, c := range map[string]struct {
		cluster int
		members versions
		shown   bool
	}{
		"unknown":         {0, nil, false},
		"all are current": {3, versions{{ID: 1, Version: 3}, {ID: 2, Version: 3}}, false},
		"one is earlier":  {3, versions{{ID: 1, Version: 3}, {ID: 2, Version: 2}}, true},
		"one is later":    {3, versions{{ID: 1, Version: 3}, {ID: 2, Version: 4}}, true},
	} {
		v := ClusterView{ClusterVersion: c.cluster, Versions: c.members, Servers: []ServerView{
			{ID: 1, Address: "a", Status: &listclient.Status{Condition: "ok", Version: "0.7-dev (go1.26 linux/amd64, commit 0123456789ab)"}},
			{ID: 2, Address: "b", Status: &listclient.Status{Condition: "ok"}},
			{ID: 3, Address: "c", Error: "down"},
		}}
		var out strings.Builder
		ok(t, v.WriteText(&out))
		text := strings.Join(strings.Fields(out.String()), " ")
		if !c.shown && !strings.HasSuffix(text, without) {
			t.Errorf("%s: want the end %q:\n%s", name, without, &out)
		}
		for _, part := range []string{"RELEASE VERSION 1 ", " 0.7-dev 3 2 b ", "c - - - - - - - - - - no answer"} {
			if c.shown && !strings.Contains(text, part) {
				t.Errorf("%s: no %q in\n%s", name, part, &out)
			}
		}
	}
}
