package connections

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
)

// Encrypt starts TLS on a dialled connection, and closes it if that fails.
// The certificate must match the host in the address, unless config sets another name.
func Encrypt(ctx context.Context, conn net.Conn, address string, config *tls.Config) (net.Conn, error) {
	config = cmp.Or(config, new(tls.Config)).Clone()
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
