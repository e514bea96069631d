package connections

import (
	"cmp"
	"context"
	"crypto/tls"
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
