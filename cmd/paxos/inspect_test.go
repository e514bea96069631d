package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/compat"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// makeStore creates the closed store of a list server with 3,000 entries, and returns its folder.
func makeStore(t *testing.T) (dir string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "server-2")
	makeStoreOf(t, dir, protocol.RoleServer, list.Options{})
	return dir
}

// makeStoreOf creates such a store for a role, with the given options of the list.
func makeStoreOf(t *testing.T, dir string, role protocol.Role, o list.Options) {
	t.Helper()
	store, _, err := storage.Open(storage.Options{
		Dir: dir, Init: true, SegmentBytes: 64 << 10, Want: storage.Identity{Cluster: 7, Role: role, ID: 2},
	})
	ok(t, err)
	ballot := protocol.Ballot{Round: 1, Proposer: 2, Incarnation: 3<<62 | 3}
	s := list.New(o)
	var batch storage.Batch
	apply := func(v protocol.Value) {
		batch.Reset()
		batch.Add(&protocol.Voted{Vote: protocol.Vote{Ballot: ballot, Instance: s.Applied() + 1, Value: v}})
		ok(t, store.Commit(&batch))
		s.Apply(s.Applied()+1, v, new(protocol.Effects))
	}
	apply(protocol.Value(nil).AppendOpen(protocol.Nonce{1}))
	for n := range 30 {
		r := protocol.Run{Session: 1, First: protocol.Seq(100*n + 1), Count: 100}
		for range r.Count {
			r.Block = protocol.AppendPayload(r.Block, []byte("value"))
		}
		apply(protocol.Value(nil).AppendRun(r))
	}
	bindings := []protocol.StoreBinding{{Acceptor: 2, Store: store.Identity().Store}, {Acceptor: 3, Store: 3 << 62}}
	c := storage.Checkpoint{Covers: store.Covered(), Promised: ballot, Pins: bindings, Applied: s.Applied(), Head: s.AppendHead(nil), ChunkCount: s.Length() / protocol.ChunkEntries}
	if o.SessionsOnly {
		c.ChunkCount = 0
	}
	for _, chunk := range s.TakeClosed() {
		c.Chunks = append(c.Chunks, storage.Chunk{Number: chunk.Number, Data: list.EncodeChunk(nil, chunk.Raw)})
	}
	ok(t, store.Close(&c))
}

// inspected runs an inspect command.
func inspected(t *testing.T, args ...string) (code int, out, errOut string) {
	t.Helper()
	return call(t, "", append([]string{"inspect"}, args...)...)
}

func inspectCommands(dir string) [][]string {
	var all [][]string
	for _, name := range []string{"store", "wal", "promises", "votes", "decided", "list", "sessions", "checkpoint", "verify", "stats", "history"} {
		all = append(all, []string{name, dir})
	}
	return append(all, []string{"diff", dir, dir}, []string{"votes", dir, "--instance", "3"}, []string{"wal", dir, "--raw", "--from", "1:100", "--to", "1:500"})
}

func TestEveryInspectCommandShowsAStore(t *testing.T) {
	dir := makeStore(t)
	for _, args := range inspectCommands(dir) {
		code, out, errOut := inspected(t, args...)
		if code != cli.ExitOK || errOut != "" || !strings.Contains(out, dir) {
			t.Errorf("%v: exit code %d, %q, %q", args, code, out, errOut)
		}
		code, out, errOut = inspected(t, append(args, "--output", "json")...)
		if code != cli.ExitOK || errOut != "" {
			t.Errorf("%v in JSON: exit code %d, %q", args, code, errOut)
		}
		for _, object := range objects(t, out) {
			checkJSON(t, args, object)
		}
	}
	if _, out, _ := inspected(t, "list", dir, "--from", "2998"); strings.Count(out, "value") != 2 {
		t.Errorf("the end of the list: %q", out)
	}
}

// objects returns the JSON objects that a command has printed.
func objects(t *testing.T, out string) (all []map[string]any) {
	t.Helper()
	d := json.NewDecoder(strings.NewReader(out))
	d.UseNumber()
	for {
		var object map[string]any
		if err := d.Decode(&object); err == io.EOF {
			return all
		} else if err != nil {
			t.Fatalf("%v in %q", err, out)
		}
		all = append(all, object)
	}
}

// checkJSON looks for what is hard for programs to process: keys with
// capitals, and numbers that floating point cannot represent exactly.
func checkJSON(t *testing.T, args []string, value any) {
	t.Helper()
	switch value := value.(type) {
	case map[string]any:
		for key, v := range value {
			if key != strings.ToLower(key) {
				t.Errorf("%v: the key %q", args, key)
			}
			checkJSON(t, args, v)
		}
	case []any:
		for _, v := range value {
			checkJSON(t, args, v)
		}
	case json.Number:
		if n, err := value.Int64(); err == nil && n > 1<<53 || err != nil && !strings.Contains(value.String(), ".") {
			t.Errorf("%v: the number %s", args, value)
		}
	}
}

// The bindings in a store must name other stores as these name themselves.
func TestBindingsCanBeMatchedToStores(t *testing.T) {
	dir := makeStore(t)
	_, out, _ := inspected(t, "store", dir, "--output", "json")
	o := objects(t, out)[0]
	if binding := o["pins"].([]any)[0].(map[string]any); binding["store"] != o["store"] {
		t.Errorf("store %v, pin %v", o["store"], binding)
	}
}

// In JSON too, unreadable data must not be reported as known.
func TestDamageStandsInJSON(t *testing.T) {
	dir := makeStore(t)
	ok(t, os.Truncate(filepath.Join(dir, datadir.Database), 0))
	for _, args := range inspectCommands(dir) {
		if args[0] == "verify" || args[0] == "wal" {
			continue // verify lists findings, and wal does not read the database
		}
		code, out, _ := inspected(t, append(args, "--output", "json")...)
		all := objects(t, out)
		if len(all) == 0 {
			t.Fatalf("%v: exit code %d, but no output", args, code)
		}
		last := all[len(all)-1]
		if args[0] == "diff" {
			last = last["nodes"].([]any)[0].(map[string]any)
		}
		if found, _ := last["damaged"].([]any); code != cli.ExitCorrupt || len(found) == 0 {
			t.Errorf("%v: exit code %d, %v", args, code, last)
		}
		if args[0] == "store" && (last["whole"] != false || last["applied"] != nil) {
			t.Errorf("unreadable data is reported as known: %v", last)
		}
	}
	if _, out, _ := inspected(t, "store", dir); !strings.Contains(out, "at least") || !strings.Contains(out, "unknown") {
		t.Errorf("for people: %q", out)
	}
}

// Damage must be named and the rest shown. The exit code is 1 for
// verify, which was asked for damage, and 5 for all other commands.
func TestInspectCommandsShowWhatIsLeftOfADamagedStore(t *testing.T) {
	dir := makeStore(t)
	store, r, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 2}})
	ok(t, err)
	var batch storage.Batch
	batch.Add(&protocol.Voted{Vote: protocol.Vote{Ballot: r.Promised, Instance: r.Applied + 1}})
	ok(t, errors.Join(store.Commit(&batch), store.Close(nil)))
	records := recordsIn(t, dir)

	segment := flip(t, dir, records[2].At) // the checkpoint has replaced this vote
	code, out, _ := inspected(t, "verify", dir)
	if code != cli.ExitOK || !strings.Contains(out, "note: "+segment+" at offset ") {
		t.Errorf("verify, before the checkpoint: exit code %d, %q", code, out)
	}
	code, out, errOut := inspected(t, "wal", dir)
	if code != cli.ExitCorrupt || !strings.Contains(errOut, "damaged: "+segment) || strings.Count(out, " ok ") < 30 {
		t.Errorf("wal: exit code %d, %q, %q", code, out, errOut)
	}
	if code, out, _ = inspected(t, "list", dir); code != cli.ExitOK || strings.Count(out, " value\n") != 3000 {
		t.Errorf("list: exit code %d, %d bytes", code, len(out))
	}

	flip(t, dir, records[len(records)-1].At)
	code, out, _ = inspected(t, "verify", dir)
	if code != cli.ExitFailed || !strings.Contains(out, "DAMAGED: "+segment+" at offset ") {
		t.Errorf("verify, after the checkpoint: exit code %d, %q", code, out)
	}
	if code, out, _ = inspected(t, "list", dir); code != cli.ExitCorrupt || strings.Count(out, " value\n") != 3000 {
		t.Errorf("list, after the checkpoint: exit code %d, %d bytes", code, len(out))
	}
	endsWithoutReader(t, cli.ExitFailed, "inspect", "verify", dir)
	endsWithoutReader(t, cli.ExitCorrupt, "inspect", "wal", dir)

	// The notes on these files exceed the output's buffer, so a write fails before the verdict.
	for i := range 300 {
		ok(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("%0250d", i)), nil, 0o600))
	}
	endsWithoutReader(t, cli.ExitFailed, "inspect", "verify", dir)
}

func TestInspectReportsWhatIsNoStore(t *testing.T) {
	dir := makeStore(t)
	top := filepath.Dir(dir)
	for _, c := range []struct {
		args []string
		code int
		says string
	}{
		{[]string{"store", top}, cli.ExitRefused, "server-2"},
		{[]string{"verify", filepath.Join(top, "nowhere")}, cli.ExitRefused, "no such file"},
		{[]string{"store", filepath.Join(dir, datadir.Database)}, cli.ExitRefused, "a file, not a folder"},
		{[]string{"list", top, "--from", "x"}, cli.ExitUsage, "\"--from\" flag: must be a non-negative integer"},
		{[]string{"diff", top}, cli.ExitUsage, "two folders"},
		{[]string{"store", top, "--output", "xml"}, cli.ExitUsage, "table or json"},
		{[]string{"wal", dir, "--from", "one"}, cli.ExitUsage, "SEGMENT:OFFSET"},
	} {
		failsWith(t, c.code, append([]string{"inspect"}, c.args...), c.says)
	}
}

// Votes that are not in the list yet must be mentioned.
func TestInspectListReportsWhatIsAboveTheCheckpoint(t *testing.T) {
	dir := makeStore(t)
	if _, out, _ := inspected(t, "list", dir, "--from", "3000"); !strings.Contains(out, "the list has 3,000 entries\n") {
		t.Errorf("behind its end: %q", out)
	}
	store, r, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 2}})
	ok(t, err)
	var batch storage.Batch
	batch.Add(&protocol.Voted{Vote: protocol.Vote{Ballot: r.Promised, Instance: r.Applied + 1}})
	ok(t, errors.Join(store.Commit(&batch), store.Close(nil)))
	if _, out, _ := inspected(t, "list", dir); !strings.Contains(out, "2999  value\nnote: votes for 1 instance from 32 on are not included") {
		t.Errorf("its end: %q", out[max(0, len(out)-200):])
	}
	_, out, _ := inspected(t, "list", dir, "--output", "json", "--from", "2999")
	if all := objects(t, out); len(all) != 2 || fmt.Sprint(all[1]) != "map[length:3000 votes_above:1]" {
		t.Errorf("in JSON: %q", out)
	}
}

// A proposer's list has no entries, and the output must not claim any.
func TestInspectOfAListWithoutEntries(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "proposer-1")
	makeStoreOf(t, dir, protocol.RoleProposer, list.Options{SessionsOnly: true})
	for _, name := range []string{"store", "list", "checkpoint", "decided"} {
		code, out, _ := inspected(t, name, dir)
		said := strings.Contains(out, "keeps only the sessions") || name == "decided" // its votes are still in the log
		if code != cli.ExitOK || !said || strings.Contains(out, "tail of") || strings.Contains(out, "in the list") {
			t.Errorf("%s: exit code %d, %q", name, code, out)
		}
	}
}

// fullDisk is an output to a full disk.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) {
	return 0, &fs.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.ENOSPC}
}

// Exit code 4 is only for the disk of a store.
func TestAFullDiskBehindStdoutIsNoStoresDisk(t *testing.T) {
	dir := makeStore(t)
	for _, args := range [][]string{{"inspect", "list", dir}, {"export", dir}} {
		var errOut bytes.Buffer
		if code := inProcess(t).run(t.Context(), args, strings.NewReader(""), fullDisk{}, &errOut); code != cli.ExitFailed {
			t.Errorf("%v: exit code %d, %s", args, code, errOut.String())
		}
	}
	failsWith(t, cli.ExitUsage, []string{"backup", "--verify", dir}) // a folder is not a backup
}

// closedPipe is an output that its reader has closed.
type closedPipe struct{}

func (closedPipe) Write([]byte) (int, error) { return 0, syscall.EPIPE }

func TestInspectEndsQuietlyWhenItsReaderGoesAway(t *testing.T) {
	dir := makeStore(t)
	var errOut bytes.Buffer
	for _, args := range inspectCommands(dir) {
		if code := inProcess(t).run(t.Context(), append([]string{"inspect"}, args...), strings.NewReader(""), closedPipe{}, &errOut); code != cli.ExitOK || errOut.Len() > 0 {
			t.Errorf("%v: exit code %d, %q", args, code, errOut.String())
		}
	}
}

// A named pipe in place of a segment is damage. The command must not wait for its data.
func TestNobodyWaitsForTheBytesOfAPipe(t *testing.T) {
	dir := makeStore(t)
	segment := filepath.Join(dir, "log", "0000000000000001.wal")
	ok(t, errors.Join(os.Remove(segment), syscall.Mkfifo(segment, 0o600)))
	ended := make(chan int, 1)
	go func() {
		ended <- inProcess(t).run(t.Context(), []string{"inspect", "wal", dir, "--raw"}, strings.NewReader(""), io.Discard, io.Discard)
	}()
	select {
	case code := <-ended:
		if code != cli.ExitCorrupt {
			t.Errorf("exit code %d", code)
		}
	case <-time.After(time.Minute):
		t.Fatal("the command waits for data from the pipe")
	}
}

func TestInspectReadsAServerWhileItRunsAndAfterAKill(t *testing.T) {
	s := serveProcesses(t, servers.Options{Count: 1})
	s.appendAll(5, 7)
	inspectAll := func(process string) {
		t.Helper()
		prints(t, []string{"inspect", s.Dir()}, "server 1     "+process+" ", "only one", " 3 values\n", "index 2  7\n")
		contains(t, s.paxos("inspect", "list", s.DataDir(1)), " 2  7\n")
		contains(t, s.paxos("inspect", "store", s.DataDir(1)), "3 entries")
		prints(t, []string{"inspect", "find", "7", s.Dir()}, " 1        appended  7\n")
		prints(t, []string{"inspect", "history", s.Dir()}, "when the store was made", "1  led ")
		s.paxos("inspect", "verify", s.DataDir(1))
	}
	inspectAll("running")
	s.Process(1).Kill()
	inspectAll("killed")
}

func TestTheLogShowsValuesToPeopleAndCountsToPrograms(t *testing.T) {
	dir := makeStore(t)
	const values = `"value", "value", "value" and 97 more`
	prints(t, []string{"inspect", "wal", dir}, values)
	prints(t, []string{"inspect", "votes", dir, "--instance", "3"}, values)
	prints(t, []string{"inspect", "wal", dir, "--json"}, `"detail":"100 commands in 1 run"`)
}

func TestAParentFolderShowsTheDamageAndRemedyOfEachStore(t *testing.T) {
	t.Chdir(t.TempDir())
	const top = "my data" // a command to paste must quote it
	remedies := map[protocol.Role]string{
		protocol.RoleAcceptor: "paxos acceptors remove 2",
		protocol.RoleLearner:  "rebuild 'my data/learner' --from DIR",
		protocol.RoleServer:   "rebuild 'my data/server' --cluster FILE",
	}
	for role := range remedies {
		makeStoreOf(t, filepath.Join(top, role.String()), role, list.Options{})
	}
	prints(t, []string{"inspect", top}, "paxos inspect verify 'my data'")
	prints(t, []string{"inspect", "verify", top}, "no damage found")
	damaged := 0
	for role, remedy := range remedies {
		log := filepath.Join(top, role.String(), datadir.Log)
		ok(t, os.RemoveAll(log))
		damaged++
		code, out, _ := inspected(t, "verify", top)
		if code != cli.ExitFailed || !strings.Contains(out, remedy) || strings.Count(out, "remedy:") != damaged {
			t.Errorf("verify: exit code %d, %s", code, out)
		}
		code, out, errOut := inspected(t, top)
		if code != cli.ExitCorrupt || strings.Count(out+errOut, log) != 1 || !strings.Contains(out, "3,000 values as far as") {
			t.Errorf("the overview: exit code %d, %s%s", code, out, errOut)
		}
	}
}

func TestAnInterruptedRepairFailsVerifyButHidesNoOtherStore(t *testing.T) {
	top := t.TempDir()
	makeStoreOf(t, filepath.Join(top, "whole"), protocol.RoleServer, list.Options{})
	ok(t, os.MkdirAll(filepath.Join(top, "half", datadir.Staged), 0o755))
	writeFile(t, filepath.Join(top, "half", datadir.Staged, datadir.Identity), "")
	writeFile(t, filepath.Join(top, "half", datadir.Plan), "")
	prints(t, []string{"inspect", top}, "3,000 values")
	if code, _, errOut := inspected(t, "verify", top); code == cli.ExitOK || !strings.Contains(errOut, "half") {
		t.Errorf("verify: exit code %d, %s", code, errOut)
	}
}

func TestAStoreThatWasSetAsideDoesNotPassForTheLostOne(t *testing.T) {
	dir := t.TempDir()
	makeStoreOf(t, filepath.Join(dir, "before-20260101-000000"), protocol.RoleServer, list.Options{})
	failsWith(t, cli.ExitRefused, []string{"inspect", "verify", dir})
}

func TestTheOverviewShowsNoListOfStoresThatDisagree(t *testing.T) {
	for other, want := range map[string]string{
		compat.Unpack(t, "votes"):                         "first differ at index 0",
		filepath.Join(compat.Unpack(t, "roles"), "clean"): "belongs to cluster",
	} {
		code, out, _ := inspected(t, makeStore(t), other)
		if code != cli.ExitFailed || !strings.Contains(out, want) || strings.Contains(out, "\nlist") {
			t.Errorf("exit code %d, %s", code, out)
		}
	}
}
