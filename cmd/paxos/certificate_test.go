package main

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/needs"
)

func TestAReloadKeepsTheCertificateThatWorks(t *testing.T) {
	t.Parallel()
	ca, other := needs.NewAuthority(t, "ca"), needs.NewAuthority(t, "other")
	cert, key := ca.Issue("server")
	s := serveProcesses(t, servers.Options{Count: 1, Args: []string{"--tls-cert", cert, "--tls-key", key, "--peer-ca", ca.Path("ca.pem")}, TLS: &tls.Config{RootCAs: ca.Pool()}})
	now := time.Now().Truncate(time.Second)
	scraper := &scraper{t: t, client: *s.Client(), check: s.Check} // it trusts only a valid certificate
	// reload installs a changed certificate, and returns the line that the server logs about it.
	reload := func(signer *needs.Authority, change func(*x509.Certificate)) (line string) {
		c := &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotBefore: now.Add(-time.Hour), NotAfter: now.Add(30 * time.Minute)}
		change(c)
		signer.Sign("next", c)
		ok(t, os.Rename(signer.Path("next.pem"), cert))
		ok(t, os.Rename(signer.Path("next.key"), key))
		before := len(s.log(1))
		s.Process(1).Hangup()
		s.until("a reload", func() bool {
			line = reloadLine.FindString(s.log(1)[before:])
			return line != ""
		})
		failing := figure(scraper.scrape(s.URL(1, "/metrics")), "paxos_reload_failing")
		if (failing == 1) != strings.Contains(line, "failed") {
			t.Errorf("paxos_reload_failing is %v after %s", failing, line)
		}
		s.Client().CloseIdleConnections()
		return line
	}
	expires := func(want time.Time) {
		t.Helper()
		if got := figure(scraper.scrape(s.URL(1, "/metrics")), "paxos_certificate_expiry_timestamp_seconds"); int64(got) != want.Unix() {
			t.Errorf("the certificate expires at %.0f, want %d", got, want.Unix())
		}
		s.Client().CloseIdleConnections()
	}
	usage := func(u x509.ExtKeyUsage) func(*x509.Certificate) {
		return func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{u} }
	}

	contains(t, reload(ca, func(c *x509.Certificate) { c.NotAfter = now.Add(48 * time.Hour) }), "reloaded")
	expires(ca.Cert.NotAfter) // the authority expires first
	contains(t, reload(ca, func(*x509.Certificate) {}), "reloaded")
	for want, change := range map[string]func(*x509.Certificate){
		"expired at":             func(c *x509.Certificate) { c.NotAfter = now.Add(-time.Minute) },
		"is not valid before":    func(c *x509.Certificate) { c.NotBefore = now.Add(20 * time.Minute) },
		"clientAuth":             usage(x509.ExtKeyUsageServerAuth),
		"serverAuth":             usage(x509.ExtKeyUsageClientAuth),
		"not valid for the host": func(c *x509.Certificate) { c.IPAddresses = nil },
	} {
		if line := reload(ca, change); !strings.Contains(line, "old ones stay in use") || !strings.Contains(line, want) {
			t.Errorf("want a refusal with %q: %s", want, line)
		}
	}
	contains(t, reload(other, func(*x509.Certificate) {}), "--peer-ca")
	expires(now.Add(30 * time.Minute))

	// A start has no other certificate to keep. Its flaw does not prevent reloads, but a further flaw does.
	reload(ca, usage(x509.ExtKeyUsageServerAuth))
	before := len(s.log(1))
	ok(t, s.Restart(1))
	s.led()
	contains(t, s.log(1)[before:], "clients or peers will reject the certificate")
	contains(t, reload(ca, usage(x509.ExtKeyUsageServerAuth)), "reloaded")
	contains(t, reload(ca, func(c *x509.Certificate) { c.NotAfter = now.Add(-time.Minute) }), "expired at")
}

var reloadLine = regexp.MustCompile(`.*reload.*\n`)

func TestAnExpiredCertificateIsLoggedAndExplainedButCausesNoRestart(t *testing.T) {
	t.Parallel()
	ca := needs.NewAuthority(t, "ca")
	ca.Sign("n1", &x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, NotAfter: time.Now().Add(-time.Minute)})
	address := freeAddress(t)
	file := ca.Path("servers")
	writeFile(t, file, address)
	p := program(t, t.TempDir(), "server", "--cluster", file, "--node", address, "--init", "--tls-cert", ca.Path("n1.pem"), "--tls-key", ca.Path("n1.key"))
	p.until("the error in the log", func() bool { return strings.Contains(p.stderr(), "a certificate has expired") })
	_, stdout, _ := call(t, "", "status", file, "--tls-ca", ca.Path("ca.pem"), "--timeout", "60")
	contains(t, stdout, `certificate "CN=n1" expired at`)
	_, stdout, _ = call(t, "", "health", address)
	contains(t, stdout, "ok")
	p.stopCleanly()
}
