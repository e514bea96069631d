package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/sys/config"
	"paxos/internal/sys/platform"
	"paxos/protocol"
	"paxos/server/listclient"
)

// ListFlags are the flags of the commands that query list servers.
type ListFlags struct {
	Port      uint16
	server    int
	tokenFile string
	tls       bool
	tlsCA     string
	Timeout   float64
	cmd       *cobra.Command // nil until Register
}

// DefaultTimeout is how many seconds a command waits for an answer.
const DefaultTimeout = 20

// Register adds the flags to cmd, except for --server.
func (f *ListFlags) Register(cmd *cobra.Command) {
	f.cmd = cmd
	flags := cmd.Flags()
	flags.Uint16Var(&f.Port, "port", config.DefaultPort, "`PORT` of lines without one in the cluster file")
	flags.StringVar(&f.tokenFile, "token-file", "", "`FILE` whose first line is the bearer token that the servers require; their admin token for changes other than appends")
	flags.BoolVar(&f.tls, "tls", false, "use TLS, and trust the certificate authorities of the system")
	flags.StringVar(&f.tlsCA, "tls-ca", "", "use TLS, and trust the certificate authorities in `FILE` (PEM)")
	flags.Float64Var(&f.Timeout, "timeout", DefaultTimeout, "`SECONDS` to wait for a response")
}

// RegisterServer adds the flag --server.
func (f *ListFlags) RegisterServer(cmd *cobra.Command) {
	cmd.Flags().IntVar(&f.server, "server", 0, "send requests only to the `N`-th server in the file, from 1 (default: any)")
}

// ListServers are the servers that a command queries, and how to reach them.
type ListServers struct {
	All      config.Servers
	selected config.Servers // all, or the one of --server
	Token    string
	TLS      *tls.Config // nil: no TLS
	Timeout  time.Duration
	Platform platform.Platform
}

// Resolve interprets an argument that names list servers: a cluster file, or addresses
// separated by commas. It reads the files that flags name. All its errors are usage errors.
func (f *ListFlags) Resolve(ctx context.Context, name string) (ListServers, error) {
	// A word without a port stays a file, so that a mistyped name does not send the token to some host.
	if _, err := os.Stat(name); err == nil || !beginsWithAddress.MatchString(name) {
		return f.ResolveFile(ctx, name)
	}
	return f.ResolveAddresses(ctx, name)
}

// beginsWithAddress matches the start of a URL, or a host with a port.
var beginsWithAddress = regexp.MustCompile(`^(https?://|[^/]+:\d)`)

// ResolveAddresses is like Resolve, for addresses only. A URL with https implies --tls.
func (f *ListFlags) ResolveAddresses(ctx context.Context, addresses string) (ListServers, error) {
	var all config.Servers
	for address := range strings.SplitSeq(addresses, ",") {
		server, secure, err := ParseEndpoint(strings.TrimSpace(address), f.Port)
		if err != nil {
			return ListServers{}, Fail(ExitUsage, fmt.Errorf("%q is not a cluster file or HOST:PORT: %w", config.WithoutPassword(address), err))
		}
		f.tls = f.tls || secure
		all = append(all, server)
	}
	return f.ResolveAll(ctx, all)
}

// ParseEndpoint parses HOST, HOST:PORT or the URL of a server, and reports
// whether that has the scheme https. port is the default, except in a URL.
func ParseEndpoint(text string, port uint16) (server config.Server, secure bool, err error) {
	scheme, rest, _ := strings.Cut(text, "://")
	if standard, isURL := map[string]uint16{"http": 80, "https": 443}[scheme]; isURL && rest != "" {
		text = strings.TrimSuffix(rest, "/")
		port = standard
		secure = scheme == "https"
		if strings.ContainsAny(text, "/@") {
			return server, false, errors.New("want a URL without a path, user or password")
		}
	}
	server, err = config.ParseServer(text, port)
	return server, secure, err
}

// ResolveFile is like Resolve, for a cluster file only.
func (f *ListFlags) ResolveFile(ctx context.Context, file string) (s ListServers, err error) {
	if f.Port == 0 {
		return s, Fail(ExitUsage, errors.New("--port 0: want 1 to 65535"))
	}
	all, err := config.LoadServers(FilesOf(ctx), file, f.Port)
	if err != nil {
		return s, Fail(ExitUsage, err)
	}
	return f.ResolveAll(ctx, all)
}

// ResolveAll is like Resolve, for known servers.
func (f *ListFlags) ResolveAll(ctx context.Context, all config.Servers) (s ListServers, err error) {
	if s.Timeout, err = TimeoutOf(f.Timeout); err != nil {
		return s, err
	}
	s.Platform = PlatformOf(ctx)
	s.All, s.selected = all, all
	if f.server < 0 || f.server > len(s.All) {
		return s, Fail(ExitUsage, fmt.Errorf("--server %d: want a position among the listed servers 1 to %d", f.server, len(s.All)))
	}
	if f.server > 0 {
		s.selected = s.All[f.server-1 : f.server]
	}
	tokens, err := ReadTokens(FilesOf(ctx), "--token-file", f.tokenFile)
	if err != nil {
		return s, Fail(ExitUsage, err)
	}
	s.Token, _, _ = strings.Cut(tokens, "\n")
	if f.tls || f.tlsCA != "" {
		s.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
		s.TLS.RootCAs, err = ReadCertificates(FilesOf(ctx), "--tls-ca", f.tlsCA)
	} else if f.cmd != nil && f.cmd.Flags().Changed("tls-ca") { // the token would travel in the clear
		err = errors.New("--tls-ca is empty: name a file, or omit the flag; an empty value does not turn TLS off")
	}
	return s, Fail(ExitUsage, err)
}

// TimeoutOf converts the value of --timeout.
func TimeoutOf(n float64) (time.Duration, error) {
	if n <= 0 || n > 86400 {
		return 0, Fail(ExitUsage, fmt.Errorf("--timeout %g: want more than 0 and at most 86400 seconds", n))
	}
	return Seconds(n), nil
}

// maxSeconds is about 30 years: longer than any run, and far from an overflow of time.Duration.
const maxSeconds = 1e9

// Seconds converts the value of a flag that is given in seconds. A positive value stays positive,
// because options take 0 for their default.
func Seconds(n float64) time.Duration {
	d := time.Duration(min(n, maxSeconds) * float64(time.Second))
	if n > 0 {
		return max(d, time.Nanosecond)
	}
	return d
}

// Client returns a client of the selected servers.
func (s ListServers) Client() (*listclient.Client, error) {
	cfg := listclient.Config{
		Servers: s.selected.Addresses(), Token: s.Token, TLS: s.TLS,
		GiveUp: s.Timeout, MaxValue: listclient.MaxValueBytes,
	}
	if s.Platform != (platform.OS{}) { // with a Dial, the client would not choose among the addresses of a name
		cfg.Dial = platform.Dialer(s.Platform)
	}
	c, err := listclient.New(cfg)
	return c, Fail(ExitUsage, err)
}

// Connect returns a client of the servers in a cluster file.
func (f *ListFlags) Connect(ctx context.Context, file string) (*listclient.Client, error) {
	s, err := f.Resolve(ctx, file)
	if err != nil {
		return nil, err
	}
	return s.Client()
}

// Call calls do with a client of the servers in a cluster file. The client stops after
// --timeout and returns the most precise error. The context ends only calls that hang.
func (f *ListFlags) Call(ctx context.Context, file string, do func(ctx context.Context, c *listclient.Client) error) error {
	c, err := f.Connect(ctx, file)
	if err != nil {
		return err
	}
	defer c.Close()
	timeout := Seconds(f.Timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout+CallGrace, fmt.Errorf("no answer within %s", timeout))
	defer cancel()
	return do(ctx, c)
}

// CallGrace is how long a call may run after --timeout, so that the client can return its own error.
const CallGrace = 3 * time.Second

// NodeID parses the id of a server or acceptor.
func NodeID(text string) (protocol.NodeID, error) {
	var id uint32
	if _, err := fmt.Sscanf(text, "%d", &id); err != nil || id == 0 || fmt.Sprint(id) != text {
		return 0, Fail(ExitUsage, fmt.Errorf("%q is not an id: want a positive number", text))
	}
	return protocol.NodeID(id), nil
}

// MemberAddress parses HOST or HOST:PORT, and returns HOST:PORT. port is the default.
func MemberAddress(text string, port uint16) (string, error) {
	s, err := config.ParseServer(text, port)
	if err != nil {
		return "", fmt.Errorf("%q: %w", config.WithoutPassword(text), err)
	}
	return s.Address(), nil
}

// ForceRemovalUsage describes --force of "member remove" and "acceptors remove".
const ForceRemovalUsage = "remove even if no majority of the remaining voters is reachable and up to date; the cluster stops until one is"
