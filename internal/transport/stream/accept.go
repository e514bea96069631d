package stream

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"paxos/internal/sys/httpx"
	"paxos/protocol"
)

// refusal is the response to a refused upgrade request.
type refusal struct {
	status  int
	code    string
	message string
}

// Handler accepts connections of peers. Each is upgraded from HTTP to a stream of frames, which
// Receive returns. Register it with an HTTP/1.1 server under Options.Path. The limits of that
// server, for the size and time of headers, also apply to the upgrade request.
func (t *Transport) Handler() http.Handler { return http.HandlerFunc(t.accept) }

func (t *Transport) accept(w http.ResponseWriter, r *http.Request) {
	from, no := t.check(r)
	if no != nil {
		t.refuse(w, r, no)
		return
	}
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if errors.Is(err, http.ErrNotSupported) && r.ProtoMajor == 1 {
		t.refuse(w, r, &refusal{http.StatusInternalServerError, "wrapped_writer",
			fmt.Sprintf("cannot take over the connection from a %T: give that wrapper of the http.ResponseWriter a method Unwrap, or serve the peers' path without its middleware", w)})
		return
	}
	if err != nil {
		t.refuse(w, r, &refusal{http.StatusHTTPVersionNotSupported, "http_version", "peers must use HTTP/1.1: " + err.Error()})
		return
	}
	err = errEarlyData
	if buffered.Reader.Buffered() == 0 {
		err = t.admit(from, conn, r.Header)
	}
	if err != nil {
		t.counters.ReceiveError()
		conn.Close()
		t.warnings.Warn(t.options.Log, "rejected a peer's connection", "peer", from, "remote", r.RemoteAddr, "error", err)
	}
}

// check returns the ID of the sender, or the reason to refuse the request.
func (t *Transport) check(r *http.Request) (protocol.NodeID, *refusal) {
	if t.closed.Load() { // the peers are forgotten, and none of them was removed
		return 0, &refusal{http.StatusServiceUnavailable, "stopping", "this server is stopping"}
	}
	if r.Method != http.MethodGet {
		return 0, &refusal{http.StatusMethodNotAllowed, "method_not_allowed", "peers must connect with GET"}
	}
	if authorize := t.options.Authorize; authorize != nil {
		if err := authorize(r); errors.Is(err, httpx.ErrPeerToken) {
			return 0, &refusal{http.StatusUnauthorized, "unauthorized", err.Error()}
		} else if err != nil {
			return 0, &refusal{http.StatusForbidden, "forbidden", err.Error()}
		}
	}
	if !hasToken(r.Header, "Connection", "upgrade") || !hasToken(r.Header, "Upgrade", upgradeToken) {
		return 0, &refusal{http.StatusUpgradeRequired, "upgrade_required",
			fmt.Sprintf("this path is only for list servers of this version: expected Connection: Upgrade, Upgrade: %s", upgradeToken)}
	}
	if r.ContentLength != 0 {
		return 0, &refusal{http.StatusBadRequest, "bad_request", "an upgrade request must not have a body"}
	}
	if got := r.Header.Get(clusterHeader); got != t.options.Cluster.String() {
		return 0, &refusal{http.StatusForbidden, "other_cluster", fmt.Sprintf("this is cluster %s, not %.40q", t.options.Cluster, got)}
	}
	// A connection for another server would replace the correct one.
	if got, own := r.Header.Get(receiverHeader), t.options.Self.ID.String(); got != "" && got != own {
		return 0, &refusal{http.StatusForbidden, "other_server", fmt.Sprintf("this is server %s, not %.40q: check the address", own, got)}
	}
	from := senderOf(r)
	switch {
	case !from.Valid():
		return 0, &refusal{http.StatusBadRequest, "bad_request", fmt.Sprintf("%s: %.40q is not a server's id", senderHeader, r.Header.Get(senderHeader))}
	case from == t.options.Self.ID:
		return 0, &refusal{http.StatusForbidden, "own_id", fmt.Sprintf("%s is this server's own id", from)}
	case t.peer(from) == nil:
		return 0, &refusal{http.StatusForbidden, "unknown_peer", fmt.Sprintf("server %s is not a member according to server %s", from, t.options.Self.ID)}
	case isDialledBack(r.Header) && !t.hasName():
		return 0, &refusal{http.StatusForbidden, "forbidden", fmt.Sprintf("no member has reached this server by its name within %v: check its DNS entry, and that its store is not a copy", nameLifetime)}
	}
	return from, nil
}

// senderOf returns the id that the sender of a request claims, or 0.
func senderOf(r *http.Request) protocol.NodeID {
	n, err := strconv.ParseUint(r.Header.Get(senderHeader), 10, 32)
	if err != nil {
		return 0
	}
	return protocol.NodeID(n)
}

func hasToken(h http.Header, name, token string) bool {
	for _, value := range h.Values(name) {
		for part := range strings.SplitSeq(value, ",") {
			if strings.EqualFold(strings.TrimSpace(part), token) {
				return true
			}
		}
	}
	return false
}

func (t *Transport) refuse(w http.ResponseWriter, r *http.Request, no *refusal) {
	log := t.options.Log
	if p := t.peer(senderOf(r)); p != nil && no.status == http.StatusUnauthorized {
		p.noteWrongToken()
		log = p.log
	}
	if no.status != http.StatusServiceUnavailable {
		t.warnings.Warn(log, "refused a connection to the peers' path", "remote", r.RemoteAddr, "code", no.code, "reason", no.message)
	}
	if r.ContentLength != 0 { // otherwise the HTTP server waits for the body before it responds
		_ = http.NewResponseController(w).SetReadDeadline(time.Now())
	}
	switch no.status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", http.MethodGet)
	case http.StatusUpgradeRequired:
		w.Header().Set("Upgrade", upgradeToken)
		w.Header().Set("Connection", "Upgrade")
	}
	httpx.Refuse(w, no.status, no.code, no.message)
}

// upgradeResponse is the response that allows the peer to send frames.
const upgradeResponse = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + upgradeToken + "\r\n\r\n"

// admit adds the connection before it responds, so that frames sent after the
// response are always received.
func (t *Transport) admit(from protocol.NodeID, conn net.Conn, header http.Header) error {
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return err
	}
	in, err := t.addIncoming(from, conn, header)
	if err != nil {
		return err
	}
	_ = conn.SetWriteDeadline(time.Now().Add(t.times.connect)) // an error also fails the write
	if _, err := io.WriteString(conn, upgradeResponse); err != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.drop(in)
		return fmt.Errorf("answering: %w", err)
	}
	if _, ok := in.source.(*socket); ok {
		conn.Close() // the duplicate keeps the connection open
	}
	return nil
}
