package servers

import (
	"crypto/x509"
	"paxos/internal/lab/testutil/needs"
	"testing"
)

func TestWithoutAPeerAuthorityACertificateNeedsNoClientUse(t *testing.T) {
	ca := needs.NewAuthority(t, "ca")
	ca.Sign("server", &x509.Certificate{DNSNames: []string{"n1"}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	s, err := (&securityFlags{cert: ca.Path("server.pem"), key: ca.Path("server.key"), maxConnections: 2}).load(nil)
	ok(t, err)
	ok(t, s.newFlaw(security{}, "n1"))
}
