package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/cmd/paxos/internal/store"
	"paxos/engine"
	"paxos/internal/folder/datadir"
	"paxos/storage"
)

// counter is the state machine of a program. It counts commands.
type counter struct{ count uint64 }

func (c *counter) Apply([]byte) any { c.count++; return c.count }
func (c *counter) Snapshot(w io.Writer) error {
	_, err := fmt.Fprintln(w, c.count)
	return err
}
func (c *counter) Restore(r io.Reader) error {
	_, err := fmt.Fscan(r, &c.count)
	return err
}

// startCounter starts a node of the program.
func startCounter(t *testing.T, o engine.Options) (*engine.Engine, *counter) {
	t.Helper()
	c := &counter{}
	o.Machine, o.SnapshotBytes, o.CheckpointBytes = c, 8<<10, 8<<10
	e, err := engine.Start(t.Context(), o)
	ok(t, err)
	t.Cleanup(func() { _ = e.Stop() })
	return e, c
}

// counted proposes commands, and returns the last count.
func counted(t *testing.T, e *engine.Engine, times int) (last uint64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for range times {
		result, err := e.Propose(ctx, make([]byte, 4<<10))
		ok(t, err)
		last = result.(uint64)
	}
	return last
}

// stoppedProgram returns the directory of one of three nodes, which are
// stopped. The node has voted for everything, because the third one never ran.
func stoppedProgram(t *testing.T, times int) (dir string) {
	t.Helper()
	addresses := freeAddresses(t, 3)
	dir = t.TempDir()
	var nodes []*engine.Engine
	for i, self := range addresses[:2] {
		e, _ := startCounter(t, engine.Options{Dir: filepath.Join(dir, fmt.Sprint(i+1)), Self: self, Peers: addresses, Init: true})
		nodes = append(nodes, e)
	}
	for range 2 { // nodes that defer their turns to each other may stop before they have an image
		counted(t, nodes[0], times/3)
		ok(t, nodes[0].TakeImage(t.Context()))
	}
	counted(t, nodes[0], times-times/3*2)
	for _, e := range nodes {
		ok(t, e.Stop())
	}
	return filepath.Join(dir, "1")
}

func TestAProgramWithAStateMachineIsRepaired(t *testing.T) {
	const times = 30
	dir, node := stoppedProgram(t, times), freeAddress(t)
	lost := filepath.Join(t.TempDir(), "lost")
	for instead, args := range map[string][]string{
		"query a node of the program": {"export", dir},
		"Options.Join":                {"repair", "rebuild", lost, "--from", dir, "--cluster", node, "--dry-run"},
	} {
		code, stdout, stderr := call(t, "", args...)
		if code != cli.ExitRefused || stdout != "" || !strings.Contains(stderr, "image of a program's state") || !strings.Contains(stderr, instead) {
			t.Errorf("%v: exit code %d, %s%s", args, code, stdout, stderr)
		}
	}
	prints(t, []string{"repair", "cut-tail", dir}, "Nothing to do")
	file, copied, other := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "copied"), freeAddress(t)
	for _, args := range [][]string{{"backup", dir, file}, {"backup", "--verify", file}} {
		prints(t, args, "30 values", "image of a program's state up to entry")
	}
	failsWith(t, cli.ExitRefused, []string{"restore", file, copied, "--node", other, "--cluster", node}, "Options.Join")
	prints(t, []string{"restore", file, copied, "--node", other, "--new-cluster", "--yes"}, "start the program")
	restored, _ := startCounter(t, engine.Options{Dir: copied, Self: other})
	if last := counted(t, restored, 1); last != times+1 {
		t.Errorf("after the restore, the next command is %d, want %d", last, times+1)
	}
	prints(t, []string{"repair", "new-cluster", dir, "--node", node, "--cluster-name", "second", "--yes", "--i-accept-data-loss"},
		"image of the program's state", "start the program")
	e, _ := startCounter(t, engine.Options{Dir: dir, Self: node, Cluster: "second"})
	if last := counted(t, e, 1); last != times+1 {
		t.Errorf("the next command is %d, want %d", last, times+1)
	}
	ok(t, e.Stop())
}

// addDamagedImages adds images that cannot be read to a stopped node's store.
func addDamagedImages(t *testing.T, dir string, of ...uint64) {
	t.Helper()
	id, err := storage.ReadIdentity(dir)
	ok(t, err)
	s, _, err := storage.Open(storage.Options{Dir: dir, Want: id})
	ok(t, err)
	for _, index := range of {
		w, err := s.DB.BeginImage()
		ok(t, err)
		ok(t, w.Put(storage.Piece{Data: []byte("no piece"), Bytes: 10}))
		ok(t, w.Finish(index))
	}
	ok(t, s.Close(nil))
}

// rotNewestImage changes a byte in every copy of the newest image on disk.
func rotNewestImage(t *testing.T, dir string) {
	t.Helper()
	s, err := storage.OpenSaved(storage.Options{Dir: dir})
	ok(t, err)
	piece, err := s.Piece(s.Images().Newest, 0)
	ok(t, err)
	piece = bytes.Clone(piece)
	rotten := bytes.Clone(piece)
	ok(t, s.Close())
	rotten[len(rotten)-1] ^= 1
	path := filepath.Join(dir, datadir.Database)
	file, err := os.ReadFile(path)
	ok(t, err)
	ok(t, os.WriteFile(path, bytes.ReplaceAll(file, piece, rotten), 0o644))
}

func TestABackupOfAFolderWithADamagedImageReportsWhatIsInItAndWhatIsLost(t *testing.T) {
	const times = 30
	dir := stoppedProgram(t, times)
	file := filepath.Join(t.TempDir(), "backup")
	rotNewestImage(t, dir)
	var made store.BackupReport
	code, stdout, stderr := call(t, "", "backup", dir, file, "--json")
	ok(t, json.Unmarshal([]byte(stdout), &made))
	if code != cli.ExitOK || made.Length != times || made.Image == 0 || made.Image >= times || len(made.Lost) != 0 ||
		len(made.Found) != 1 || !strings.Contains(made.Found[0], "checkpoint.db at offset") {
		t.Errorf("exit code %d, %s%s", code, stdout, stderr)
	}
	addDamagedImages(t, dir, times+5) // the previous image is damaged too, but no chunk is dropped yet
	report := ends(t, cli.ExitCorrupt, "the backup is incomplete", "backup", dir, file+"-2")
	for _, text := range []string{file + "-2.incomplete: incomplete; ", "damaged: ", "lost: the decided values of entries 30 to 34"} {
		contains(t, report, text)
	}
	copied := filepath.Join(t.TempDir(), "copied")
	self := freeAddress(t)
	given(t, "", "restore", file, copied, "--node", self, "--new-cluster", "--yes")
	e, _ := startCounter(t, engine.Options{Dir: copied, Self: self})
	if last := counted(t, e, 1); last != times+1 {
		t.Errorf("after the restore, the next command is %d, want %d", last, times+1)
	}
	whole, err := os.ReadFile(file)
	ok(t, err)
	whole[len(whole)/2] ^= 1
	ok(t, os.WriteFile(file, whole, 0o644))
	failsWith(t, cli.ExitCorrupt, []string{"restore", file, copied + "-2", "--node", self, "--new-cluster", "--yes"}, file, "at offset", "use another copy or another backup")
}

// AddMember has assigned the ID. The new member's store is
// created from that of a stopped peer, or from a backup of it.
func TestANewcomersStoreIsMadeOfAPeersThatIsStopped(t *testing.T) {
	dir, self := t.TempDir(), freeAddress(t)
	first := engine.Options{Dir: dir, Self: self, Init: true}
	e, _ := startCounter(t, first)
	const times = 30
	counted(t, e, times)
	for i, from := range []string{dir, filepath.Join(t.TempDir(), "backup")} {
		if from != dir {
			given(t, "", "backup", dir, from) // older than the addition
			e, _ = startCounter(t, first)
		}
		newcomer := engine.Options{Dir: filepath.Join(t.TempDir(), "newcomer"), Self: freeAddress(t), Peers: []string{self}}
		ok(t, e.AddMember(t.Context(), newcomer.Self))
		number := fmt.Sprint(i + 2)
		ok(t, e.Stop())
		for _, wrong := range []string{"1", "0"} {
			if code, _, stderr := call(t, "", "repair", "rebuild", newcomer.Dir, "--from", from, "--id", wrong, "--yes"); code == cli.ExitOK {
				t.Errorf("with number %s: %s", wrong, stderr)
			}
		}
		prints(t, []string{"repair", "rebuild", newcomer.Dir, "--from", from, "--id", number, "--yes"}, "Options.Dir")
		prints(t, []string{"inspect", "store", newcomer.Dir}, "image ")
		e, _ = startCounter(t, first)
		n, c := startCounter(t, newcomer)
		waitOutput(t, "the new member to vote", func() bool {
			return slices.ContainsFunc(n.Members(), func(m engine.Member) bool { return m.ID == n.ID() && m.Voter })
		})
		ok(t, n.Query(t.Context(), func() {
			if c.count != times {
				t.Errorf("the new member has %d commands, want %d", c.count, times)
			}
		}))
		ok(t, e.RemoveMember(t.Context(), n.ID()))
		_ = n.Stop() // it may have stopped because of its removal
		ok(t, e.Stop())
	}
}

// Only the program can join the parts of a large command. A backup has them all.
func TestALargeCommandIsBackedUpAndNotExportedInParts(t *testing.T) {
	dir, self := t.TempDir(), freeAddress(t)
	start := func(o engine.Options) (*engine.Engine, *counter) {
		c := &counter{}
		o.Machine, o.CommandBytes = c, engine.MaxLargeCommand
		e, err := engine.Start(t.Context(), o)
		ok(t, err)
		t.Cleanup(func() { _ = e.Stop() })
		return e, c
	}
	e, _ := start(engine.Options{Dir: dir, Self: self, Init: true})
	for _, command := range []string{"first", strings.Repeat("x", 50_000), "last"} {
		_, err := e.Propose(t.Context(), []byte(command))
		ok(t, err)
	}
	ok(t, e.Stop())

	for _, args := range [][]string{{"export", dir}, {"export", dir, "--skip-damaged"}} {
		code, stdout, stderr := call(t, "", args...)
		if code != cli.ExitRefused || stdout != "" || !strings.Contains(stderr, "entry 1 is a part of a large command") || !strings.Contains(stderr, "paxos backup") {
			t.Errorf("%v: exit code %d, %q, %s", args, code, stdout, stderr)
		}
	}
	prints(t, []string{"export", dir, "--limit", "1"}, "first\n")
	prints(t, []string{"inspect", "list", dir}, "0  first\n", "1  (part of a large command, 16384 bytes)\n", "  last\n")
	prints(t, []string{"inspect", "list", dir, "--output", "json"}, `"part":true`)

	file, restored := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "restored")
	given(t, "", "backup", dir, file)
	given(t, "", "restore", file, restored, "--node", self, "--new-cluster", "--yes")
	e, c := start(engine.Options{Dir: restored, Self: self})
	ok(t, e.Query(t.Context(), func() {
		if c.count != 3 {
			t.Errorf("the restored program has applied %d commands, want 3", c.count)
		}
	}))
}
