package servers

import (
	"crypto/x509"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/config"
	"paxos/internal/testutil/certs"
)

func TestChangedFilesAreLoadedOnceTheyAreCompleteAndValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := certs.NewAuthority(t, "ca")
		cert, key := ca.Issue("server")
		f := securityFlags{cert: cert, key: key, tokenFile: tokenFile(t, "old"), maxConnections: 2}
		first, err := f.load()
		ok(t, err)
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		ok(t, err)
		defer log.Close()
		s := listServer{
			flags: &serverFlags{security: f}, live: newLiveSecurity(first),
			self: config.Server{Host: "127.0.0.1"}, log: hclog.New(&hclog.LoggerOptions{Output: log}),
		}
		go s.watchFiles(nil, t.Context().Done())
		after := func(polls time.Duration, reloads, failures int) {
			t.Helper()
			time.Sleep(polls * pollFiles)
			synctest.Wait()
			if text := readFile(t, log.Name()); strings.Count(text, "reloaded") != reloads || strings.Count(text, "failed") != failures {
				t.Fatalf("want %d reloads and %d failures: %s", reloads, failures, text)
			}
		}
		after(5, 0, 0)
		writeFile(t, f.tokenFile, "ol")
		after(1, 0, 0)
		writeFile(t, f.tokenFile, "old\nnew")
		after(2, 1, 0)

		// The issuer's clock is ahead.
		ca.Sign("server", &x509.Certificate{
			IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: time.Now().Add(10 * pollFiles), NotAfter: time.Now().Add(time.Hour),
		})
		after(9, 1, 1)
		after(9, 2, 1)
	})
}

func TestFilesThatChangedBeforeTheServerHadItsAddressAreLoadedAtOnce(t *testing.T) {
	f := securityFlags{tokenFile: tokenFile(t, "old"), maxConnections: 2}
	first, err := f.load()
	ok(t, err)
	writeFile(t, f.tokenFile, "new")
	s := listServer{flags: &serverFlags{security: f}, live: newLiveSecurity(first), log: hclog.NewNullLogger()}
	defer s.keepReloading()()
	if token := s.live.now.Load().token; token != "new" {
		t.Errorf("the token is %q", token)
	}
}
