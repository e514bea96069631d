package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/config"
	"paxos/internal/input"
	"paxos/protocol"
	"paxos/recovery"
	"paxos/server/listclient"
	"paxos/storage"
)

// listFlags are the flags of the commands that query list servers.
type listFlags struct {
	port      uint16
	server    int
	tokenFile string
	tls       bool
	tlsCA     string
	timeout   float64
}

// defaultTimeout is how many seconds a command waits for an answer.
const defaultTimeout = 20

func (f *listFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.Uint16Var(&f.port, "port", config.DefaultPort, "`PORT` of lines without one in the cluster file")
	flags.StringVar(&f.tokenFile, "token-file", "", "`FILE` with the bearer token that the servers require; their admin token for changes other than appends")
	flags.BoolVar(&f.tls, "tls", false, "use TLS, and trust the certificate authorities of the system")
	flags.StringVar(&f.tlsCA, "tls-ca", "", "use TLS, and trust the certificate authorities in `FILE` (PEM)")
	flags.Float64Var(&f.timeout, "timeout", defaultTimeout, "`SECONDS` to wait for a response")
}

// registerServer adds the flag --server.
func (f *listFlags) registerServer(cmd *cobra.Command) {
	cmd.Flags().IntVar(&f.server, "server", 0, "send requests only to the `N`-th server in the file, from 1 (default: any)")
}

// listServers are the servers that a command queries, and how to reach them.
type listServers struct {
	all      config.Servers
	selected config.Servers // all, or the one of --server
	token    string
	tls      *tls.Config // nil: no TLS
	timeout  time.Duration
}

// resolve reads the cluster file and the files that flags name. All its errors are usage errors.
func (f *listFlags) resolve(file string) (s listServers, err error) {
	if f.port == 0 {
		return s, fail(exitUsage, errors.New("--port 0: want 1 to 65535"))
	}
	all, err := config.LoadServers(file, f.port)
	if err != nil {
		return s, fail(exitUsage, err)
	}
	return f.resolveAll(all)
}

// resolveAll is like resolve, for known servers.
func (f *listFlags) resolveAll(all config.Servers) (s listServers, err error) {
	if s.timeout, err = timeoutOf(f.timeout); err != nil {
		return s, err
	}
	s.all, s.selected = all, all
	if f.server < 0 || f.server > len(s.all) {
		return s, fail(exitUsage, fmt.Errorf("--server %d: the file has servers 1 to %d", f.server, len(s.all)))
	}
	if f.server > 0 {
		s.selected = s.all[f.server-1 : f.server]
	}
	if s.token, err = readToken("--token-file", f.tokenFile); err != nil {
		return s, fail(exitUsage, err)
	}
	if f.tls || f.tlsCA != "" {
		s.tls = &tls.Config{MinVersion: tls.VersionTLS12}
		s.tls.RootCAs, err = readCertificates("--tls-ca", f.tlsCA)
	}
	return s, fail(exitUsage, err)
}

// timeoutOf converts the value of --timeout.
func timeoutOf(n float64) (time.Duration, error) {
	if n <= 0 || n > 86400 {
		return 0, fail(exitUsage, fmt.Errorf("--timeout %g: want more than 0 and at most 86400 seconds", n))
	}
	return seconds(n), nil
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

// client returns a client of the selected servers.
func (s listServers) client() (*listclient.Client, error) {
	c, err := listclient.New(listclient.Config{Servers: s.selected.Addresses(), Token: s.token, TLS: s.tls, GiveUp: s.timeout, MaxValue: listclient.MaxValueBytes})
	return c, fail(exitUsage, err)
}

// connect returns a client of the servers in a cluster file.
func (f *listFlags) connect(file string) (*listclient.Client, error) {
	s, err := f.resolve(file)
	if err != nil {
		return nil, err
	}
	return s.client()
}

// call calls do with a client of the servers in a cluster file. The client stops after
// --timeout and returns the most precise error. The context ends only calls that hang.
func (f *listFlags) call(ctx context.Context, file string, do func(ctx context.Context, c *listclient.Client) error) error {
	c, err := f.connect(file)
	if err != nil {
		return err
	}
	defer c.Close()
	timeout := seconds(f.timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout+callGrace, fmt.Errorf("no answer within %s", timeout))
	defer cancel()
	return do(ctx, c)
}

const callGrace = 3 * time.Second

// nodeID parses the id of a server or acceptor.
func nodeID(text string) (protocol.NodeID, error) {
	var id uint32
	if _, err := fmt.Sscanf(text, "%d", &id); err != nil || id == 0 || fmt.Sprint(id) != text {
		return 0, fail(exitUsage, fmt.Errorf("%q is not an id: want a positive number", text))
	}
	return protocol.NodeID(id), nil
}

func memberAddress(text string, port uint16) (string, error) {
	s, err := config.ParseServer(text, port)
	if err != nil {
		return "", fmt.Errorf("%q: %w", text, err)
	}
	return s.Address(), nil
}

// listSource is the source of a list: the servers of a cluster file, one server,
// or the folder of a stopped server.
type listSource struct {
	dir     string // of a stopped store
	servers listServers
}

const sourceHelp = `SOURCE is a cluster file, the HOST:PORT of a server, or the folder of a stopped server.`

// source interprets the argument SOURCE.
func (f *listFlags) source(name string) (s listSource, err error) {
	info, err := os.Stat(name)
	switch {
	case name != input.Stdin && err == nil && info.IsDir():
		return listSource{dir: name}, nil
	case name == input.Stdin, err == nil:
		s.servers, err = f.resolve(name)
		return s, err
	}
	server, bad := config.ParseServer(name, f.port)
	if bad != nil {
		return s, fail(exitUsage, fmt.Errorf("%q is not a cluster file, a folder or HOST:PORT: %w", name, bad))
	}
	s.servers, err = f.resolveAll(config.Servers{server})
	return s, err
}

// openStopped locks and opens the folder of a server, which must be stopped. done closes both.
func openStopped(dir string) (stopped *recovery.Stopped, done func() error, err error) {
	folder, err := recovery.Take(dir)
	if errors.Is(err, storage.ErrLocked) {
		err = fmt.Errorf("%w; to read from the running server, use its HOST:PORT instead of the folder", err)
	}
	if err != nil {
		return nil, nil, err
	}
	if stopped, err = recovery.OpenStopped(dir); err != nil {
		return nil, nil, errors.Join(err, folder.Close())
	}
	return stopped, func() error { return errors.Join(stopped.Close(), folder.Close()) }, nil
}

// fetch requests a backup from the servers and writes it to out.
func (s listServers) fetch(ctx context.Context, local bool, out io.Writer) error {
	c, err := s.client()
	if err != nil {
		return err
	}
	defer c.Close()
	return c.Backup(ctx, "", local, out)
}

// maxValue is the flag --max-value, in bytes.
type maxValue int

func (m *maxValue) register(cmd *cobra.Command, note string) {
	*m = protocol.MaxPayload
	cmd.Flags().Var(m, "max-value", "maximum `SIZE` of a value as JSON text, up to 8MiB"+note)
}

func (m *maxValue) Type() string   { return "size" }
func (m *maxValue) String() string { return strconv.Itoa(int(*m)) }

// Set accepts bytes, KiB and MiB.
func (m *maxValue) Set(text string) error {
	unit := strings.TrimLeft(text, "0123456789")
	n, err := strconv.ParseInt(strings.TrimSuffix(text, unit), 10, 32)
	n *= map[string]int64{"": 1, "kib": 1 << 10, "mib": 1 << 20}[strings.ToLower(strings.TrimSpace(unit))]
	if err != nil || n < protocol.MaxPayload || n > protocol.MaxLarge {
		return errors.New("want 16KiB to 8MiB, such as 100000, 512KiB or 8MiB")
	}
	*m = maxValue(n)
	return nil
}

// raised reports whether large values are allowed.
func (m maxValue) raised() bool { return m > protocol.MaxPayload }
