package servers

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/exposure"
)

func TestAServerBeyondLoopbackNeedsAToken(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "token", "secret")
	for _, c := range []struct {
		lines, flags string
		refused      bool
	}{
		{"127.0.0.1 127.0.0.2 [::1] localhost", "", false},
		{"192.0.2.1", "", true},
		{"n1", "", true}, // it binds all addresses
		{"n1", "--listen 127.0.0.1:5000", false},
		{"n1", "--listen localhost:5000", false},
		{"127.0.0.1", "--listen :5000", true},
		{"127.0.0.1", "--listen 0.0.0.0:5000", true},
		{"127.0.0.1", "--metrics :0", false},
		{"127.0.0.1 192.0.2.1", "", true}, // it would listen for both lines
		{"127.0.0.1 192.0.2.1", "--node 127.0.0.1", false},
		{"127.0.0.1 192.0.2.1", "--node 192.0.2.1", true},
		{"127.0.0.1", "--node 192.0.2.1 --join --data-dir new", true},
		{"n1", "--insecure=false", true},
		{"n1", "--insecure", false},
		{"n1", "--token-file token", false},
		{"n1", "--admin-token-file token", false},
	} {
		writeFile(t, "servers", strings.ReplaceAll(c.lines, " ", "\n"))
		var f serverFlags
		cmd := NewServer(nil)
		cmd.ResetFlags()
		f.register(cmd)
		ok(t, cmd.ParseFlags(strings.Fields("--cluster servers "+c.flags)))
		if _, err := f.resolve(cmd); errors.Is(err, exposure.ErrExposed) != c.refused || !c.refused && err != nil {
			t.Errorf("%s with %q: %v", c.lines, c.flags, err)
		}
	}
}

func TestARefusalChangesNothingAndRepeatsTheCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "my servers", "n1\n")
	for want, args := range map[string][]string{
		"server --cluster 'my servers' --init-all":  {"--init-all", "--auto-rebuild=false", "my servers"},
		"start-servers 'my servers' --data-dir new": {"my servers", "--data-dir", "new"},
	} {
		cmd := NewServer(nil)
		if strings.HasPrefix(want, "start-servers") {
			cmd = NewStartServers()
		}
		cmd.SetArgs(args)
		cmd.SetOut(io.Discard)
		cmd.SetErr(io.Discard)
		failure, failed := errors.AsType[*cli.Failure](cmd.ExecuteContext(t.Context()))
		if !failed || failure.Code != cli.ExitUsage {
			t.Fatalf("%s: %v", want, failure)
		}
		for _, remedy := range []string{" --token-file token\n", " --admin-token-file token\n", " --insecure\n"} {
			if !strings.Contains(failure.Error(), want+remedy) {
				t.Errorf("no %q in: %v", want+remedy, failure)
			}
		}
		if files, err := os.ReadDir("."); err != nil || len(files) != 1 {
			t.Errorf("%s has left %v, %v", want, files, err)
		}
	}
}

func TestAServerRequiresItsStrongestTokenFromPeers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		client := []string{"--token-file", tokenFile(t, "write"), "--read-token-file", tokenFile(t, "read"), "--public-reads"}
		admin := []string{"--admin-token-file", tokenFile(t, "admin\nnext")}
		for _, c := range []struct {
			flags    []string
			admitted string
		}{
			{client, "write"},
			{admin, "admin next"},
			{append(admin, client...), "admin next"},
			{append(admin, "--insecure"), "none read write admin next"},
		} {
			// The server of a cluster of two waits with --init-all.
			for _, p := range []*pod{newPods(t, 1)[0], newPods(t, 2)[0]} {
				p.start(c.flags...)
				time.Sleep(5 * time.Second)
				for _, token := range []string{"none", "read", "write", "admin", "next"} {
					p.token = strings.TrimPrefix(token, "none")
					for _, path := range []string{"/peer", "/peer?members"} {
						got := p.request(path, "")
						if strings.HasPrefix(got, "401") == strings.Contains(c.admitted, token) {
							t.Errorf("%v: %s with the token %s: %s", c.flags, path, token, got)
						}
					}
				}
			}
		}
	})
}

func TestInsecureKeepsTheTokensOfClients(t *testing.T) {
	simulate(t, func(t *testing.T) {
		p := newPods(t, 1)[0]
		p.start("--insecure", "--token-file", tokenFile(t, "write"), "--admin-token-file", tokenFile(t, "admin"))
		p.await("/readyz", "", "200 OK")
		p.await("/v1/list", "", "401")
		p.token = "write"
		p.await("/v1/trim", `{"before": 0}`, "403")
	})
}

func TestAServerWithoutTheTokenDoesNotBecomeAMember(t *testing.T) {
	simulate(t, func(t *testing.T) {
		token := tokenFile(t, "secret")
		pods := newPods(t, 3)
		for _, p := range pods {
			p.start("--admin-token-file", token)
		}
		wantMembers(pods, 1, 2, 3)

		for _, flags := range [][]string{nil, {"--insecure"}, {"--admin-token-file", tokenFile(t, "other")}} {
			pods[2].wipe()
			pods[2].start(flags...)
			pods[2].wantWaiting("wrong token")
		}
		pods[0].await("/v1/status", "", `"wrong_token":true`)
		pods[2].stop()
		pods[2].start("--admin-token-file", token)
		wantMembers(pods, 1, 2, 4)
	})
}
