package cli

import (
	"crypto/x509"
	"fmt"
	"strings"

	"paxos/internal/sys/httpx"
	"paxos/internal/sys/input"
)

// ReadTokens reads a file with one bearer token per line. It returns them in
// the form of server.Options.Token, without other white space, or "" if path is empty.
func ReadTokens(files *input.Files, flag, path string) (string, error) {
	if path == "" {
		return "", nil
	}
	text, err := files.ReadText(path, MaxPEM)
	if err != nil {
		return "", fmt.Errorf("%s: %w", flag, err)
	}
	const want = "want one word of printable ASCII characters, such as the output of openssl rand -hex 32"
	tokens := strings.Fields(string(text))
	if len(tokens) == 0 {
		return "", fmt.Errorf("%s %s: %s", flag, path, want)
	}
	for i, line := range strings.Split(string(text), "\n") {
		switch line = strings.TrimSpace(line); {
		case strings.HasPrefix(line, "#") && len(tokens) > 1: // a token that is commented out would admit clients
			return "", fmt.Errorf("%s %s, line %d: a token file cannot have comments; delete the line", flag, path, i+1)
		case !httpx.ValidToken(line):
			return "", fmt.Errorf("%s %s, line %d: %s", flag, path, i+1, want)
		}
	}
	return strings.Join(tokens, "\n"), nil
}

// MaxPEM is the maximum size in bytes of a file with a token, a key or certificates.
const MaxPEM = 16 << 20

// ReadCertificates reads the certificates in a file. It returns nil if path is empty.
func ReadCertificates(files *input.Files, flag, path string) (*x509.CertPool, error) {
	if path == "" {
		return nil, nil
	}
	text, err := files.ReadText(path, MaxPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", flag, err)
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%s %s: no PEM certificate found", flag, path)
	}
	return pool, nil
}
