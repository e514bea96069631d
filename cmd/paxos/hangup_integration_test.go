//go:build integration

package main

import (
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
	"paxos/internal/sys/terminal"
)

func TestAHangupEndsNoRole(t *testing.T) {
	r := start(t)
	for range 3 {
		for _, p := range r.Living() {
			ok(t, syscall.Kill(p.Pid(), syscall.SIGHUP))
		}
	}
	r.submit(numbers(1, 100))
	ok(t, r.Stop()) // fails if a process has ended by itself
}

func TestAServerOutlivesItsTerminal(t *testing.T) {
	needs.Programs(t, "script")
	dir := t.TempDir()
	address := freeAddress(t)
	writeFile(t, filepath.Join(dir, "servers"), address)
	// When the shell ends, so does the terminal, which sends SIGHUP
	// to the server, the leader of the foreground process group.
	line := fmt.Sprintf("cd %s; echo $$ > pid; exec %s server --cluster servers --node %s --init",
		terminal.ShellWords(dir), terminal.ShellWords(os.Args[0]), address)
	script := commandTo(t, dir, os.DevNull, "script", "-qec", line, "/dev/null")
	answers := func() bool {
		code, _, _ := call(t, "", "append", filepath.Join(dir, "servers"), "1", "--quiet")
		return code == cli.ExitOK
	}
	script.until("the server to start", answers)
	var pid int
	_, err := fmt.Sscan(readFile(t, filepath.Join(dir, "pid")), &pid)
	ok(t, err)
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGKILL) })
	ok(t, script.cmd.Process.Kill())
	script.wait()
	ok(t, syscall.Kill(pid, syscall.SIGHUP)) // in any case
	for range 3 {
		if !answers() {
			t.Fatal("the server ended with its terminal")
		}
	}
}

func TestAHangupRenewsCertificatesAndToken(t *testing.T) {
	before, after := needs.NewAuthority(t, "ca"), needs.NewAuthority(t, "ca")
	cert, key := before.Issue("server")
	after.Issue("server")
	token := tokenFile(t, "first")
	s := serveProcesses(t, servers.Options{
		Args: []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", before.Path("ca.pem"), "--token-file", token},
		TLS:  &tls.Config{RootCAs: before.Pool()}, Token: "first",
	})
	oldCA := filepath.Join(t.TempDir(), "old.pem")
	ok(t, os.Link(before.Path("ca.pem"), oldCA))
	append1 := func(ca, token string, server int) (int, string) {
		code, _, stderr := call(t, "", "append", s.File(), "7", "--tls-ca", ca, "--token-file", token, "--server", fmt.Sprint(server), "--timeout", "60")
		return code, stderr
	}
	hangUp := func(what string) {
		for i := 1; i <= 3; i++ {
			before := strings.Count(s.log(i), what)
			s.Process(i).Hangup()
			s.until(what, func() bool { return strings.Count(s.log(i), what) > before })
		}
	}

	hangUp("reloaded certificates and token") // no file has changed, so only the signal causes this
	writeFile(t, token, "\n")
	hangUp("reload of certificates and token failed")
	first := tokenFile(t, "first")
	if code, stderr := append1(oldCA, first, 1); code != cli.ExitOK {
		t.Errorf("a wrong file changed something: exit code %d: %s", code, stderr)
	}

	writeFile(t, token, "second\n")
	for _, name := range []string{"ca.pem", "server.pem", "server.key"} {
		ok(t, os.Rename(after.Path(name), before.Path(name)))
	}
	hangUp("reloaded certificates and token")
	ok(t, s.Restart(1)) // new connections are made in both directions
	s.until("server 1 to answer again", func() bool { code, _ := append1(before.Path("ca.pem"), token, 1); return code == cli.ExitOK })
	for i := 1; i <= 3; i++ {
		if code, stderr := append1(before.Path("ca.pem"), token, i); code != cli.ExitOK {
			t.Errorf("server %d, with the new files: exit code %d: %s", i, code, stderr)
		}
	}
	if code, stderr := append1(oldCA, token, 2); code != cli.ExitFailed || !strings.Contains(stderr, "certificate") {
		t.Errorf("with the old authority: exit code %d: %s", code, stderr)
	}
	if code, stderr := append1(before.Path("ca.pem"), first, 2); code != cli.ExitFailed || !strings.Contains(stderr, "token") {
		t.Errorf("with the old token: exit code %d: %s", code, stderr)
	}
}
