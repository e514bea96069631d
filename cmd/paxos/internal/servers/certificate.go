package servers

import (
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/engine"
	"paxos/internal/core/section"
	"paxos/internal/node"
)

// certificateChecks return the reasons why clients or peers reject the certificate of a server at a host.
var certificateChecks = []func(s security, host string) error{
	func(s security, _ string) error {
		switch now, c := time.Now(), s.chain[0]; {
		case now.After(c.NotAfter):
			return fmt.Errorf("the certificate expired at %s", c.NotAfter.Format(time.RFC3339))
		case now.Before(c.NotBefore):
			return fmt.Errorf("the certificate is not valid before %s; check the clock", c.NotBefore.Format(time.RFC3339))
		}
		return nil
	},
	func(s security, _ string) error {
		if !permits(s.chain[0], x509.ExtKeyUsageServerAuth) {
			return errors.New("the extended key usage of the certificate lacks serverAuth")
		}
		return nil
	},
	func(s security, _ string) error {
		if s.authorities != nil && !permits(s.chain[0], x509.ExtKeyUsageClientAuth) {
			return errors.New("the extended key usage of the certificate lacks clientAuth, which peers with --peer-ca require")
		}
		return nil
	},
	func(s security, host string) error {
		if err := s.chain[0].VerifyHostname(host); err != nil {
			return fmt.Errorf("the certificate is not valid for the host %s: %w", host, err)
		}
		return nil
	},
	func(s security, _ string) error {
		if _, err := s.verifiedChains(); err != nil {
			return fmt.Errorf("the certificate cannot be verified with --peer-ca: %w", err)
		}
		return nil
	},
}

// permits reports whether a certificate may be used for a purpose. One that names no purpose permits all.
func permits(c *x509.Certificate, usage x509.ExtKeyUsage) bool {
	return len(c.ExtKeyUsage)+len(c.UnknownExtKeyUsage) == 0 ||
		slices.Contains(c.ExtKeyUsage, usage) || slices.Contains(c.ExtKeyUsage, x509.ExtKeyUsageAny)
}

// verifiedChains returns the chains from the certificate to the authorities of the peers, or nil if there are no such authorities.
func (s security) verifiedChains() ([][]*x509.Certificate, error) {
	if s.authorities == nil {
		return nil, nil
	}
	between := x509.NewCertPool()
	for _, c := range s.chain[1:] {
		between.AddCert(c)
	}
	return s.chain[0].Verify(x509.VerifyOptions{Roots: s.authorities, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
}

// newFlaw returns the first flaw of the certificate that the one in old, if there is one, does not have. A shared
// flaw does not count, because the server would gain nothing by keeping the old certificate.
func (s security) newFlaw(old security, host string) error {
	if s.chain == nil {
		return nil
	}
	for _, check := range certificateChecks {
		if err := check(s, host); err != nil && (old.chain == nil || check(old, host) == nil) {
			return err
		}
	}
	return nil
}

// warnOfFlaw logs a flaw of the certificate. The server runs nevertheless: its
// clock may be wrong after a boot, and a reload can replace the certificate.
func (s security) warnOfFlaw(log hclog.Logger, host string) {
	if err := s.newFlaw(security{}, host); err != nil {
		log.Warn("clients or peers will reject the certificate", "error", err)
	}
}

// expiry returns when the certificate, or the last of its chains to the authorities, expires.
func (s security) expiry() (last time.Time) {
	chains, err := s.verifiedChains() // a failure is reported as a flaw
	if len(chains) == 0 {
		known := s.neededChain()
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			known = append(known, invalid.Cert) // it may be an authority
		}
		chains = append(chains, known)
	}
	for _, chain := range chains {
		first := slices.MinFunc(chain, byExpiry)
		if first.NotAfter.After(last) {
			last = first.NotAfter
		}
	}
	return last
}

// neededChain returns the certificate, and its issuer in --tls-cert that expires last. Clients may not need
// the rest of that file: they may trust a root of which it has an expired, cross-signed certificate.
func (s security) neededChain() []*x509.Certificate {
	own := s.chain[0]
	issuers := slices.DeleteFunc(slices.Clone(s.chain[1:]), func(c *x509.Certificate) bool { return own.CheckSignatureFrom(c) != nil })
	if len(issuers) == 0 {
		return []*x509.Certificate{own}
	}
	return []*x509.Certificate{own, slices.MaxFunc(issuers, byExpiry)}
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

const (
	// expiryNotice is how long before the expiry the warnings begin, as in the alert PaxosCertificateExpires.
	expiryNotice = 14 * 24 * time.Hour
	// remindEvery is the time between two equal lines about the expiry.
	remindEvery = 24 * time.Hour
)

// expiryReminder has the last line about the expiry of the certificate. The zero value is ready for use.
type expiryReminder struct {
	at      time.Time
	expires time.Time
	expired bool
}

// remind logs that the certificate in use expires soon or has expired, if that is news or a reminder is due.
func (last *expiryReminder) remind(log hclog.Logger, s *security, now time.Time) {
	if s.chain == nil {
		return
	}
	own := s.chain[0]
	subject := "an authority in --peer-ca or --tls-cert"
	notice := expiryNotice
	if s.expires.Equal(own.NotAfter) {
		subject = "the certificate in --tls-cert"
		notice = min(notice, own.NotAfter.Sub(own.NotBefore)/4) // a short-lived one is usually renewed with a third of its life left
	}
	expired := now.After(s.expires)
	logged := s.expires.Equal(last.expires) && expired == last.expired && now.Sub(last.at) < remindEvery
	if logged || s.expires.Sub(now) > notice {
		return
	}
	*last = expiryReminder{at: now, expires: s.expires, expired: expired}
	fields := []any{"expiry", s.expires.Format(time.RFC3339), "remedy", "renew " + subject}
	if expired {
		log.Error("a certificate has expired, so clients and peers cannot connect", fields...)
	} else {
		log.Warn("a certificate expires soon", fields...)
	}
}

// outOfDate returns the reason and the remedy if a request has failed for the dates in a server's certificate, or "".
func outOfDate(err error) string {
	invalid, ok := errors.AsType[x509.CertificateInvalidError](err)
	if !ok || invalid.Reason != x509.Expired {
		return ""
	}
	c := invalid.Cert
	if time.Now().Before(c.NotBefore) {
		return fmt.Sprintf("certificate %q is not valid before %s; check the clocks", c.Subject, c.NotBefore.Format(time.RFC3339))
	}
	return fmt.Sprintf("certificate %q expired at %s; renew it", c.Subject, c.NotAfter.Format(time.RFC3339))
}

// certifiedList is a list whose figures include the expiry of the certificate in use.
type certifiedList struct {
	engine.List
	live *liveSecurity
}

// Without this method, the server would silently read whole chunks.
var _ section.Source = certifiedList{}

// Figures implements server.Engine.
func (l certifiedList) Figures() (node.Figures, bool) {
	f, known := l.List.Figures()
	f.CertificateExpiry = l.live.now.Load().expires
	return f, known
}
