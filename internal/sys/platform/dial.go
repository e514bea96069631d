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

// slowLookup suffices for a lookup if one name server is silent: resolvers ask the next one after 5 s.
const slowLookup = 6 * time.Second

// resolver has the late answers for all dials of the process.
var resolver = NewResolver(context.Background(), LookupHost)

type dialFunc func(ctx context.Context, address string) (net.Conn, error)

// DialTCP connects to address. It returns when ctx ends, at the latest. If the lookup
// of the name takes longer than that, a later call uses its answer.
func DialTCP(ctx context.Context, address string) (net.Conn, error) {
	return redial(ctx, address, func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	})
}

// AwaitName implements Platform.
func (OS) AwaitName(ctx context.Context, address string) {
	ctx, cancel := context.WithTimeout(ctx, slowLookup)
	defer cancel()
	host, _, _ := net.SplitHostPort(address)
	_, _ = resolver.Lookup(ctx, host) // the dial reports the errors
}

// Dialer returns the method of a net.Dialer, for a client of the TCP servers on p.
func Dialer(p Platform) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, _, address string) (net.Conn, error) { return p.Dial(ctx, address, address) }
}

// redial returns the first result of two calls of dial. One continues until ctx ends, because a
// slow link needs that time. The other starts later, and is repeated, in case the link was down or the lookup is slow.
func redial(ctx context.Context, address string, dial dialFunc) (net.Conn, error) {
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
			conn, err := dialBriefly(ctx, address, dial)
			if ctx.Err() != nil || !IsTimeout(err) {
				repeated <- result{conn, err}
				return
			}
			<-time.After(time.Millisecond) // a timeout of another kind may come at once
		}
	})
	conn, err := dial(ctx, address)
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

// dialBriefly tries the IP addresses of a name, which share the time of redialEvery. The error is a timeout if one of them may yet answer.
func dialBriefly(ctx context.Context, address string, dial dialFunc) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ips, failure := resolver.Lookup(ctx, host)
	if failure != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: failure}
	}
	for _, ip := range ips {
		short, end := context.WithTimeout(ctx, redialEvery/time.Duration(len(ips)))
		conn, err := dial(short, net.JoinHostPort(ip, port))
		end()
		if err == nil {
			return conn, nil
		}
		if !IsTimeout(failure) {
			failure = err
		}
	}
	return nil, failure
}

// IsTimeout reports whether a dial or a request has run out of time.
func IsTimeout(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}
