package needs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
)

// Authority signs certificates and stores them in a directory.
type Authority struct {
	t    *testing.T
	dir  string
	Cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority returns an authority whose own certificate is in NAME.pem.
func NewAuthority(t *testing.T, name string) *Authority {
	t.Helper()
	return NewAuthorityUntil(t, name, time.Time{})
}

// NewAuthorityUntil is NewAuthority with the time of its expiry; zero: in an hour.
func NewAuthorityUntil(t *testing.T, name string, expiry time.Time) *Authority {
	t.Helper()
	a := &Authority{t: t, dir: t.TempDir()}
	a.Cert, a.key = a.Sign(name, &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, NotAfter: expiry})
	return a
}

// Issue creates NAME.pem and NAME.key with a certificate for 127.0.0.1.
func (a *Authority) Issue(name string) (cert, key string) {
	a.t.Helper()
	a.Sign(name, &x509.Certificate{
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	})
	return a.Path(name + ".pem"), a.Path(name + ".key")
}

// Path returns the path of a file in the directory of the authority.
func (a *Authority) Path(file string) string { return filepath.Join(a.dir, file) }

// Sign creates a certificate. The first one is self-signed.
func (a *Authority) Sign(name string, c *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	ensure.NoError(a.t, err)
	c.SerialNumber, err = rand.Int(rand.Reader, big.NewInt(1<<62))
	ensure.NoError(a.t, err)
	c.Subject = pkix.Name{CommonName: name}
	if c.NotAfter.IsZero() {
		c.NotBefore, c.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	}
	parent, signer := c, key
	if a.Cert != nil {
		parent, signer = a.Cert, a.key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, &key.PublicKey, signer)
	ensure.NoError(a.t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	ensure.NoError(a.t, err)
	a.write(name+".pem", "CERTIFICATE", der)
	a.write(name+".key", "PRIVATE KEY", private)
	made, err := x509.ParseCertificate(der)
	ensure.NoError(a.t, err)
	return made, key
}

func (a *Authority) write(file, kind string, der []byte) {
	ensure.NoError(a.t, os.WriteFile(a.Path(file), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
}

// Pool returns a pool with the authority's certificate.
func (a *Authority) Pool() *x509.CertPool {
	p := x509.NewCertPool()
	p.AddCert(a.Cert)
	return p
}

// Intermediate returns an authority whose own certificate is signed by a.
func (a *Authority) Intermediate(name string) *Authority {
	a.t.Helper()
	below := &Authority{t: a.t, dir: a.dir}
	below.Cert, below.key = a.Sign(name, &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign})
	return below
}
