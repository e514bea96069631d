//go:build integration

package sdk

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/chromium"
	"paxos/internal/lab/testutil/doctest"
	"paxos/internal/lab/testutil/needs"
)

// certificates are the files that the manual's recipe creates.
type certificates struct{ authority, cert, key string }

// followRecipe runs the security guide's commands for certificates, for a server at 127.0.0.1.
func followRecipe(t *testing.T) certificates {
	needs.Programs(t, "bash", "openssl")
	const guide = "../docs/servers/security.md"
	text, err := os.ReadFile(guide)
	must(t, err)
	page, err := doctest.Parse(guide, string(text))
	must(t, err)
	cmd := exec.Command("bash", "-ec", strings.ReplaceAll(page.Blocks[1].Commands(), "DNS:localhost", "IP:127.0.0.1"))
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return certificates{
		authority: filepath.Join(cmd.Dir, "ca.pem"),
		cert:      filepath.Join(cmd.Dir, "n1.pem"),
		key:       filepath.Join(cmd.Dir, "n1.key"),
	}
}

// trusting returns the configuration of a client that trusts the authority in a PEM file.
func trusting(t *testing.T, authority string) *tls.Config {
	pem, err := os.ReadFile(authority)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	return &tls.Config{RootCAs: roots}
}

func theServersPageOpensWithTLSAndAReadToken(t *testing.T, tools kit, b *chromium.Browser) {
	w := newWorld(t, tools, scenario{servers: 1, tls: true}, languages[0])
	w.gets(appends(`"on the dashboard"`), "0")
	page := b.Open(t)
	page.Go(w.URL(1, "/"))
	page.Wait(`document.activeElement.id === "token"`)
	page.Type(readToken)
	page.Press("Enter")
	page.Wait(`document.body.innerText.includes("on the dashboard") && document.getElementById("append").hidden`)
}
