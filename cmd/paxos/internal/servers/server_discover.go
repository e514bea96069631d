package servers

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/cmd/paxos/internal/roles"
	"paxos/internal/server"
	"paxos/internal/sys/config"
	"paxos/internal/sys/logger"
	"paxos/internal/sys/platform"
	"paxos/internal/sys/system"
)

// Limits for a server without --node: the time to find its own line, the time to wait for one
// answer, and the pause between two rounds of requests.
const (
	discoverTimeout        = 20 * time.Second
	discoverRequestTimeout = time.Second
	discoverPause          = 100 * time.Millisecond
)

// bindAddress returns the address on which the server of a line listens: listen if it is not
// empty, else the line's IP address or localhost, else all addresses, because a host name may
// resolve differently here than on other hosts.
func bindAddress(s config.Server, listen string) string {
	if listen != "" {
		return listen
	}
	if net.ParseIP(s.Host) != nil || s.Host == "localhost" {
		return s.Address()
	}
	return ":" + strconv.Itoa(int(s.Port))
}

// lineFinder determines which line of the cluster file this process is. It listens on the
// addresses of all lines, serves a random id there, and requests the id of each line. The line
// that returns this process's id is its own.
type lineFinder struct {
	network  platform.Platform
	servers  config.Servers
	listen   string // the only address to listen on; empty: those of the lines
	security security

	id     string
	early  *earlyRequests
	http   *http.Server             // serves id
	open   map[string]timedListener // by listen address
	absent error                    // last error for an address that this host does not have

	serving sync.WaitGroup
}

func newLineFinder(network platform.Platform, servers config.Servers, listen string, s security, log hclog.Logger) *lineFinder {
	d := &lineFinder{network: network, servers: servers, listen: listen, security: s, id: server.NewServerID(), open: make(map[string]timedListener)}
	d.early = &earlyRequests{refuse: server.Starting(d.id), started: make(chan struct{})}
	d.http = &http.Server{Handler: d.early, ReadHeaderTimeout: discoverRequestTimeout, MaxHeaderBytes: 4096}
	d.http.ErrorLog = logger.ForHTTP(log)
	d.http.SetKeepAlivesEnabled(false) // so its connections end by themselves
	return d
}

// begin starts to listen. It returns an error if this host has none of the addresses yet.
func (d *lineFinder) begin() (*lineFinder, error) {
	if busy := d.listenAll(); len(d.open) > 0 || len(busy) > 0 {
		return d, nil
	}
	return d, fmt.Errorf("no address in the cluster file belongs to this host: %w", d.absent)
}

// run returns this server's line and the listener on its address.
func (d *lineFinder) run(ctx context.Context) (self config.Server, l timedListener, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, discoverTimeout, fmt.Errorf("no match within %s", discoverTimeout))
	defer cancel()
	var reasons []error
	for {
		busy := d.listenAll()
		if self, reasons = d.queryAll(ctx); self.ID.Valid() {
			return self, d.closeExcept(bindAddress(self, d.listen)), nil
		}
		if system.Sleep(ctx, discoverPause) != nil {
			d.closeExcept("")
			return self, nil, fmt.Errorf("detect this server's line in the cluster file: %w; set it with --node HOST:PORT; tried: %w",
				context.Cause(ctx), errors.Join(append(reasons, busy...)...))
		}
	}
}

// listenAll listens on the addresses that are not open yet. One that is in use may become free,
// because other servers may be in discovery, too.
func (d *lineFinder) listenAll() (errs []error) {
	for _, s := range d.servers {
		address := bindAddress(s, d.listen)
		if d.open[address] != nil {
			continue
		}
		switch l, err := d.network.Listen(address); {
		case err == nil:
			d.open[address] = l.(timedListener)
			served := newLiveSecurity(d.security).listener(unclosableListener{d.open[address]})
			d.serving.Go(func() { _ = d.http.Serve(served) }) // returns in closeExcept
		case errors.Is(err, syscall.EADDRNOTAVAIL): // an IP address of another host
			d.absent = err
		default:
			errs = append(errs, err)
		}
	}
	return errs
}

// queryAll requests the id of every line, and returns the first line that has ours.
func (d *lineFinder) queryAll(ctx context.Context) (self config.Server, reasons []error) {
	reasons = make([]error, len(d.servers))
	var asked sync.WaitGroup
	for i, s := range d.servers {
		asked.Go(func() { reasons[i] = d.queryOne(ctx, s) })
	}
	asked.Wait()
	for i, s := range d.servers {
		if reasons[i] == nil && d.open[bindAddress(s, d.listen)] != nil {
			return s, nil
		}
	}
	return config.Server{}, reasons
}

// queryOne returns nil if the server of a line has our id.
func (d *lineFinder) queryOne(ctx context.Context, s config.Server) error {
	scheme := "http://"
	if d.security.tls != nil {
		scheme = "https://"
	}
	// Only this process knows its random id, so the certificate proves nothing more.
	_, text, err := getUnverified(ctx, d.network, scheme+s.Address()+"/server_id", discoverRequestTimeout)
	if err != nil {
		return err
	}
	var id string
	if json.Unmarshal(text, &id) != nil || id != d.id {
		return fmt.Errorf("%s: another server answered", s.Address())
	}
	return nil
}

// closeExcept stops accepting connections, and closes all listeners except the one at address.
func (d *lineFinder) closeExcept(address string) (kept timedListener) {
	for _, l := range d.open {
		_ = unclosableListener{l}.Close()
	}
	d.serving.Wait()
	for a, l := range d.open {
		if a != address {
			l.Close()
			continue
		}
		kept = l
		_ = kept.SetDeadline(time.Time{}) // set by unclosableListener.Close
	}
	return kept
}

// unclosableListener is a listener that stays open when its HTTP server closes it:
// Close only makes Accept return.
type unclosableListener struct{ timedListener }

// timedListener is the listener of any platform.
type timedListener interface {
	net.Listener
	SetDeadline(time.Time) error
}

func (l unclosableListener) Close() error { return l.SetDeadline(time.Unix(1, 0)) }

func (l unclosableListener) Accept() (net.Conn, error) {
	conn, err := l.timedListener.Accept()
	if errors.Is(err, os.ErrDeadlineExceeded) { // an HTTP server would try again
		return nil, net.ErrClosed
	}
	return conn, err
}

// listen listens for the server of a known line.
func (s *listServer) listen() (net.Listener, error) {
	listen := bindAddress(s.self, s.flags.listen)
	l, err := platform.Of(s.dir()).Listen(listen)
	if err != nil {
		hint := "check whether another process listens there"
		if user := roles.ListenerUser(listen); user != "" && errors.Is(err, syscall.EADDRINUSE) {
			hint = fmt.Sprintf("a process of user %s listens there; stop it, or use other ports", user)
		}
		if strings.Contains(err.Error(), "assign requested address") {
			hint = "not an address of this host; set one with --listen"
		}
		return nil, fmt.Errorf("%w: %s", err, hint)
	}
	return l, nil
}
