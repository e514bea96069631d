package stream

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"paxos/internal/sys/httpx"
)

const (
	// dialBackHeader has the sender's address as a member, its end of the connection, and the IP address and port of its listener.
	dialBackHeader = "Paxos-Dial-Back"
	// dialledBackHeader marks a request whose sender has not looked up the name of the receiver.
	dialledBackHeader = "Paxos-Dialled-Back"
	// nameLifetime is how long a connection by name shows that the name leads here. Resolvers usually cache as long.
	nameLifetime = 30 * time.Second
)

func isDialledBack(h http.Header) bool { return h.Get(dialledBackHeader) != "" }

// hasName reports whether this process may be dialled back.
//
// Invariant (rule 10): a dial-back connection is established only with a process to which some member's resolver
// has led within nameLifetime (platform.Resolver is one of its caches).
// Only the name distinguishes a store from its copy, which could form a second majority. An
// older connection does not count even if it is open: it outlasts a change of the name, and a pause of this machine.
func (t *Transport) hasName() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.reachedByName) < nameLifetime
}

// offer adds to an upgrade request on conn where this server listens. It does nothing if d is nil.
func offer(d *httpx.DialBack, h http.Header, conn net.Conn) {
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
	case listener.Addr() == source.Addr(), listener.Addr().IsLoopback() && source.Addr().IsLoopback(): // it may offer only its own host
		return listener
	}
	return none
}

// ipAndPort parses an address. The result is not valid for a host name.
func ipAndPort(address string) netip.AddrPort {
	parsed, _ := netip.ParseAddrPort(address)
	return parsed
}

// noteOffer records the offer in the newest connection of the peer. The caller holds Transport.mu.
func (p *peer) noteOffer(at netip.AddrPort) {
	if at.IsValid() && at != p.offer {
		notify(p.moved)
	}
	p.offer = at
}

// takeOffer returns where to dial back. The result is not valid if there is no such place.
func (p *peer) takeOffer() (none netip.AddrPort) {
	p.t.mu.Lock()
	defer p.t.mu.Unlock()
	select {
	case <-p.moved:
		p.byName.took = 0 // timeouts at the old place do not show that the link is slow
		p.back.took = 0
	default:
	}
	if p.t.accepted[p.id] == nil { // another process may have its IP address by now
		return none
	}
	return p.offer
}

// reach connects to the peer by its name, or else by dialling back. The error is that of the name.
// The attempts never overlap, because a second upgrade would replace the first one at the peer.
func (p *peer) reach(ctx context.Context) (*link, error) {
	l, nameErr := p.connectUnlessMoved(ctx, &p.byName)
	if nameErr == nil {
		p.log.Info("connected to a peer")
		return l, nil
	}
	p.back.at = p.takeOffer()
	if !p.back.at.IsValid() {
		return nil, nameErr
	}
	l, err := p.connectUnlessMoved(ctx, &p.back)
	if err != nil {
		p.log.Debug("dialling back failed", "ip", p.back.at, "error", err)
		return nil, nameErr
	}
	p.byName.took = p.back.took // the link is no slower than this
	// This is not a warning: the attempt by name may have begun while the peer was down.
	p.log.Info("connected to a peer by its IP address", "ip", p.back.at, "by_name", nameErr)
	return l, nil
}

// connectUnlessMoved is connect without the extra time for a slow link if the peer offers a new place: its old one is often silent.
func (p *peer) connectUnlessMoved(ctx context.Context, r *route) (*link, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(p.t.times.connect, func() {
		select {
		case <-p.moved:
			notify(p.moved) // for takeOffer
			cancel()
		case <-ctx.Done():
		}
	}).Stop()
	return p.connect(ctx, r)
}
