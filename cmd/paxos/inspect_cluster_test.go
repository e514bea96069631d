package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// storesAfterAFailOver returns a folder with the stores of three servers that name no voters.
// Server 1 has led and voted alone for a value, which the next leader has replaced.
func storesAfterAFailOver(t *testing.T) string {
	t.Helper()
	top := t.TempDir()
	vote := func(round uint64, i protocol.Instance, text string) protocol.Record {
		value := protocol.Value(nil).AppendOpen(protocol.Nonce{1})
		if text != "" {
			value = protocol.Value(nil).AppendRun(protocol.Run{Session: 1, First: 1, Count: 1, Block: protocol.AppendPayload(nil, []byte(text))})
		}
		return &protocol.Voted{Vote: protocol.Vote{Ballot: protocol.Ballot{Round: round, Proposer: protocol.NodeID(round), Incarnation: 0xabcd}, Instance: i, Value: value}}
	}
	for id := protocol.NodeID(1); id <= 3; id++ {
		store, _, err := storage.Open(storage.Options{
			Dir: filepath.Join(top, id.String()), Init: true, Head: list.New(list.Options{}).AppendHead(nil), Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: id},
		})
		ok(t, err)
		var batch storage.Batch
		batch.Add(vote(1, 1, ""))
		if id == 1 {
			batch.Add(vote(1, 2, "old order\x1b[2J"))
		} else {
			batch.Add(vote(2, 1, ""))
			batch.Add(vote(2, 2, strings.Repeat("é", 100)+" new order"))
			batch.Add(&protocol.LearnedVotes{Mark: protocol.CommitMark{Ballot: protocol.Ballot{Round: 2, Proposer: 2, Incarnation: 0xabcd}, Span: protocol.Span{First: 1, Last: protocol.Instance(id - 1)}}})
		}
		ok(t, store.Commit(&batch))
		ok(t, store.Close(nil))
	}
	return top
}

func TestFindAndHistoryExplainAFailOver(t *testing.T) {
	top := storesAfterAFailOver(t)
	prints(t, []string{"inspect", "find", "order", top},
		"0           2  2.2.abcd       2,3      appended  ...ééééééé new order\n", `-           2  1.1.abcd       1        dropped   "old order\x1b[2J"`)
	prints(t, []string{"inspect", "find", "absent", top}, `nothing that was read in 3 stores contains "absent"`)
	prints(t, []string{"inspect", "history", top},
		"1.1.abcd              1  led      1,2,3 ", "2,3 (1 unknown)  1 to 2; kept 1 instance\n", `replaced the vote of 1 in ballot 1.1.abcd for instance 2: "old order\x1b[2J"`)
	failsWith(t, cli.ExitUsage, []string{"inspect", "find", "", top}, "TEXT is empty")

	_, out, errOut := inspected(t, "find", "order", top, "--json")
	matches := objects(t, out)
	checkJSON(t, nil, matches[0])
	if got := fmt.Sprint(matches[1]); len(matches) != 2 || got != "map[ballot:map[incarnation:000000000000abcd proposer:1 round:1] index:<nil> instance:2 value:old order\x1b[2J verdict:dropped voters:[1]]" {
		t.Errorf("%d matches: %q", len(matches), got)
	}
	contains(t, errOut, "name no voters")
}

func TestFindSaysWhereTheVotesAreGone(t *testing.T) {
	dir := makeStore(t)
	prints(t, []string{"inspect", "find", "value", dir}, "2999         31?", "do not prove that this instance")
	ok(t, os.RemoveAll(filepath.Join(dir, datadir.Log)))
	code, out, _ := inspected(t, "find", "value", dir)
	if code != cli.ExitCorrupt {
		t.Errorf("exit code %d", code)
	}
	contains(t, out, "2999           -  -              -        appended  value\n", "no votes were found for 3,000 values")
}

func TestTheOverviewNamesTheStoresThatAreBehind(t *testing.T) {
	top := storesAfterAFailOver(t)
	prints(t, []string{"inspect", top}, "LENGTH", "behind       server 1 lacks 1 of the 1 value", "\n             server 2 lacks 1 of")
}

func TestVotersAreNamedOnlyWhereStoresDoNot(t *testing.T) {
	top := storesAfterAFailOver(t)
	two := []string{"inspect", filepath.Join(top, "1"), filepath.Join(top, "2")}
	if out := given(t, "", two...); strings.Contains(out, "no majority in one ballot") || !strings.Contains(out, "name no voters") {
		t.Errorf("without voters: %s", out)
	}
	prints(t, append(two, "--voters", "1,2,3"), "no majority in one ballot", " --voters 1,2,3  (shows its votes")
	failsWith(t, cli.ExitUsage, append(two, "--voters", "1,3"), "add 2 to --voters")
	failsWith(t, cli.ExitUsage, append(two, "--voters", "-1"), "-1 is not an id")
}

func TestTheJSONOfTheOverviewKeepsTheFieldsOfStoreAndDiff(t *testing.T) {
	one := makeStore(t)
	for top, command := range map[string]string{storesAfterAFailOver(t): "diff", filepath.Dir(one): "store", one: "store"} {
		dir := top
		if command == "store" {
			dir = one
		}
		got := objects(t, given(t, "", "inspect", top, "--json"))[0]
		checkJSON(t, nil, got)
		overview, err := json.Marshal(got["overview"])
		ok(t, err)
		contains(t, string(overview), map[string]string{"diff": `"lacks":1,"length":0,"name":"server 1","process":"stopped cleanly"`, "store": `"length":3000}`}[command], `"in_flight":[]`)
		delete(got, "overview")
		if want := objects(t, given(t, "", "inspect", command, dir, "--json"))[0]; !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\ngot  %v\nwant %v", command, got, want)
		}
	}
}

func TestFindAndHistoryReadAStoreWithoutVotes(t *testing.T) {
	dir := t.TempDir()
	store, _, err := storage.Open(storage.Options{Dir: dir, Init: true, Want: storage.Identity{Cluster: 7, Role: protocol.RoleLearner, ID: 1}})
	ok(t, err)
	ok(t, store.Close(nil))
	prints(t, []string{"inspect", "history", dir}, " none ", "no promise and no vote was found")
	prints(t, []string{"inspect", "find", "x", dir}, "nothing that was read in 1 store")
}
