//go:build !unix

package multicast

import (
	"errors"
	"fmt"

	"paxos/internal/transport"
)

// Transport does not exist on this system.
type Transport struct{ transport.Transport }

// Open returns an error that matches errors.ErrUnsupported.
func Open(Options) (*Transport, error) {
	return nil, fmt.Errorf("multicast: %w", errors.ErrUnsupported)
}

// Interface returns no name.
func (*Transport) Interface() string { return "" }

// Loopback returns false.
func (*Transport) Loopback() bool { return false }

// ReceiveBuffer returns 0.
func (*Transport) ReceiveBuffer() int { return 0 }
