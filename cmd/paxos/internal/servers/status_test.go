package servers

import (
	"strings"
	"testing"
	"time"

	"paxos/server/listclient"
)

// The columns of a server must be below their headings, even if a server above it does not respond.
func TestASilentServerDoesNotShiftTheColumns(t *testing.T) {
	v := ClusterView{Servers: []ServerView{
		{ID: 1, Address: "127.0.0.1:5001", Error: "it took too long, much longer than the columns are wide"},
		{ID: 2, Address: "127.0.0.1:5002", Status: &listclient.Status{ID: 2, Leads: true, Leader: 2, Length: 1234567}},
	}}
	var out strings.Builder
	ok(t, v.WriteText(&out))
	lines := strings.Split(out.String(), "\n")
	if at := strings.Index(lines[0], "LENGTH"); !strings.HasPrefix(lines[2][at:], "1,234,567 ") {
		t.Errorf("the length is not below its heading:\n%s", out.String())
	}
}

func TestTheStatusWarnsOfAnOnlyCopy(t *testing.T) {
	for _, only := range []bool{false, true} {
		v := ClusterView{Servers: []ServerView{{ID: 2, Status: &listclient.Status{ID: 2, Leads: true, OnlyCopy: only}}}}
		var out strings.Builder
		ok(t, v.WriteText(&out))
		if strings.Contains(out.String(), "server 2 may have the only copy") != only {
			t.Errorf("only copy: %v\n%s", only, out.String())
		}
	}
}

func TestTheStatusShowsDamageAndRepairs(t *testing.T) {
	v := ClusterView{Servers: []ServerView{
		{ID: 1, Status: &listclient.Status{ID: 1, Condition: "ok", Integrity: listclient.Integrity{ScrubbedAt: time.Now().Add(time.Hour), Repairs: 1234}}}, // its clock is ahead
		{ID: 2, Status: &listclient.Status{ID: 2, Condition: "recovering", Integrity: listclient.Integrity{Recovering: true, Problem: "votes may be lost"}}},
		{ID: 3, Status: &listclient.Status{ID: 3, Condition: "ok", Integrity: listclient.Integrity{Damaged: 1, Problem: "chunk 7 is damaged"}}},
	}}
	var out strings.Builder
	ok(t, v.WriteText(&out))
	lines := strings.SplitN(out.String(), "\n", 5)
	for _, c := range []struct {
		line         int
		column, want string
	}{
		{1, "SCRUBBED", "0s ago"}, {1, "REPAIRS", "1,234"},
		{2, "SCRUBBED", "never"}, {2, "REPAIRS", "0"}, {2, "ROLE", "recovering"},
	} {
		if at := strings.Index(lines[0], c.column); at < 0 || !strings.HasPrefix(lines[c.line][at:], c.want) {
			t.Errorf("%s of server %d is not %q:\n%s", c.column, c.line, c.want, &out)
		}
	}
	if want := "Server 2: votes may be lost.\nServer 3: chunk 7 is damaged.\n"; lines[4] != want {
		t.Errorf("below the table: %q, want %q", lines[4], want)
	}
}

// After a change of the members, the position of an
// address in the file is no longer the ID of its member.
func TestWhoDoesNotAnswerHasTheIDThatTheOthersKnow(t *testing.T) {
	members := []listclient.Member{{ID: 5, Address: "n1:1", Voter: true}, {ID: 8, Address: "n2:1", Voter: true}}
	v := ClusterView{Servers: []ServerView{
		{ID: 1, Address: "n1:1", Status: &listclient.Status{ID: 5, Members: members}},
		{ID: 2, Address: "n2:1", Error: "it sleeps"},
		{ID: 3, Address: "n3:1", Error: "it sleeps"},
	}}
	v.fillMissingIDs()
	var out strings.Builder
	ok(t, v.WriteText(&out))
	lines := strings.Split(out.String(), "\n")
	if !strings.HasPrefix(lines[2], "8 ") || !strings.HasPrefix(lines[3], "- ") {
		t.Errorf("%s", out.String())
	}
}

func TestTheStatusMarksOnlyTheDiskThatIsFull(t *testing.T) {
	for name, c := range map[string]struct {
		low   bool              // in the status of server 3
		peers []listclient.Peer // of the leader
		want  string
		marks int
	}{
		"it reports that":       {true, nil, "The disk of server 3 is nearly full", 1},
		"the leader reports it": {false, []listclient.Peer{{ID: 2}, {ID: 3, Low: true}}, "The disk of server 3 is nearly full", 1},
		"no server reports it":  {false, nil, "no majority of the voters runs and has disk space", 0},
	} {
		v := ClusterView{Servers: []ServerView{
			{ID: 1, Status: &listclient.Status{ID: 1, Full: true, Leads: true, Peers: c.peers}},
			{ID: 2, Status: &listclient.Status{ID: 2, Full: true}},
			{ID: 3, Status: &listclient.Status{ID: 3, Full: true, Low: c.low, FreeBytes: trimBytes}},
		}}
		var out strings.Builder
		ok(t, v.WriteText(&out))
		if got := out.String(); strings.Count(got, "disk full") != c.marks || !strings.Contains(got, c.want) || !strings.Contains(got, " leader ") {
			t.Errorf("%s:\n%s", name, got)
		}
	}
}

func TestTheStatusNamesAWrongTokenAndNoRepair(t *testing.T) {
	v := ClusterView{Servers: []ServerView{
		{ID: 1, Status: &listclient.Status{Peers: []listclient.Peer{{ID: 2, Bad: true, WrongToken: true}}}},
		{ID: 2, Error: "valid bearer token required"},
	}}
	var out strings.Builder
	ok(t, v.WriteText(&out))
	if !strings.Contains(out.String(), "Wrong token between server 1 and 2: give all servers the same token files") {
		t.Errorf("the status is\n%s", out.String())
	}
	if err := v.Err(); err == nil || !strings.Contains(err.Error(), "same token files") || strings.Contains(err.Error(), "repair") {
		t.Error(err)
	}
}

func TestTheStatusListsOnlyBadLinks(t *testing.T) {
	v := ClusterView{Servers: []ServerView{
		{ID: 1, Status: &listclient.Status{Condition: "ok", Peers: []listclient.Peer{
			{ID: 2, Connected: true, Bad: true, RoundTripMillis: 2500, BacklogBytes: 900},
			{ID: 3, Connected: true, RoundTripMillis: 300, BacklogBytes: 900},
			{ID: 4, Bad: true},
		}}},
		{ID: 2, Status: &listclient.Status{Condition: "ok", Peers: []listclient.Peer{{ID: 3, BacklogBytes: 70}}}},
		{ID: 3, Status: &listclient.Status{Condition: "ok"}},
		{ID: 4, Error: "connection refused"},
		{ID: 5, Status: &listclient.Status{Removed: true, Peers: []listclient.Peer{{ID: 1, Bad: true}}}},
	}}
	var out strings.Builder
	ok(t, v.WriteText(&out))
	want := "Bad link from server 1 to 2: round trip 2.5 s, backlog 900 B.\n" +
		"Bad link from server 2 to 3: not connected, backlog 70 B.\n"
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("the status is\n%swant at its end\n%s", out.String(), want)
	}
}
