package stream

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"paxos/internal/sys/httpx"
	"paxos/internal/sys/system"
)

const (
	// upgradeToken is the name and version of this protocol; see doc.go.
	upgradeToken   = "paxos-peer/1"
	clusterHeader  = "Paxos-Cluster"
	senderHeader   = "Paxos-Sender"
	receiverHeader = "Paxos-Receiver"
	// answerBytes limits the size of the response to an upgrade request.
	answerBytes = 16 << 10
)

// route is a way to a peer: by its address, or by dialling back.
type route struct {
	at   netip.AddrPort // where to dial back; not valid: dial the address
	took time.Duration  // the last attempt
}

// connect dials the peer and upgrades the connection.
func (p *peer) connect(ctx context.Context, r *route) (*link, error) {
	began, usual := time.Now(), p.t.times
	// Dialling, TLS and the upgrade take up to four round trips. An attempt that has timed out
	// doubles the time for the next one.
	ctx, cancel := context.WithTimeout(ctx, min(max(usual.connect, 2*r.took), slowConnect*usual.connect))
	defer cancel()
	defer func() { r.took = time.Since(began) }()
	conn, err := p.dial(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("dialling: %w", err)
	}
	dialled := time.Since(began)
	setTCPOptions(conn, usual.over(dialled).ack)
	stop := context.AfterFunc(ctx, func() { abort(conn) })
	err = p.upgrade(conn, r)
	if !stop() {
		err = errors.Join(context.Cause(ctx), err)
	}
	if err == nil {
		// A lost SYN or a paused peer delays only one of the two steps.
		fitted := usual.over(min(dialled, time.Since(began)-dialled))
		setTCPOptions(conn, fitted.ack)
		var l *link
		if l, err = newLink(conn, fitted.write); err == nil {
			return l, nil
		}
	}
	abort(conn)
	return nil, err
}

func (p *peer) dial(ctx context.Context, r *route) (net.Conn, error) {
	if r.at.IsValid() {
		return p.t.options.DialBack.Dial(ctx, p.address, r.at.String())
	}
	return p.t.options.Dial(ctx, p.address)
}

// upgrade sends the upgrade request and reads the response.
func (p *peer) upgrade(conn net.Conn, r *route) error {
	o := &p.t.options
	request := &http.Request{
		Method: http.MethodGet,
		URL:    &url.URL{Path: o.Path},
		Host:   p.address,
		Header: make(http.Header),
	}
	if o.AddHeader != nil {
		o.AddHeader(request.Header)
	}
	offer(o.DialBack, request.Header, conn)
	if r.at.IsValid() {
		request.Header.Set(dialledBackHeader, "1")
	}
	request.Header.Set("Connection", "Upgrade")
	request.Header.Set("Upgrade", upgradeToken)
	request.Header.Set(clusterHeader, o.Cluster.String())
	request.Header.Set(senderHeader, o.Self.ID.String())
	request.Header.Set(receiverHeader, p.id.String())
	if err := request.Write(conn); err != nil {
		return fmt.Errorf("requesting the upgrade: %w", err)
	}
	from := bufio.NewReader(io.LimitReader(conn, answerBytes))
	answer, err := httpx.ReadResponse(from, request)
	if err != nil {
		return fmt.Errorf("waiting for the upgrade: %w", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusUnauthorized {
		return fmt.Errorf("refused: %s: %w", answer.Status, httpx.ErrPeerToken)
	}
	if answer.StatusCode != http.StatusSwitchingProtocols || answer.Proto != "HTTP/1.1" { // only 1.1 has upgrades
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 1<<10)) // use the text read so far
		return fmt.Errorf("refused: %s: %s", answer.Status, strings.TrimSpace(string(text)))
	}
	if from.Buffered() > 0 {
		return errUnexpectedData
	}
	return nil
}

// listen blocks until the connection closes. The peer must not send data on it.
func (l *link) listen() error {
	var b [1]byte
	n, err := l.conn.Read(b[:])
	switch {
	case n > 0:
		return errUnexpectedData
	case err == io.EOF:
		return errPeerClosed
	}
	return fmt.Errorf("reading: %w", err)
}

// abort closes a connection immediately. TLS would first send an alert, which blocks for
// seconds if the peer does not read.
func abort(conn net.Conn) {
	if wrapper, ok := conn.(interface{ NetConn() net.Conn }); ok && wrapper.NetConn() != nil {
		abort(wrapper.NetConn())
	}
	conn.Close() // may already be closed
}

// setTCPOptions sets options that detect dead connections quickly. The connection also works
// without them, so errors are ignored.
func setTCPOptions(conn net.Conn, ack time.Duration) {
	tcp, _ := httpx.UnderlyingTCP(conn)
	if tcp == nil {
		return
	}
	_ = tcp.SetNoDelay(true)
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second, Count: 5})
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) {
		_ = system.SetAckTimeout(fd, ack)
	})
}
