package httpx

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
)

// Encrypt starts TLS on a dialled connection, and closes it if that fails.
// The certificate must match the host in the address, unless config sets another name.
func Encrypt(ctx context.Context, conn net.Conn, address string, config *tls.Config) (net.Conn, error) {
	config = WithoutHTTP2(cmp.Or(config, new(tls.Config)))
	if config.ServerName == "" {
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	encrypted := tls.Client(conn, config)
	if err := encrypted.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, err
	}
	return encrypted, nil
}

// WithoutHTTP2 returns a copy of config that does not offer HTTP/2, or nil for nil. net/http adds that
// protocol to the configuration of a server, and a connection that has agreed on it cannot carry HTTP/1.1.
func WithoutHTTP2(config *tls.Config) *tls.Config {
	if config == nil {
		return nil
	}
	config = config.Clone()
	config.NextProtos = slices.DeleteFunc(slices.Clone(config.NextProtos), func(name string) bool { return name == "h2" })
	return config
}

var errPeerCertificate = errors.New("nodes must present a certificate signed by a known authority")

// VerifyPeer makes the checks of a server that requires a certificate, if config has ClientCAs. The
// handshake has shown that the caller has the certificate's key. state is nil without TLS.
func VerifyPeer(state *tls.ConnectionState, config *tls.Config) (err error) {
	if config.ClientCAs == nil {
		return nil
	}
	if state == nil || len(state.PeerCertificates) == 0 {
		return errPeerCertificate
	}
	options := x509.VerifyOptions{
		Roots:         config.ClientCAs,
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	if config.Time != nil {
		options.CurrentTime = config.Time()
	}
	var raw [][]byte
	for _, c := range state.PeerCertificates {
		options.Intermediates.AddCert(c)
		raw = append(raw, c.Raw)
	}
	verified := *state
	verified.VerifiedChains, err = state.PeerCertificates[0].Verify(options)
	if err == nil && config.VerifyPeerCertificate != nil {
		err = config.VerifyPeerCertificate(raw, verified.VerifiedChains)
	}
	if err == nil && config.VerifyConnection != nil {
		err = config.VerifyConnection(verified)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errPeerCertificate, err)
	}
	return nil
}
