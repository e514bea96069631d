package measure

import (
	"errors"
	"fmt"
	"net"
	"time"

	"paxos/internal/base/stats"
)

// RoundTrip returns the median time in which a byte crosses a TCP connection on the loopback and returns.
func RoundTrip() (time.Duration, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer l.Close()
	near, err := net.DialTimeout("tcp", l.Addr().String(), 10*time.Second)
	if err != nil {
		return 0, err
	}
	defer near.Close()
	far, err := l.Accept()
	if err != nil {
		return 0, err
	}
	defer far.Close()
	times := make([]time.Duration, 21)
	for i := range times {
		began := time.Now()
		if err := errors.Join(pass(near, far), pass(far, near)); err != nil {
			return 0, fmt.Errorf("measure the round trip: %w", err)
		}
		times[i] = time.Since(began)
	}
	return stats.Median(times), nil
}

// pass sends a byte from one end of a connection to the other.
func pass(from, to net.Conn) error {
	var b [1]byte
	_, sent := from.Write(b[:])
	limited := to.SetReadDeadline(time.Now().Add(10 * time.Second))
	_, received := to.Read(b[:])
	return errors.Join(sent, limited, received)
}
