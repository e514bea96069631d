//go:build integration && unix

package main

import (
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
	"paxos/engine"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/needs"
	"paxos/list"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/wal"
)

// withoutUmask makes new files show the modes that the code asks for. The umask
// belongs to the whole process, so the test must not be parallel.
func withoutUmask(t *testing.T) {
	before := syscall.Umask(0)
	t.Cleanup(func() { syscall.Umask(before) })
}

// closedToOthers checks what matches the patterns, and everything in it: others have no access, and the group cannot write.
func closedToOthers(t *testing.T, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		// The temporary folder may have characters that are special in a pattern.
		names, err := fs.Glob(os.DirFS(filepath.Dir(pattern)), filepath.Base(pattern))
		if len(names) == 0 {
			t.Errorf("nothing matches %s: %v", pattern, err)
		}
		for _, name := range names {
			ok(t, filepath.Walk(filepath.Join(filepath.Dir(pattern), name), func(path string, info fs.FileInfo, err error) error {
				if os.IsNotExist(err) {
					return nil // a running process has renamed it
				}
				if err == nil && info.Mode().Perm()&0o027 != 0 {
					t.Errorf("%s has the mode %v", path, info.Mode())
				}
				return err
			}))
		}
	}
}

func hasMode(t *testing.T, path string, want fs.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	ok(t, err)
	if got := info.Mode().Perm(); got != want {
		t.Errorf("%s has the mode %v, want %v", path, got, want)
	}
}

func TestWhatServersAndRepairsCreateIsClosedToOthers(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		withoutUmask(t)
		s := serve(t, servers.Options{Args: []string{"--auto-rebuild"}})
		files := t.TempDir()
		input, backup := filepath.Join(files, "input"), filepath.Join(files, "backup")
		writeFile(t, input, numbers(1, 3000))
		s.paxos("import", s.File(), input)
		s.paxos("trim", s.File(), "--before", "2000", "--yes")
		s.paxos("backup", s.File(), backup)
		s.paxos("export", s.File(), "--out", filepath.Join(files, "export"))
		closedToOthers(t, input+".import*", backup, filepath.Join(files, "export"))

		ok(t, s.Process(3).Stop())
		ok(t, os.Remove(filepath.Join(s.DataDir(3), datadir.Database)))
		ok(t, s.Start(3))
		s.untilIntegrity(3, "to rebuild its store", func(i listclient.Integrity) bool { return i.Repairs == 1 })
		s.settled(s.File(), 1, 2, 4)
		ok(t, s.Process(2).Stop())
		s.paxos("repair", "rebuild", s.DataDir(2), "--cluster", s.File(), "--yes")
		closedToOthers(t, s.DataDir(1), s.DataDir(2), s.DataDir(3))

		ok(t, s.Process(3).Stop())
		ok(t, s.Process(1).Stop())
		s.paxos("repair", "new-cluster", s.DataDir(1), "--node", freeAddress(t), "--yes", "--i-accept-data-loss")
		given(t, "", "member", "move", s.DataDir(1), freeAddress(t))
		restored := filepath.Join(files, "new", "store")
		s.paxos("restore", backup, restored+"/", "--new-cluster", "--node", freeAddress(t), "--yes")
		closedToOthers(t, s.DataDir(1), s.DataDir(3), restored)
		hasMode(t, filepath.Dir(restored), 0o755)
	})
}

// A data folder that exists, such as the root of a volume, keeps its mode. So each thing in it must be closed by itself.
func TestWhatARebuildPutsIntoAnOpenFolderIsClosedToOthers(t *testing.T) {
	withoutUmask(t)
	now := time.Now()
	for name, change := range map[string]func(*rebuilds.Folder, string) error{
		"record": func(_ *rebuilds.Folder, dir string) error { return rebuilds.Record(dir, now) },
		"mark":   func(_ *rebuilds.Folder, dir string) error { return datadir.Failed.Set(dir, 1) },
		"spare": func(f *rebuilds.Folder, dir string) error {
			_, err := f.Replace(rebuilds.Replacement{Aside: rebuilds.BeforeName(now)})
			return err
		},
		"repair": func(f *rebuilds.Folder, dir string) error {
			_, err := f.Replace(rebuilds.Replacement{Aside: rebuilds.BeforeName(now), Build: func(staged string) error {
				makeStoreOf(t, staged, protocol.RoleServer, list.Options{})
				closedToOthers(t, filepath.Join(dir, "*"))
				return nil
			}})
			return err
		},
	} {
		dir := filepath.Join(t.TempDir(), name)
		ok(t, os.Mkdir(dir, 0o755))
		if name == "spare" {
			makeStoreOf(t, dir, protocol.RoleServer, list.Options{})
		}
		f, err := rebuilds.Lock(dir)
		ok(t, err)
		ok(t, change(f, dir))
		ok(t, f.Close())
		closedToOthers(t, filepath.Join(dir, "*"))
		hasMode(t, dir, 0o755)
	}
}

func TestWhatRolesCreateIsClosedToOthers(t *testing.T) {
	withoutUmask(t)
	out, rotate := packagedRotation(t)
	writeFile(t, out, "of another program\n")
	ok(t, os.Chmod(out, 0o600))
	r := start(t)
	p, err := r.Start(protocol.RoleLearner, 2, "--out", out)
	ok(t, err)
	for i, before := range []func(){func() {}, rotate, rotate, func() { ok(t, os.Rename(out, out+".renamed")) }} {
		before()
		r.submit(numbers(i, i))
		waitOutput(t, "the value", func() bool { got, _ := os.ReadFile(out); return string(got) == numbers(i, i) }, p.Unexpected)
	}
	ok(t, p.Stop())
	closedToOthers(t, out+"*", filepath.Join(r.Dir(), "data", "*"))
	hasMode(t, out, 0o640)
}

// stateless is a state machine without a state.
type stateless struct{}

func (stateless) Apply([]byte) any         { return nil }
func (stateless) Snapshot(io.Writer) error { return nil }
func (stateless) Restore(io.Reader) error  { return nil }

func TestWhatTheLibraryCreatesIsClosedToOthers(t *testing.T) {
	withoutUmask(t)
	dir, self := filepath.Join(t.TempDir(), "host"), freeAddress(t)
	host, err := engine.StartHost(engine.HostOptions{Dir: dir, Self: self, Journal: true})
	ok(t, err)
	defer host.Stop()
	group, err := host.Start(t.Context(), "group", stateless{}, engine.Options{Peers: []string{self}, Init: true})
	ok(t, err)
	_, err = group.Propose(t.Context(), []byte("secret"))
	ok(t, err)
	closedToOthers(t, filepath.Join(dir, "*"))
	ok(t, host.Stop())
	closedToOthers(t, filepath.Join(dir, "*"))
	hasMode(t, dir, 0o755)

	log, _, err := wal.Open(wal.Options{Dir: filepath.Join(dir, "log"), LogID: 1}, wal.Position{}, nil)
	ok(t, err)
	ok(t, log.Close())
	closedToOthers(t, filepath.Join(dir, "log"))
}

func TestOnlyTheOwnerAndItsGroupCanReadAStore(t *testing.T) {
	needs.Root(t)
	needs.Programs(t, "setpriv")
	withoutUmask(t)
	dir := t.TempDir()
	ok(t, os.Chmod(filepath.Dir(dir), 0o755))
	programOutput(t, "install", os.Args[0], filepath.Join(dir, "paxos")) // other users cannot reach the original
	cluster, store := filepath.Join(dir, "servers"), filepath.Join(dir, "paxos-data", "server-1")
	writeFile(t, cluster, freeAddress(t))
	server := program(t, dir, "server", "--cluster", cluster, "--data-dir", store+"/", "--init", "--reserve", "0")
	given(t, "", "append", cluster, "--string", "secret", "--timeout", "180")
	hasMode(t, filepath.Dir(store), 0o755)

	const nobody = 65534
	inspectAs := func(group int) (code int, output string) {
		out := filepath.Join(dir, "output")
		p := commandTo(t, dir, out, "setpriv", fmt.Sprint("--reuid=", nobody), fmt.Sprint("--regid=", group), "--clear-groups", "./paxos", "inspect", "wal", store)
		return p.wait(), readFile(t, out) + p.stderr()
	}
	check := func(state string) {
		if code, output := inspectAs(os.Getegid()); code != cli.ExitOK || !strings.Contains(output, "secret") {
			t.Errorf("%s, as a member of the group: exit code %d: %s", state, code, output)
		}
		if code, output := inspectAs(nobody); code != cli.ExitRefused || strings.Contains(output, "secret") {
			t.Errorf("%s, as another user: exit code %d: %s", state, code, output)
		}
	}
	check("running")
	server.stopCleanly()
	check("stopped")
}

func TestWhatStartServersCreatesIsClosedToOthers(t *testing.T) {
	withoutUmask(t)
	dir := t.TempDir()
	file := localFile(t, dir)
	startServers(t, dir, file, "--data-dir", "parent/data").stopCleanly()
	closedToOthers(t, filepath.Join(dir, "parent", "data"))
	hasMode(t, filepath.Join(dir, "parent"), 0o755)
}
