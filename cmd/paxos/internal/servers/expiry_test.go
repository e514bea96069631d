package servers

import (
	"bytes"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/lab/testutil/needs"
)

func TestTheExpiryIsLoggedBeforeAndAtItsTimeAndThenDaily(t *testing.T) {
	const day = 24 * time.Hour
	began := time.Now()
	var reminder expiryReminder
	for _, step := range []struct {
		life, now time.Duration
		want      string
	}{
		{4 * day, 2 * day, ""},
		{4 * day, 3 * day, "expires soon"},
		{90 * day, 75 * day, ""},
		{90 * day, 76 * day, "expires soon"},
		{90 * day, 76*day + time.Hour, ""},
		{89 * day, 76*day + time.Hour, "expires soon"}, // after a reload
		{89 * day, 89 * day, "expires soon"},
		{89 * day, 89*day + time.Second, "[ERROR] a certificate has expired"},
		{89 * day, 89*day + time.Hour, ""},
		{89 * day, 91 * day, "has expired"},
	} {
		s := security{chain: []*x509.Certificate{{NotBefore: began, NotAfter: began.Add(step.life)}}}
		s.expires = s.expiry()
		var out bytes.Buffer
		reminder.remind(hclog.New(&hclog.LoggerOptions{Output: &out}), &s, began.Add(step.now))
		if got := out.String(); !strings.Contains(got, step.want) || step.want == "" && got != "" {
			t.Errorf("%+v: got %q", step, got)
		}
	}
}

func TestAnAuthorityThatHasAlreadyExpiredDeterminesTheExpiry(t *testing.T) {
	ca := needs.NewAuthorityUntil(t, "ca", time.Now().Add(-time.Minute))
	own, _ := ca.Sign("server", new(x509.Certificate))
	for flag, s := range map[string]security{
		"--peer-ca":  {chain: []*x509.Certificate{own}, authorities: ca.Pool()},
		"--tls-cert": {chain: []*x509.Certificate{own, ca.Cert}},
	} {
		if got := s.expiry(); !got.Equal(ca.Cert.NotAfter) {
			t.Errorf("in %s: got %v, want %v", flag, got, ca.Cert.NotAfter)
		}
	}
}

func TestCertificatesThatClientsMayNotNeedDoNotDetermineTheExpiry(t *testing.T) {
	expired := needs.NewAuthorityUntil(t, "old root", time.Now().Add(-time.Minute))
	issuer := expired.Intermediate("issuer")
	own, _ := issuer.Sign("server", &x509.Certificate{NotAfter: time.Now().Add(time.Minute)})
	earlier := *issuer.Cert
	earlier.NotAfter = expired.Cert.NotAfter
	for name, chain := range map[string][]*x509.Certificate{
		"unused":           {own, expired.Cert},
		"above the issuer": {own, issuer.Cert, expired.Cert},
		"renewed issuer":   {own, &earlier, issuer.Cert},
	} {
		if got := (security{chain: chain}).expiry(); !got.Equal(own.NotAfter) {
			t.Errorf("%s: got %v, want %v", name, got, own.NotAfter)
		}
	}
}
