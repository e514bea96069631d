package httpx

import (
	"context"
	"net"
)

// DialBack lets two servers connect while only one of them resolves the name of
// the other; see "Stale names" in package stream. Both need it. All fields are required.
type DialBack struct {
	Self     string   // the address that the peers have for this server
	Listener net.Addr // where this server listens
	// Dial connects to the IP address and port in at, where it expects the certificate for address.
	Dial func(ctx context.Context, address, at string) (net.Conn, error)
}
