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
		{ID: 1, Status: &listclient.Status{ClusterVersion: 2, Versions: versions{{ID: 1, Version: 3, Hold: 2}, {ID: 2, Version: 1, TooOld: true}, {ID: 3, Version: 2}}}},
		{ID: 2, Status: &listclient.Status{ClusterVersion: 1, Versions: versions{{ID: 2, Version: 3}, {ID: 3, Version: 1}, {ID: 4, Version: 3}}}},
		{ID: 3, Status: &listclient.Status{}},
		{ID: 4, Status: &listclient.Status{}}, // downgraded since its report
	}}
	v.mergeVersions()
	if want := (versions{{ID: 1, Version: 3, Hold: 2}, {ID: 2, Version: 3}, {ID: 3, Version: 1, TooOld: true}}); !slices.Equal(v.Versions, want) {
		t.Errorf("versions %+v, want %+v", v.Versions, want)
	}
	var out strings.Builder
	ok(t, v.WriteText(&out))
	for _, want := range []string{" VERSION\n1 ", " 3\n3 ", " 1\n4 ", " -\nThe features in use need version 2 ", "Upgrade server 3: it runs version 1", "Held at version 2 by server 1."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, &out)
		}
	}
}
