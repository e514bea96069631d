package servers

import (
	"bytes"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"paxos/internal/lab/testutil/needs"
)

func TestTokensAndCertificatesAreReadHoweverTheirTextIsSaved(t *testing.T) {
	ca := needs.NewAuthority(t, "ca")
	cert, key := ca.Issue("server")
	for _, mark := range []string{"", "\uFEFF"} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			saved := func(path string) string {
				to := filepath.Join(t.TempDir(), "saved")
				writeFile(t, to, mark+strings.ReplaceAll(readFile(t, path), "\n", end))
				return to
			}
			f := securityFlags{cert: saved(cert), key: saved(key), peerCA: saved(ca.Path("ca.pem")), tokenFile: saved(tokenFile(t, "secret")), maxConnections: 2}
			if s, err := f.load(nil); err != nil || s.token != "secret" || !s.authorities.Equal(ca.Pool()) {
				t.Errorf("mark %q, line ends %q: token %q, %v", mark, end, s.token, err)
			}
		}
	}
}

func TestWhatIsOpenIsSaidLoudlyUnlessItIsLoopback(t *testing.T) {
	a := needs.NewAuthority(t, "ours")
	cert, key := a.Issue("server")
	for _, c := range []struct {
		flags securityFlags
		ip    string
		want  []string
	}{
		{securityFlags{}, "127.0.0.1", nil},
		{securityFlags{}, "::1", nil},
		{securityFlags{tokenFile: tokenFile(t, "x")}, "::1", nil},
		{securityFlags{tokenFile: tokenFile(t, "x"), insecure: true}, "::1", []string{"SERVERS ARE NOT"}},
		{securityFlags{insecure: true}, "10.0.0.1", []string{"TLS IS OFF", "SERVERS ARE NOT", "CLIENTS ARE NOT"}},
		{securityFlags{insecure: true}, "::", []string{"TLS IS OFF", "SERVERS ARE NOT", "CLIENTS ARE NOT"}},
		{securityFlags{tokenFile: tokenFile(t, "x")}, "::", []string{"TLS IS OFF"}},
		{securityFlags{tokenFile: tokenFile(t, "x"), insecure: true}, "::", []string{"TLS IS OFF", "SERVERS ARE NOT"}},
		{securityFlags{adminTokenFile: tokenFile(t, "x")}, "::", []string{"TLS IS OFF", "CLIENTS ARE NOT"}},
		{securityFlags{cert: cert, key: key, insecure: true}, "::", []string{"SERVERS ARE NOT", "CLIENTS ARE NOT"}},
		{securityFlags{cert: cert, key: key, peerCA: a.Path("ours.pem"), tokenFile: tokenFile(t, "x")}, "::", nil},
	} {
		c.flags.maxConnections = 10
		s, err := c.flags.load(nil)
		ok(t, err)
		var log bytes.Buffer
		s.warn(hclog.New(&hclog.LoggerOptions{Output: &log}), &net.TCPAddr{IP: net.ParseIP(c.ip), Port: 1})
		if strings.Count(log.String(), "[WARN]") != len(c.want) {
			t.Errorf("%+v on %s: %s", c.flags, c.ip, log.String())
		}
		for _, want := range c.want {
			if !strings.Contains(log.String(), want) {
				t.Errorf("%+v on %s does not log %q: %s", c.flags, c.ip, want, log.String())
			}
		}
	}
}

func TestWrongTokenFilesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"old\nnew one": "line 2: want one word",
		"new\n\n#old":  "line 3: a token file cannot have comments",
		"old\r\nadmin": "have the same token",
		" \n":          "want one word",
	} {
		f := securityFlags{tokenFile: tokenFile(t, text), adminTokenFile: tokenFile(t, "root\nadmin"), maxConnections: 2}
		if _, err := f.load(nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}
