package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/testutil/needs"
	"paxos/protocol"
	"paxos/storage"
)

// interruptAt is a stderr that calls interrupt when a certain word is written.
type interruptAt struct {
	bytes.Buffer
	word      string
	interrupt func()
}

func (w *interruptAt) Write(b []byte) (int, error) {
	n, err := w.Buffer.Write(b)
	if strings.Contains(w.String(), w.word) {
		w.interrupt()
	}
	return n, err
}

// A signal during the question must end the command without
// a confirmation, and a single signal must be enough.
func TestASignalAtTheQuestionEndsTheCommand(t *testing.T) {
	from, dir := filepath.Join(t.TempDir(), "server-2"), t.TempDir()
	roleStore(t, from, protocol.RoleServer, 2)
	file := filepath.Join(t.TempDir(), "list.backup")
	given(t, "", "backup", from, file)
	keyboard, _ := needs.Terminal(t) // without any input
	ctx, cancel := context.WithCancel(t.Context())
	stderr := &interruptAt{word: `Type "yes"`, interrupt: cancel}
	code := inProcess(t).run(ctx, []string{"restore", file, dir, "--node", "127.0.0.1:1", "--new-cluster"}, keyboard, io.Discard, stderr)
	if code != cli.ExitFailed || !strings.Contains(stderr.String(), "nothing was changed") {
		t.Errorf("exit code %d, %s", code, stderr)
	}
	if _, err := storage.ReadIdentity(dir); !errors.Is(err, storage.ErrNotFormatted) {
		t.Errorf("a store was created: %v", err)
	}
}

func TestAFolderThatIsNamedTwiceIsNamed(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "server-2")
	roleStore(t, dir, protocol.RoleServer, 2)
	failsWith(t, cli.ExitUsage, []string{"repair", "new-cluster", dir, dir + "/.", "--node", "127.0.0.1:1", "--dry-run"}, "are the same folder")
}

// Two servers would have the same address, or the new one could
// not start. This must be reported before the store is created.
func TestAnAddressWhereSomebodyListensIsRefused(t *testing.T) {
	from, dir := filepath.Join(t.TempDir(), "server-2"), filepath.Join(t.TempDir(), "new")
	roleStore(t, from, protocol.RoleServer, 2)
	file := filepath.Join(t.TempDir(), "list.backup")
	given(t, "", "backup", from, file)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	ok(t, err)
	defer l.Close()
	for _, args := range [][]string{{"restore", file, dir, "--new-cluster"}, {"repair", "new-cluster", from}} {
		failsWith(t, cli.ExitFailed, append(args, "--node", l.Addr().String(), "--dry-run"), "another process listens on")
	}
	prints(t, []string{"restore", file, dir, "--new-cluster", "--node", "127.0.0.1:1", "--dry-run"}, "install it in "+dir+"\n") // no store exists
}
