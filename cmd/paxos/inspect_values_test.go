package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"paxos/internal/core/notes"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// commandsIn returns the commands in the JSON lines of a command.
func commandsIn(t *testing.T, args ...string) (all []map[string]any) {
	t.Helper()
	for line := range strings.Lines(given(t, "", append(args, "--json")...)) {
		var object struct{ Commands []map[string]any }
		ok(t, json.Unmarshal([]byte(line), &object))
		all = append(all, object.Commands...)
	}
	return all
}

// storeWith returns the folder of a store with a decided vote for each block, which has one entry.
func storeWith(t *testing.T, blocks ...[]byte) string {
	t.Helper()
	dir := t.TempDir()
	store, _, err := storage.Open(storage.Options{
		Dir: dir, Init: true, Head: list.New(list.Options{}).AppendHead(nil), Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 1},
	})
	ok(t, err)
	values := []protocol.Value{protocol.Value(nil).AppendOpen(protocol.Nonce{1})}
	for i, block := range blocks {
		values = append(values, protocol.Value(nil).AppendRun(protocol.Run{Session: 1, First: protocol.Seq(i + 1), Count: 1, Block: block}))
	}
	var batch storage.Batch
	ballot := protocol.Ballot{Round: 1, Proposer: 1, Incarnation: 1}
	for i, v := range values {
		batch.Add(&protocol.Voted{Vote: protocol.Vote{Ballot: ballot, Instance: protocol.Instance(i + 1), Value: v}})
	}
	batch.Add(&protocol.LearnedVotes{Mark: protocol.CommitMark{Ballot: ballot, Span: protocol.Span{First: 1, Last: protocol.Instance(len(values))}}})
	ok(t, store.Commit(&batch))
	ok(t, store.Close(nil))
	return dir
}

func TestTheJSONOfTheLogAndTheVotesHasWholeValues(t *testing.T) {
	long := strings.Repeat("a long value ", 100) + "<with> & its end"
	dir := storeWith(t, protocol.AppendPayload(nil, []byte(long)), protocol.AppendPayload(nil, []byte{0xff}))
	for _, command := range []string{"wal", "votes"} {
		if got := commandsIn(t, "inspect", command, dir); len(got) != 2 || got[0]["value"] != long || got[1]["bytes"] != "/w==" {
			t.Errorf("%s: %v", command, got)
		}
		contains(t, given(t, "", "inspect", command, dir, "--json"), long) // for grep
	}
	if got := commandsIn(t, "inspect", "votes", dir, "--instance", "2"); len(got) != 1 || got[0]["value"] != long {
		t.Errorf("one instance: %v", got)
	}
}

func TestTheNotesOfAnEngineAreShownAsWhatTheyAre(t *testing.T) {
	var blocks [][]byte
	for _, note := range [][]byte{
		notes.Time(time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)), notes.Claim(), notes.Fenced(2, []byte("pay 7")), notes.Metadata(3, "x", nil), notes.Fenced(2, nil)[:4],
	} {
		blocks = append(blocks, protocol.AppendPart(nil, note))
	}
	dir := storeWith(t, blocks...)
	want := []string{"(time 2027-01-02T03:04:05Z)", "(new term)", "(only in term 2) ", "pay 7", "(metadata of member 3)", "(malformed note)"}
	var instances string
	for i := range blocks {
		instances += given(t, "", "inspect", "instance", fmt.Sprint(i+2), dir)
	}
	for _, out := range []string{given(t, "", "inspect", "wal", dir), given(t, "", "inspect", "votes", dir), given(t, "", "inspect", "list", dir), instances} {
		for _, text := range want {
			contains(t, out, text)
		}
	}
	if got := commandsIn(t, "inspect", "wal", dir)[2]; got["value"] != "pay 7" || got["note"] != "only in term 2" || got["part"] != nil {
		t.Errorf("in the log: %v", got)
	}
	contains(t, given(t, "", "inspect", "list", dir, "--json"), `{"index":2,"value":"pay 7","note":"only in term 2"}`)
}
