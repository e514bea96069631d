package platform

import (
	"context"
	"errors"
	"net"
	"time"
)

// redialEvery is the interval between two TCP connects of one attempt. After a lost SYN,
// dialling again is faster than the kernel, which retransmits it after one second, then two.
const redialEvery = 500 * time.Millisecond

// DialTCP connects to address. It returns when ctx ends, at the latest.
func DialTCP(ctx context.Context, address string) (net.Conn, error) {
	return redial(ctx, func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", address) })
}

// DialContext is the method of a net.Dialer, for a client of TCP servers. A client has no store, so its platform is that of the working folder.
func DialContext(ctx context.Context, _, address string) (net.Conn, error) {
	return Of(".").Dial(ctx, address, address)
}

// SimulatedDial returns DialContext if the platform is simulated, and otherwise nil: a
// client that dials by itself can choose among the addresses of a name.
func SimulatedDial() func(ctx context.Context, network, address string) (net.Conn, error) {
	if _, ok := Of(".").(OS); ok {
		return nil
	}
	return DialContext
}

// redial returns the first result of two calls of dial. One continues until ctx ends, because a
// slow link needs that time. The other starts later, and is repeated, in case the link was down.
func redial(ctx context.Context, dial func(context.Context) (net.Conn, error)) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		conn net.Conn
		err  error
	}
	repeated := make(chan result, 1)
	timer := time.AfterFunc(redialEvery, func() {
		defer cancel() // ends the patient call
		for {
			short, end := context.WithTimeout(ctx, redialEvery)
			conn, err := dial(short)
			end()
			var failure net.Error
			if ctx.Err() != nil || !errors.As(err, &failure) || !failure.Timeout() {
				repeated <- result{conn, err}
				return
			}
			<-time.After(time.Millisecond) // a timeout of another kind may come at once
		}
	})
	conn, err := dial(ctx)
	if timer.Stop() {
		return conn, err
	}
	overtaken := errors.Is(ctx.Err(), context.Canceled)
	cancel()
	switch other := <-repeated; {
	case err != nil && (other.err == nil || overtaken):
		return other.conn, other.err
	case other.err == nil:
		other.conn.Close()
	}
	return conn, err
}
