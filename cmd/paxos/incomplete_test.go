package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// loggedStore describes the store of server 1 whose values are only in its log.
type loggedStore struct {
	voters  int  // of the cluster
	values  int  // the numbers from 1 on, each in an instance and a batch of its own
	learned bool // a last record marks all votes as decided
}

// make creates the store. records[1] of its log is a promise, and records[n+2] the vote for the value n.
func (l loggedStore) make(t *testing.T) (dir string, records []wal.Found) {
	t.Helper()
	var voters []protocol.Member
	for id := 1; id <= l.voters; id++ {
		voters = append(voters, protocol.Member{ID: protocol.NodeID(id), Address: "127.0.0.1:" + strconv.Itoa(id)})
	}
	dir = filepath.Join(t.TempDir(), "my store")
	store, _, err := storage.Open(storage.Options{
		Dir: dir, Init: true, SegmentBytes: 64 << 10, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 1},
		Head: list.New(list.Options{Members: list.FirstMembers(voters)}).AppendHead(nil),
	})
	ok(t, err)
	commit := func(r protocol.Record) {
		var b storage.Batch
		b.Add(r)
		ok(t, store.Commit(&b))
	}
	ballot := protocol.Ballot{Round: 1, Proposer: 1, Incarnation: 1}
	commit(&protocol.Promised{Ballot: ballot})
	commit(&protocol.Voted{Vote: protocol.Vote{Ballot: ballot, Instance: 1, Value: protocol.Value(nil).AppendOpen(protocol.Nonce{1})}})
	for n := 1; n <= l.values; n++ {
		run := protocol.Run{Session: 1, First: protocol.Seq(n), Count: 1, Block: protocol.AppendPayload(nil, []byte(strconv.Itoa(n)))}
		commit(&protocol.Voted{Vote: protocol.Vote{Ballot: ballot, Instance: protocol.Instance(n + 1), Value: protocol.Value(nil).AppendRun(run)}})
	}
	if l.learned {
		commit(&protocol.LearnedVotes{Mark: protocol.CommitMark{Ballot: ballot, Span: protocol.Span{First: 1, Last: protocol.Instance(l.values + 1)}}})
	}
	ok(t, store.Close(nil))
	return dir, recordsIn(t, dir)
}

// tear makes the log end within a batch, as after a power failure.
func tear(t *testing.T, dir string) {
	t.Helper()
	damageLastBatch(t, dir)
	ok(t, os.Remove(filepath.Join(dir, datadir.Log, "end")))
}

func absent(t *testing.T, path string) {
	t.Helper()
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s exists: %v", path, err)
	}
}

// copiesAre checks each way to copy the list of a folder: its exit code, its message, its file's name and its values.
func copiesAre(t *testing.T, dir string, code int, message, values string) {
	t.Helper()
	files, suffix, verdict := t.TempDir(), "", ": valid; "
	if code != cli.ExitOK {
		suffix, verdict = ".incomplete", ": incomplete; "
	}
	exported, skipped, backup := filepath.Join(files, "export"), filepath.Join(files, "skipped"), filepath.Join(files, "backup")
	ends(t, code, message, "export", dir, "--out", exported)
	ends(t, code, message, "export", dir, "--out", skipped, "--skip-damaged")
	got, stdout, stderr := call(t, "", "backup", dir, backup)
	if got != code || !strings.HasPrefix(stdout, backup+suffix+verdict) || !strings.Contains(stdout+stderr, message) {
		t.Errorf("backup: exit code %d, %s%s", got, stdout, stderr)
	}
	restored := filepath.Join(t.TempDir(), "restored")
	given(t, "", "restore", backup+suffix, restored, "--node", freeAddress(t), "--new-cluster", "--yes")
	for how, got := range map[string]string{
		"export":         ends(t, code, message, "export", dir),
		"--out":          readFile(t, exported+suffix),
		"--skip-damaged": readFile(t, skipped),
		"backup":         given(t, "", "export", restored),
	} {
		if got != values {
			t.Errorf("%s has %q, want %q", how, got, values)
		}
	}
	given(t, ends(t, code, verdict, "backup", dir, "-"), "backup", "--verify", "-")
	if got, _ := filepath.Glob(filepath.Join(files, "*")); !slices.Equal(got, []string{backup + suffix, exported + suffix, skipped}) {
		t.Errorf("the files are %q", got)
	}
}

func TestDamageInTheLogMakesACopyIncomplete(t *testing.T) {
	t.Parallel()
	for _, store := range []loggedStore{{voters: 1, values: 20}, {voters: 3, values: 20, learned: true}} {
		dir, records := store.make(t)
		file := flip(t, dir, records[13].At)
		copiesAre(t, dir, cli.ExitCorrupt, file+" at offset", numbers(1, 10))
		if got := given(t, "", "export", dir, "--limit", "10"); got != numbers(1, 10) {
			t.Errorf("the values before the damage are %q", got)
		}
		ends(t, cli.ExitCorrupt, file, "export", dir, "--limit", "11")
		ends(t, cli.ExitCorrupt, file, "export", dir, "--from", "15")
	}
}

func TestDamageThatSparesTheVotesHidesNoValue(t *testing.T) {
	t.Parallel()
	for _, store := range []loggedStore{{voters: 1, values: 20}, {voters: 3, values: 20, learned: true}} {
		dir, records := store.make(t)
		file := flip(t, dir, records[1].At)
		copiesAre(t, dir, cli.ExitCorrupt, file+" at offset", numbers(1, 20))
	}
}

func TestALostLogMakesACopyIncomplete(t *testing.T) {
	t.Parallel()
	dir, _ := loggedStore{voters: 1, values: 20}.make(t)
	ok(t, os.RemoveAll(filepath.Join(dir, datadir.Log)))
	copiesAre(t, dir, cli.ExitCorrupt, "the log is missing", "")
}

func TestAFolderWithoutAReadableCheckpointNamesOtherSources(t *testing.T) {
	t.Parallel()
	dir, _ := loggedStore{voters: 1, values: 20}.make(t)
	ok(t, os.Remove(filepath.Join(dir, datadir.Database)))
	file := filepath.Join(t.TempDir(), "copy")
	for _, args := range [][]string{{"export", dir, "--out", file}, {"backup", dir, file}} {
		failsWith(t, cli.ExitCorrupt, args, "another node's folder")
		absent(t, file)
	}
}

func TestATornBatchIsNoDamage(t *testing.T) {
	t.Parallel()
	dir, _ := loggedStore{voters: 1, values: 20}.make(t)
	tear(t, dir)
	copiesAre(t, dir, cli.ExitOK, "19 values", numbers(1, 19))
}

func TestACopyOfARefusedStoreIsIncomplete(t *testing.T) {
	t.Parallel()
	for _, mark := range []string{datadir.DivergedFile, datadir.OutdatedFile, datadir.DisplacedFile} {
		dir, _ := loggedStore{voters: 3, values: 20, learned: true}.make(t)
		ok(t, os.WriteFile(filepath.Join(dir, mark), nil, 0o600))
		copiesAre(t, dir, cli.ExitCorrupt, filepath.Join(dir, mark), numbers(1, 20))
		ends(t, cli.ExitCorrupt, "may differ from the cluster's", "export", dir, "--limit", "1")
	}
}

func TestACopyOfAStoreThatHasSkippedDamageIsIncomplete(t *testing.T) {
	t.Parallel()
	dir, records := loggedStore{voters: 3, values: 20, learned: true}.make(t)
	flip(t, dir, records[13].At)
	store, _, err := storage.Open(storage.Options{
		Dir: dir, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 1}, Salvage: func([]byte) bool { return true },
	})
	ok(t, err)
	ok(t, store.Close(nil))
	ends(t, cli.ExitCorrupt, "votes may be missing", "export", dir)
}

func TestDecisionsOfALaterReleaseMakeACopyIncomplete(t *testing.T) {
	t.Parallel()
	dir, _ := loggedStore{voters: 3, values: 20, learned: true}.make(t)
	store, _, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 1}})
	ok(t, err)
	var b storage.Batch
	b.Add(&protocol.Learned{Decision: protocol.Decision{Instance: 22, Value: protocol.Value{200}}})
	ok(t, errors.Join(store.Commit(&b), store.Close(nil)))
	ends(t, cli.ExitCorrupt, "use the version that wrote it", "export", dir)
	ends(t, cli.ExitCorrupt, "use the version that wrote it", "inspect", "list", dir)
}

func TestOnlyTheVotesOfTheOnlyVoterAreCopied(t *testing.T) {
	t.Parallel()
	alone, _ := loggedStore{voters: 1, values: 20}.make(t)
	copiesAre(t, alone, cli.ExitOK, "20 values", numbers(1, 20))
	other, _ := loggedStore{voters: 2, values: 20}.make(t)
	copiesAre(t, other, cli.ExitOK, "note: votes for 21 instances from 1 on are not included", "")
}

func TestAnIncompleteCopyReplacesNoEarlierOne(t *testing.T) {
	t.Parallel()
	dir, records := loggedStore{voters: 1, values: 20}.make(t)
	flip(t, dir, records[13].At)
	for _, args := range [][]string{{"export", dir, "--out"}, {"backup", dir}} {
		file := filepath.Join(t.TempDir(), "copy")
		ok(t, os.WriteFile(file+".incomplete", []byte("earlier"), 0o600))
		failsWith(t, cli.ExitCorrupt, append(args, file), file+".incomplete is there already", file+".partial-")
		absent(t, file)
		if got := readFile(t, file+".incomplete"); got != "earlier" {
			t.Errorf("%s has replaced the earlier copy by %q", args[0], got)
		}
	}
}

func TestAnExportKeepsTheValuesBeforeADamagedChunk(t *testing.T) {
	t.Parallel()
	dir := makeStore(t)
	stopped, err := storage.OpenSaved(storage.Options{Dir: dir})
	ok(t, err)
	chunk, err := stopped.Chunk(1)
	ok(t, errors.Join(err, stopped.Close()))
	database := filepath.Join(dir, datadir.Database)
	content := []byte(readFile(t, database))
	content[strings.LastIndex(string(content), string(chunk))+len(chunk)-1] ^= 1
	ok(t, os.WriteFile(database, content, 0o600))

	file := filepath.Join(t.TempDir(), "export")
	ends(t, cli.ExitCorrupt, "use --skip-damaged", "export", dir, "--out", file)
	absent(t, file)
	if got := readFile(t, file+".incomplete"); got != strings.Repeat("value\n", 1024) {
		t.Errorf("the incomplete export has %d lines", strings.Count(got, "\n"))
	}
	ends(t, cli.ExitCorrupt, "values 1,024 to 2,047 missing", "export", dir, "--out", file, "--skip-damaged")
	if got := readFile(t, file); got != strings.Repeat("value\n", 3000-1024) {
		t.Errorf("with --skip-damaged, the export has %d lines", strings.Count(got, "\n"))
	}
}
