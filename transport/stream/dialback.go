package stream

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"paxos/internal/base/rtt"
)

const (
	// dialBackHeader has the sender's address as a member, its end of the connection, and the IP address and port of its listener.
	dialBackHeader = "Paxos-Dial-Back"
	// dialBackMin is the head start of the name. The pause doubles up to dialBackMax while attempts fail.
	dialBackMin = 500 * time.Millisecond
	dialBackMax = 4 * time.Second
)

// DialBack lets two servers connect while only one of them resolves the
// name of the other; see "Stale names" in the package documentation. All fields are required.
type DialBack struct {
	Self     string   // the address that the peers have for this server
	Listener net.Addr // where this server listens
	// Dial is like Options.Dial for address, with the same checks of the certificate, but connects to the IP address and port in at.
	Dial func(ctx context.Context, address, at string) (net.Conn, error)
}

// offer adds to an upgrade request on conn where this server listens. It does nothing on nil.
func (d *DialBack) offer(h http.Header, conn net.Conn) {
	if d == nil {
		return
	}
	source := ipAndPort(conn.LocalAddr().String())
	listener := ipAndPort(d.Listener.String())
	if listener.Addr().IsUnspecified() {
		listener = netip.AddrPortFrom(source.Addr(), listener.Port())
	}
	if listener.IsValid() {
		h.Set(dialBackHeader, d.Self+" "+source.String()+" "+listener.String())
	}
}

// offered returns where to dial the member with an address, given its accepted
// upgrade request from remote. The result is not valid if there is no such place.
func offered(h http.Header, address, remote string) (none netip.AddrPort) {
	fields := strings.Fields(h.Get(dialBackHeader))
	if len(fields) < 3 {
		return none
	}
	source := ipAndPort(fields[1])
	listener := ipAndPort(fields[2])
	switch {
	case fields[0] != address: // a store that was started elsewhere may be a copy (rule 10)
	case ipAndPort(address).IsValid(): // there is no name that could be stale
	case source != ipAndPort(remote): // behind NAT or a proxy, its IP addresses may be those of other hosts here
	case listener.Addr().IsLoopback() && !source.Addr().IsLoopback(): // that would lead to this host
	default:
		return listener
	}
	return none
}

// ipAndPort parses an address. The result is not valid for a host name.
func ipAndPort(address string) netip.AddrPort {
	parsed, _ := netip.ParseAddrPort(address)
	return parsed
}

// follow acts on the offer in the newest connection of the peer. Another offer ends
// the connection to the previous place, which may be another process. The caller holds Transport.mu.
func (p *peer) follow(at netip.AddrPort) {
	if at == p.offer {
		return
	}
	if p.offer.IsValid() {
		p.endDialBack()
	}
	p.offer = at
	if at.IsValid() {
		ctx, cancel := context.WithCancel(p.ctx)
		p.endDialBack = cancel
		p.t.goroutines.Go(func() { p.dialBack(ctx, at.String()) })
	}
}

// dialBack connects to the peer at an IP address whenever its name does not lead to it. It
// runs beside run, so that neither a resolver that hangs nor a filtered address delays the other.
func (p *peer) dialBack(ctx context.Context, at string) {
	back := &route{dial: func(ctx context.Context, address string) (net.Conn, error) {
		return p.t.options.DialBack.Dial(ctx, address, at)
	}}
	for failures := 0; p.awaitIdle(ctx); {
		select {
		case <-time.After(rtt.BackOff(dialBackMin, dialBackMax, failures)):
		case <-ctx.Done():
			return
		}
		gone := p.t.Header(p.id) == nil // another process may have its IP address by now
		if gone || p.status().Connected {
			failures = 0
			continue
		}
		l, err := p.connect(ctx, back)
		if err != nil {
			failures++
			p.log.Debug("a peer does not answer at its IP address", "ip", at, "error", err)
			continue
		}
		failures = 0
		p.log.Warn("connected to a peer by its IP address, because its name did not lead to it", "ip", at)
		_ = p.serve(ctx, l) // the status has the error, and run logs a lasting failure
	}
}
