package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// roleStore creates the store of a multicast role, with records after its checkpoint.
func roleStore(t *testing.T, dir string, role protocol.Role, id protocol.NodeID) storage.Identity {
	t.Helper()
	s, _, err := storage.Open(storage.Options{Dir: dir, Want: storage.Identity{Cluster: 5, Role: role, ID: id}, Init: true, SegmentBytes: 64 << 10})
	ok(t, err)
	state := list.New(list.Options{SessionsOnly: role == protocol.RoleProposer})
	state.Apply(1, protocol.Value(nil).AppendOpen(protocol.Nonce{1}), &protocol.Effects{})
	run := protocol.Run{Session: 1, First: 1, Count: 2, Block: protocol.AppendPayload(protocol.AppendPayload(nil, []byte("any text")), []byte(`"`))}
	state.Apply(2, protocol.Value(nil).AppendRun(run), &protocol.Effects{})
	ok(t, s.DB.Checkpoint(storage.Checkpoint{Covers: s.Covered(), Applied: 2, Head: state.AppendHead(nil)}))
	for i := range 20 {
		var b storage.Batch
		if role == protocol.RoleAcceptor {
			b.Add(&protocol.Voted{Vote: protocol.Vote{Ballot: protocol.Ballot{Round: 1, Proposer: 1, Incarnation: 1}, Instance: protocol.Instance(i + 3)}})
		} else {
			b.Add(&protocol.Round{Round: uint64(i + 1)})
		}
		if i == 19 { // the last batch has two records, so that one of them can show that it is torn
			b.Add(&protocol.Round{Round: 21})
		}
		ok(t, s.Commit(&b))
	}
	identity := s.Identity()
	ok(t, s.Close(nil))
	return identity
}

func TestADamagedLogOfARole(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "acceptor-2")
	old := roleStore(t, dir, protocol.RoleAcceptor, 2)
	prints(t, []string{"repair", "cut-tail", dir}, "Nothing to do")
	damageLog(t, dir)
	for _, c := range []struct {
		args, want string
	}{
		{"", "--id N is required"}, {"--id 2 --yes", "no other store may vote"}, {"--id 4", "--yes"},
	} {
		args := append([]string{"repair", "cut-tail", dir}, strings.Fields(c.args)...)
		if code, _, stderr := call(t, "", args...); code == cli.ExitOK || !strings.Contains(stderr, c.want) {
			t.Errorf("%q: exit code %d, %s", c.args, code, stderr)
		}
	}
	given(t, "", "repair", "cut-tail", dir, "--id", "4", "--yes")
	if id := mustNotVote(t, dir, old); id.ID != 4 {
		t.Errorf("created %s", id)
	}
	if code, stdout, _ := call(t, "", "export", dir); code != cli.ExitOK || stdout != "any text\n\"\n" {
		t.Errorf("exit code %d, its list is %q", code, stdout)
	}

	for _, role := range []protocol.Role{protocol.RoleLearner, protocol.RoleProposer} { // keep their ID
		dir := filepath.Join(t.TempDir(), role.String())
		old := roleStore(t, dir, role, 2)
		damageLog(t, dir)
		given(t, "", "repair", "cut-tail", dir, "--yes")
		id, err := storage.ReadIdentity(dir)
		ok(t, err)
		if old.Store = id.Store; id != old {
			t.Errorf("created %s from %s", id, old)
		}
	}
}

func TestATornTailNeedsNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "acceptor-2")
	roleStore(t, dir, protocol.RoleAcceptor, 2)
	damageLastBatch(t, dir)
	prints(t, []string{"repair", "cut-tail", dir, "--id", "4", "--dry-run"}, "log damaged", "were acknowledged")

	// The same batch is only torn if the log has no record that it was acknowledged.
	ok(t, os.Remove(filepath.Join(dir, datadir.Log, wal.EndName)))
	before := readFile(t, filepath.Join(dir, "identity"))
	prints(t, []string{"repair", "cut-tail", dir, "--id", "4", "--yes"}, "torn", "Nothing to do")
	if readFile(t, filepath.Join(dir, "identity")) != before {
		t.Error("the store was changed")
	}
}

func TestADryRunMakesNothing(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "acceptor-2")
	roleStore(t, dir, protocol.RoleAcceptor, 2)
	for _, args := range [][]string{
		{"repair", "rebuild", dir + "-new", "--id", "4", "--from", dir, "--dry-run"},
		{"repair", "cut-tail", dir + "-new", "--dry-run"},
		{"repair", "new-cluster", dir + "-new", "--node", "127.0.0.1:1", "--dry-run"},
		{"repair", "new-cluster", dir, "--node", "127.0.0.1:1", "--dry-run"},
	} {
		if code, stdout, _ := call(t, "", args...); code == cli.ExitOK && args[1] != "rebuild" { // rebuild prints what it would do
			t.Errorf("%v: %s", args, stdout)
		}
		if _, err := os.Stat(dir + "-new"); err == nil {
			t.Fatalf("%v created a directory", args)
		}
	}
}

// An interrupted repair must be finished by the next
// repair command of any kind, once it is confirmed.
func TestAnInterruptedRepairIsFinishedFirst(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "acceptor-2")
	old := roleStore(t, dir, protocol.RoleAcceptor, 2)
	_, err := storage.Create(storage.Options{Dir: filepath.Join(dir, "repair", "store"), Want: storage.Identity{Cluster: 5, Role: protocol.RoleAcceptor, ID: 4}},
		storage.Contents{Applied: 2, Head: list.New(list.Options{}).AppendHead(nil)})
	ok(t, err)
	writeFile(t, filepath.Join(dir, "repair", "plan"), `{"before":"before-test"}`)
	code, stdout, stderr := call(t, "", "repair", "rebuild", dir, "--cluster", "none")
	if code != cli.ExitUsage || !strings.Contains(stdout, "Finish the interrupted repair") || !strings.Contains(stderr, "--yes") {
		t.Errorf("exit code %d, %s%s", code, stdout, stderr)
	}
	if id, err := storage.ReadIdentity(dir); err != nil || id != old {
		t.Errorf("the repair was not confirmed, but the store is of %s: %v", id, err)
	}
	failsWith(t, cli.ExitFailed, []string{"repair", "cut-tail", dir, "--yes"}, "run the command again")
	if id := mustNotVote(t, dir, old); id.ID != 4 {
		t.Errorf("created %s", id)
	}
	if id, err := storage.ReadIdentity(filepath.Join(dir, "before-test")); err != nil || id != old {
		t.Errorf("kept is %s: %v", id, err)
	}
}

// The empty directory of a role whose store is lost does not identify the role.
// The cluster and the role are those of the store that it is rebuilt from.
func TestALostStoreOfARoleIsRebuiltFromAnother(t *testing.T) {
	from := filepath.Join(t.TempDir(), "acceptor-2")
	old := roleStore(t, from, protocol.RoleAcceptor, 2)
	dir := t.TempDir()
	failsWith(t, cli.ExitRefused, []string{"repair", "rebuild", dir, "--id", "2", "--from", from, "--yes"}, "itself")
	given(t, "", "repair", "rebuild", dir, "--id", "4", "--from", from, "--yes")
	id := mustNotVote(t, dir, old)
	if id.ID != 4 || id.Role != old.Role || id.Cluster != old.Cluster {
		t.Errorf("created %s", id)
	}
	failsWith(t, cli.ExitUsage, []string{"repair", "rebuild", t.TempDir(), "--id", "4", "--yes"}, "--from")
}

// The lines of a multicast acceptor are not values of a list server, which would respond
// with invalid JSON. Their backup can only be restored to a store of the same role.
func TestABackupOfARoleMakesNoServersStore(t *testing.T) {
	from := filepath.Join(t.TempDir(), "acceptor-2")
	old := roleStore(t, from, protocol.RoleAcceptor, 2)
	file, dir := filepath.Join(t.TempDir(), "list.backup"), t.TempDir()
	given(t, "", "backup", from, file)
	failsWith(t, cli.ExitRefused, []string{"restore", file, dir, "--node", "127.0.0.1:1", "--new-cluster", "--yes"}, "multicast cluster", "paxos client")
	if _, err := storage.ReadIdentity(dir); !errors.Is(err, storage.ErrNotFormatted) {
		t.Errorf("a store was created: %v", err)
	}
	given(t, "", "repair", "rebuild", dir, "--id", "4", "--from", file, "--yes")
	if id := mustNotVote(t, dir, old); id.ID != 4 || id.Role != old.Role || id.Cluster != old.Cluster {
		t.Errorf("created %s", id)
	}
	proposer := filepath.Join(t.TempDir(), "proposer-1")
	roleStore(t, proposer, protocol.RoleProposer, 1)
	failsWith(t, cli.ExitRefused, []string{"backup", proposer, file + "2"}, "sessions only")
}

// A restore to "." by mistake must not create a store among other files.
func TestABackupIsRestoredIntoAnEmptyFolderOnly(t *testing.T) {
	from, dir := filepath.Join(t.TempDir(), "server-2"), t.TempDir()
	roleStore(t, from, protocol.RoleServer, 2)
	file := filepath.Join(dir, "list.backup")
	given(t, "", "backup", from, file)
	restore := func(dir string) (int, string) {
		code, _, stderr := call(t, "", "restore", file, dir, "--node", "127.0.0.1:1", "--new-cluster", "--yes")
		return code, stderr
	}
	if code, stderr := restore(dir); code != cli.ExitRefused || !strings.Contains(stderr, "not empty (list.backup)") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
	disk := filepath.Join(dir, "disk")
	ok(t, os.MkdirAll(filepath.Join(disk, "lost+found"), 0o755))
	if code, stderr := restore(disk); code != cli.ExitOK {
		t.Errorf("a disk's root: exit code %d, %s", code, stderr)
	}
	if _, err := os.Stat(filepath.Join(disk, "lost+found")); err != nil {
		t.Error(err)
	}
}

// A store without its log still has its checkpoint. The output must not claim otherwise.
func TestAStoreWithoutItsLogIsExportedAndCut(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "acceptor-2")
	old := roleStore(t, dir, protocol.RoleAcceptor, 2)
	ok(t, os.RemoveAll(filepath.Join(dir, datadir.Log)))
	for _, args := range [][]string{{"export", dir}, {"export", dir, "--skip-damaged"}} {
		if code, stdout, stderr := call(t, "", args...); code != cli.ExitCorrupt || stdout != "any text\n\"\n" || !strings.Contains(stderr, "the log is missing") {
			t.Errorf("%v: exit code %d, %q, %s", args, code, stdout, stderr)
		}
	}
	prints(t, []string{"repair", "cut-tail", dir, "--id", "4", "--yes"}, "the log is missing")
	mustNotVote(t, dir, old)
}

// A store's identity is also in its database and its log. A store
// that has lost only the identity file has still voted (rule 10).
func TestAStoreWithoutItsIdentityIsNoEmptyFolder(t *testing.T) {
	at := t.TempDir()
	from, dir := filepath.Join(at, "acceptor-1"), filepath.Join(at, "acceptor-2")
	roleStore(t, from, protocol.RoleAcceptor, 1)
	for what, spoil := range map[string]func(dir string) error{
		"checkpoint.db": func(string) error { return nil },
		"log":           func(dir string) error { return os.Remove(filepath.Join(dir, datadir.Database)) },
	} {
		ok(t, os.RemoveAll(dir))
		old := roleStore(t, dir, protocol.RoleAcceptor, 2)
		ok(t, errors.Join(os.Remove(filepath.Join(dir, datadir.Identity)), spoil(dir)))
		rebuild := func(id string) (int, string) {
			code, stdout, stderr := call(t, "", "repair", "rebuild", dir, "--id", id, "--from", from, "--yes")
			return code, stdout + stderr
		}
		if code, out := rebuild("2"); code == cli.ExitOK || !strings.Contains(out, "has voted with the store") {
			t.Errorf("%s: under its own number: exit code %d, %s", what, code, out)
		}
		code, out := rebuild("4")
		if code != cli.ExitOK || !strings.Contains(out, "according to its "+what+" it is the store of "+old.String()) || strings.Contains(out, "contains no store") {
			t.Errorf("%s: exit code %d, %s", what, code, out)
		}
	}
	ok(t, os.RemoveAll(dir))
	roleStore(t, dir, protocol.RoleAcceptor, 2)
	for _, name := range []string{datadir.Identity, datadir.Database} {
		ok(t, os.WriteFile(filepath.Join(dir, name), []byte("no more"), 0o644))
	}
	ok(t, os.RemoveAll(filepath.Join(dir, datadir.Log)))
	prints(t, []string{"repair", "rebuild", dir, "--id", "4", "--from", from, "--yes"}, "unreadable")
}
