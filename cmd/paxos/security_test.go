package main

import (
	"crypto/tls"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestAServerDoesNotTalkToAPeerWithAStrangeCertificate(t *testing.T) {
	ours, theirs := needs.NewAuthority(t, "ours"), needs.NewAuthority(t, "theirs")
	cert, key := ours.Issue("server")
	c, err := servers.New(servers.Options{
		Dir: t.TempDir(), Args: []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", ours.Path("ours.pem")},
	})
	ok(t, err)
	t.Cleanup(c.Close)
	cert, key = theirs.Issue("server")
	pair, err := tls.LoadX509KeyPair(cert, key)
	ok(t, err)
	l, err := net.Listen("tcp", c.Address(2))
	ok(t, err)
	defer l.Close()
	ok(t, c.Start(1))
	conn, err := l.Accept()
	ok(t, err)
	defer conn.Close()
	err = tls.Server(conn, &tls.Config{Certificates: []tls.Certificate{pair}}).HandshakeContext(t.Context())
	if err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("the handshake ended with %v; want that the certificate was refused", err)
	}
}

// The file "none" is missing, so a command that accepts the flag starts nothing.
func TestAProtectingFlagMustNotBeEmpty(t *testing.T) {
	const ofServers = "--tls-cert --tls-key --peer-ca --token-file --admin-token-file --read-token-file"
	for command, flags := range map[string]string{
		"server none":        ofServers,
		"start-servers none": ofServers,
		"acceptor 1 none":    "--key-file",
		"proposer 1 none":    "--key-file",
		"learner 1 none":     "--key-file",
		"client 1 none":      "--key-file",
		"status none":        "--key-file",
	} {
		for flag := range strings.FieldsSeq(flags) {
			failsWith(t, cli.ExitUsage, append(strings.Fields(command), flag+"="), flag, "name a file")
		}
	}
}

// The file "none" is missing, so a command that accepts the variable starts nothing.
func TestAProtectingVariableMustNotBeEmpty(t *testing.T) {
	for _, c := range []struct {
		command, setting string
		refused          bool
	}{
		{"server none", "PAXOS_TOKEN_FILE=", true},
		{"server none", "PAXOS_PEER_CA=", true},
		{"server none", "PAXOS_INSECURE=perhaps", true},
		{"server none", "PAXOS_TOKEN_FILE=token", false},
		{"server none", "PAXOS_DRAIN=", false},
		{"server none", "PAXOS_INSECURE=", false},
		{"server none --token-file token", "PAXOS_TOKEN_FILE=", false},
		{"start-servers none", "PAXOS_TOKEN_FILE=", true},
		{"start-servers none", "PAXOS_TLS_CERT=", true},
		{"start-servers none --token-file token", "PAXOS_TOKEN_FILE=", false},
		{"acceptor 1 none", "PAXOS_KEY_FILE=", true},
		{"acceptor 1 none", "PAXOS_KEY_FILE=key", false},
	} {
		t.Run(c.setting+" "+c.command, func(t *testing.T) {
			name, value, _ := strings.Cut(c.setting, "=")
			t.Setenv(name, value)
			code, _, stderr := call(t, "", strings.Fields(c.command)...)
			if code != cli.ExitUsage || strings.Contains(stderr, name) != c.refused || strings.Contains(stderr, "PAXOS_TLS_KEY") {
				t.Errorf("want a refusal of the variable: %v; exit code %d: %s", c.refused, code, stderr)
			}
		})
	}
}

func TestARefusalChangesNothingAndRepeatsTheCommand(t *testing.T) {
	t.Parallel()
	ofServers := []string{"--token-file token", "--admin-token-file token", "--insecure"}
	for _, c := range []struct {
		args    []string
		command string
		ways    []string
	}{
		{[]string{"server", "my servers", "--init-all"}, "paxos server 'my servers' --init-all", ofServers},
		{[]string{"start-servers", "my servers", "--data-dir", "new"}, "paxos start-servers 'my servers' --data-dir new", ofServers},
		{[]string{"acceptor", "1", "--init", "--interface", "absent0"}, "paxos acceptor 1 --init --interface absent0", []string{"--key-file paxos.key", "--insecure", "--interface lo"}},
	} {
		dir := t.TempDir()
		writeFile(t, filepath.Join(dir, "my servers"), "n1\n")
		p := program(t, dir, c.args...)
		if code := p.wait(); code != cli.ExitUsage {
			t.Errorf("%s: exit code %d", c.command, code)
		}
		for _, way := range c.ways {
			contains(t, p.stderr(), "\n  "+c.command+" "+way+"\n")
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) != 2 { // the cluster file and stderr
			t.Errorf("%s has left %v, %v", c.command, files, err)
		}
	}
}

func TestAMissingPortIsNotTakenForAnOpenAddress(t *testing.T) {
	failsWith(t, cli.ExitUsage, []string{"server", "none", "--listen", "127.0.0.1"}, "want HOST:PORT")
}

func TestStartServersTakesATokenFromItsVariable(t *testing.T) {
	dir := t.TempDir()
	address := freeAddress(t)
	writeFile(t, filepath.Join(dir, "servers"), address+"\n")
	writeFile(t, filepath.Join(dir, "token"), "secret\n")
	p := programWithin(t, []string{"env", "PAXOS_TOKEN_FILE=token"}, dir, os.DevNull, "start-servers", "servers", "--data-dir", "data")
	p.until("a leader", func() bool { return strings.Contains(p.stderr(), "ready") })
	failsWith(t, cli.ExitFailed, []string{"list", address, "--timeout", "60"}, "bearer token")
	given(t, "", "list", address, "--timeout", "60", "--token-file", filepath.Join(dir, "token"))
	p.stopCleanly()
}

func TestACommandThatCannotAskNamesTheCauseAndNoRepair(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ca := needs.NewAuthority(t, "ca")
		cert, key := ca.Issue("server")
		writeFile(t, ca.Path("token"), "right")
		s := serve(t, servers.Options{
			Count: 1, Args: []string{"--tls-cert", cert, "--tls-key", key, "--token-file", ca.Path("token")},
			TLS: &tls.Config{RootCAs: ca.Pool()}, Token: "right",
		})
		plain := newHTTPServer(t, http.NotFoundHandler())
		plain.Start()
		for _, c := range []struct {
			args []string
			want string
		}{
			{[]string{"status", s.File()}, "if the server uses TLS, pass --tls-ca"},
			{[]string{"status", s.File(), "--tls"}, "authority with --tls-ca"},
			{[]string{"status", s.File(), "--tls-ca", ca.Path("ca.pem")}, "--token-file"},
			{[]string{"list", s.File(), "--tls-ca", ca.Path("ca.pem")}, "--token-file"},
			{[]string{"repair", "rebuild", t.TempDir(), "--cluster", s.File(), "--node", s.Address(1), "--dry-run", "--tls-ca", ca.Path("ca.pem")}, "--token-file"},
			{[]string{"status", plain.URL, "--tls"}, "does not use TLS"},
			{[]string{"status", plain.URL}, "404"},
			{[]string{"status", freeAddress(t)}, "connection refused"},
		} {
			code, _, stderr := call(t, "", append(c.args, "--timeout", "60")...)
			advice := strings.TrimPrefix(stderr, "paxos repair rebuild:")
			if code != cli.ExitFailed || !strings.Contains(advice, c.want) || strings.Contains(advice, "repair") {
				t.Errorf("%q: exit code %d, want 1 and %q: %s", c.args, code, c.want, stderr)
			}
		}
	})
}

func TestAnEmptyAuthorityDoesNotTurnTLSOff(t *testing.T) {
	t.Parallel()
	for flags, want := range map[string]int{"--tls-ca=": cli.ExitUsage, "--tls-ca= --tls": cli.ExitFailed, "": cli.ExitFailed} {
		code, _, stderr := call(t, "", append([]string{"list", freeAddress(t), "--timeout", "0.1"}, strings.Fields(flags)...)...)
		if code != want || strings.Contains(stderr, "--tls-ca is empty") != (want == cli.ExitUsage) {
			t.Errorf("with %q: exit code %d: %s", flags, code, stderr)
		}
	}
}
