package cli

import (
	"crypto/x509"
	"fmt"
	"strings"

	"paxos/internal/input"
)

// ReadToken reads a bearer token, and trims white space. It returns "" if path is empty.
func ReadToken(flag, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	text, err := input.ReadText(path, MaxPEM)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	token := strings.TrimSpace(string(text))
	if token == "" || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return "", fmt.Errorf("%s %s: want one word of printable ASCII characters, such as the output of openssl rand -hex 32", flag, path)
	}
	return token, nil
}

// MaxPEM is the maximum size in bytes of a file with a token, a key or certificates.
const MaxPEM = 16 << 20

// ReadCertificates reads the certificates in a file. It returns nil if path is empty.
func ReadCertificates(flag, path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	text, err := input.ReadText(path, MaxPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s %s: no PEM certificate found", flag, path)
	}
	return pool, nil
}
