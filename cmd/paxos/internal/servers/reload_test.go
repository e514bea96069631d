package servers

import (
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testutil/needs"
	"paxos/internal/sys/config"
)

func TestChangedFilesAreLoadedOnceTheyAreCompleteAndValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := needs.NewAuthority(t, "ca")
		cert, key := ca.Issue("server")
		f := securityFlags{cert: cert, key: key, tokenFile: tokenFile(t, "old"), maxConnections: 2}
		first, err := f.load(nil)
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
			if text := readFile(t, log.Name()); strings.Count(text, "reloaded") != reloads || strings.Count(text, "token failed") != failures {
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

		// While one file is refused, the others must still settle. Its old contents end the failure.
		pem := readFile(t, cert)
		writeFile(t, cert, "")
		after(2, 2, 2)
		writeFile(t, f.tokenFile, "ol")
		after(1, 2, 2)
		if s.live.now.Load().token == "ol" {
			t.Error("a half-written token is in use")
		}
		writeFile(t, f.tokenFile, "old\nnew")
		writeFile(t, cert, pem)
		after(2, 3, 2)
	})
}

func TestFilesThatChangedBeforeTheServerHadItsAddressAreLoadedAtOnce(t *testing.T) {
	file := tokenFile(t, "old")
	s := loadedServer(t, securityFlags{tokenFile: file})
	writeFile(t, file, "new")
	defer s.keepReloading()()
	if token := s.live.now.Load().token; token != "new" {
		t.Errorf("the token is %q", token)
	}
}

func loadedServer(t *testing.T, f securityFlags) listServer {
	t.Helper()
	f.maxConnections = 2
	first, err := f.load(nil)
	ok(t, err)
	return listServer{flags: &serverFlags{security: f}, live: newLiveSecurity(first), log: hclog.NewNullLogger()}
}

func TestABadFileHoldsBackNoOther(t *testing.T) {
	for _, c := range []struct {
		tokens, want string // for admins, writers and readers; at first a,w,r
		emptied      string // a file of TLS
	}{
		{",W,R", "a,W,R", ""},
		{"A,,R", "A,w,R", ""},
		{"A,W,", "A,W,r", ""},
		{"A,W,R", "A,W,R", "server.pem"},
		{"A,W,R", "A,W,R", "server.key"},
		{"A,W,R", "A,W,R", "ca.pem"},
		// No token is ever in two files.
		{"w,,R", "a,w,R", ""},
		{"r,W,", "a,W,r", ""},
		{",a,R", "a,w,R", ""},
		{"A,r,", "A,w,r", ""},
		{",W,a", "a,W,r", ""},
		{"A,,w", "A,w,r", ""},
		{"w,r,", "a,w,r", ""},
		{"A,X,X", "A,w,X", ""},
		{"A,w\nW,w", "A,w\nW,r", ""},
		{"w,a,", "w,a,r", ""},
	} {
		ca := needs.NewAuthority(t, "ca")
		cert, key := ca.Issue("server")
		files := []string{tokenFile(t, "a"), tokenFile(t, "w"), tokenFile(t, "r")}
		s := loadedServer(t, securityFlags{cert: cert, key: key, peerCA: ca.Path("ca.pem"), adminTokenFile: files[0], tokenFile: files[1], readTokenFile: files[2]})
		old := s.live.now.Load()
		ca.Issue("server")
		for i, text := range strings.Split(c.tokens, ",") {
			writeFile(t, files[i], text)
		}
		if c.emptied != "" {
			writeFile(t, ca.Path(c.emptied), "")
		}
		s.reload()
		now := s.live.now.Load()
		if got := now.adminToken + "," + now.token + "," + now.readToken; got != c.want || !s.live.reloadFailing() {
			t.Errorf("%q: tokens %q, errors %v", c, got, now.refused)
		}
		if kept := now.chain[0].Equal(old.chain[0]) && now.authorities == old.authorities; kept != (c.emptied != "") {
			t.Errorf("%q: kept the certificates: %v", c, kept)
		}
	}
}

func TestATokenFromAPipeStaysAndItsReloadIsReported(t *testing.T) {
	r, w, err := os.Pipe()
	ok(t, err)
	defer r.Close()
	_, err = w.WriteString("secret")
	ok(t, err)
	ok(t, w.Close())
	s := loadedServer(t, securityFlags{tokenFile: fmt.Sprint("/dev/fd/", r.Fd())})
	if now := s.reload(); now.token != "secret" || len(now.refused) != 1 {
		t.Errorf("token %q, errors %v", now.token, now.refused)
	}
}
