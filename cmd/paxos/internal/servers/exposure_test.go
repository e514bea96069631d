package servers

import (
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/sys/platform"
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
		cmd.SetContext(t.Context())
		if _, err := f.resolve(cmd); errors.Is(err, platform.ErrExposed) != c.refused || !c.refused && err != nil {
			t.Errorf("%s with %q: %v", c.lines, c.flags, err)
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

// A peer may require either kind, whatever this server requires.
func TestAServerSendsTheFirstLineOfBothTokenFiles(t *testing.T) {
	for _, s := range []security{{}, {insecure: true}, {authorities: x509.NewCertPool()}} {
		s.token = "write\nold"
		s.adminToken = "admin\nnext"
		s.readToken = "read"
		if send, _ := s.peerTokens(); !slices.Equal(send, []string{"admin", "write"}) {
			t.Errorf("%+v sends %q", s, send)
		}
	}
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
