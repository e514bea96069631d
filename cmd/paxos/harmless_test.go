package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/recovery"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// pager is an output that calls pause before it takes the first bytes.
type pager struct {
	out   bytes.Buffer
	pause func()
	once  sync.Once
}

func (p *pager) Write(b []byte) (int, error) {
	p.once.Do(p.pause)
	return p.out.Write(b)
}

// paged runs a command whose output calls pause.
func paged(t *testing.T, pause func(), args ...string) (code int, stdout, stderr string) {
	t.Helper()
	out := &pager{pause: pause}
	var errOut bytes.Buffer
	code = inProcess(t).run(t.Context(), args, strings.NewReader(""), out, &errOut)
	return code, out.out.String(), errOut.String()
}

func TestExportAndBackupKeepNoNodeFromStarting(t *testing.T) {
	for _, args := range [][]string{{"export", "DIR"}, {"backup", "DIR", "-"}} {
		dir := makeStore(t)
		args[1] = dir
		lock := filepath.Join(dir, datadir.Lock)
		ok(t, os.Remove(lock))
		started := false
		code, _, stderr := paged(t, func() {
			if _, err := os.Stat(lock); err == nil {
				t.Errorf("%s has created %s", args[0], lock)
			}
			store, _, err := storage.Open(storage.Options{Dir: dir, SegmentBytes: 64 << 10, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 2}})
			started = err == nil && store.Close(nil) == nil
		}, args...)
		if code != cli.ExitOK || !started {
			t.Errorf("%s: the node has started: %t; exit code %d: %s", args[0], started, code, stderr)
		}
	}
}

// A signal ends the context. Reading a folder must notice that, so that the partial file is removed.
func TestAnInterruptedCopyOfAFolderLeavesNoFile(t *testing.T) {
	dir, files := makeStore(t), t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, args := range [][]string{{"backup", dir, filepath.Join(files, "backup")}, {"export", dir, "--out", filepath.Join(files, "export")}} {
		var stderr bytes.Buffer
		code := inProcess(t).run(ctx, args, strings.NewReader(""), io.Discard, &stderr)
		if left, _ := os.ReadDir(files); code != cli.ExitFailed || len(left) > 0 || !strings.Contains(stderr.String(), "interrupted") {
			t.Errorf("%s: exit code %d, files %v: %s", args[0], code, left, &stderr)
		}
	}
}

// withoutWriting takes the right to write from a folder and all that it has.
func withoutWriting(t *testing.T, dir string) {
	t.Helper()
	ok(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		t.Cleanup(func() { _ = os.Chmod(path, 0o700) }) // so that it can be removed
		return errors.Join(err, os.Chmod(path, 0o555))
	}))
}

func TestReadersAndTheSourcesOfARepairNeedOnlyTheRightToRead(t *testing.T) {
	top := filepath.Join(t.TempDir(), "nodes")
	source, target := filepath.Join(top, "source"), filepath.Join(top, "target")
	members := list.FirstMembers([]protocol.Member{{ID: 1, Address: "127.0.0.1:1"}, {ID: 2, Address: "127.0.0.1:2"}, {ID: 3, Address: "127.0.0.1:3"}})
	makeStoreOf(t, source, protocol.RoleServer, list.Options{Members: members})
	makeStoreOf(t, target, protocol.RoleServer, list.Options{Members: members})
	copied := filepath.Join(top, "copy")
	ok(t, errors.Join(os.CopyFS(copied, os.DirFS(source)), os.Remove(filepath.Join(copied, datadir.Lock))))
	asOwner(t, top)
	withoutWriting(t, source)
	withoutWriting(t, copied)

	if out := given(t, "", "export", source); strings.Count(out, "value\n") != 3000 {
		t.Errorf("exported %d bytes", len(out))
	}
	contains(t, given(t, "", "backup", source, filepath.Join(top, "backup")), "3,000 values")
	rebuild := []string{"repair", "rebuild", target, "--from", source, "--id", "4", "--yes"}
	given(t, "", rebuild...)

	// The lock of a source is exclusive all the same.
	held, err := recovery.TakeSource(source)
	ok(t, err)
	failsWith(t, cli.ExitRefused, rebuild, "stop the process that uses it")
	ok(t, held.Close())

	given(t, "", "repair", "rebuild", target, "--from", copied, "--id", "5", "--yes")

	// A folder that would get the new store is refused before the question.
	failsWith(t, cli.ExitRefused, []string{"repair", "new-cluster", source, "--node", "127.0.0.1:2", "--dry-run"}, "copy the folder")
}

// The socket admits only its owner, and outlives a killed process.
func TestAnotherUserCanInspectAKilledNode(t *testing.T) {
	dir := makeStore(t)
	path, done, err := datadir.SocketPath(dir, datadir.Socket)
	ok(t, err)
	defer done()
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	ok(t, err)
	listener.SetUnlinkOnClose(false)
	ok(t, errors.Join(listener.Close(), os.Chmod(path, 0)))
	asOwner(t, dir)
	contains(t, given(t, "", "inspect", dir), "killed")
	contains(t, given(t, "", "inspect", "verify", dir), "no damage found")
}

// The files of a store that a repair is moving are not a damaged store.
func TestAStoreThatIsBeingReplacedIsNotDamaged(t *testing.T) {
	needs.Linux(t, "/proc lists the holders of locks")
	dir := makeStore(t)
	held, err := recovery.Take(dir)
	ok(t, err)
	ok(t, os.Remove(filepath.Join(dir, datadir.Identity)))
	p := program(t, t.TempDir(), "inspect", dir)
	if code := p.wait(); code != cli.ExitFailed || !strings.Contains(p.stderr(), "is making a new one") {
		t.Errorf("exit code %d: %s", code, p.stderr())
	}
	ok(t, held.Close())
	failsWith(t, cli.ExitCorrupt, []string{"inspect", dir}, "the file is missing")
}

func TestAHangupRemovesAPartialFileUnlessItIsIgnored(t *testing.T) {
	defer cli.OnHangup(func() {})() // a child would inherit that this test runs under nohup
	_, backup, _ := paged(t, func() {}, "backup", makeStore(t), "-")
	for _, c := range []struct {
		command string
		nohup   bool
	}{{"backup", false}, {"backup", true}, {"export --out", false}} {
		nohup := c.nohup
		asked, answer := make(chan struct{}), make(chan struct{})
		ask := sync.OnceFunc(func() { close(asked) })
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ask()
			select {
			case <-answer:
				_, _ = w.Write([]byte(backup)) // the command reports a failure
			case <-r.Context().Done():
			}
		}))
		defer server.Close()
		var command []string
		if nohup {
			command = []string{"sh", "-c", `trap "" HUP; exec "$@"`, "sh"}
		}
		dir := t.TempDir()
		args := slices.Insert(strings.Fields(c.command), 1, server.Listener.Addr().String())
		p := programWithin(t, command, t.TempDir(), os.DevNull, append(args, filepath.Join(dir, "file"), "--local")...)
		select {
		case <-asked:
		case <-p.ended:
			t.Fatal(p.check())
		}
		ok(t, p.cmd.Process.Signal(syscall.SIGHUP))
		want, files := cli.ExitFailed, 0
		if nohup {
			close(answer)
			want, files = cli.ExitOK, 1
		}
		code := p.wait()
		if left, err := os.ReadDir(dir); code != want || err != nil || len(left) != files {
			t.Errorf("%+v: exit code %d, files %v: %s", c, code, left, p.stderr())
		}
	}
}
