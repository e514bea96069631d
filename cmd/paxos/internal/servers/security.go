package servers

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/server"
	"paxos/internal/sys/input"
	"paxos/internal/sys/platform"
)

// securityFlags protect a list server. start-servers passes them on.
type securityFlags struct {
	cert, key      string
	peerCA         string
	tokenFile      string
	adminTokenFile string
	readTokenFile  string
	publicReads    bool
	insecure       bool
	maxConnections int

	input *input.Files // opens the files; set by load
}

func (f *securityFlags) register(cmd *cobra.Command) {
	flags := cmd.Flags()
	cli.ProtectingFileVar(flags, &f.cert, "tls-cert", "certificate `FILE` of this server (PEM, with its chain); enables TLS")
	cli.ProtectingFileVar(flags, &f.key, "tls-key", "private key `FILE` of the certificate (PEM)")
	cli.ProtectingFileVar(flags, &f.peerCA, "peer-ca", "`FILE` with the certificate authorities of the servers (PEM); servers must then show a certificate signed by one of them")
	cli.ProtectingFileVar(flags, &f.tokenFile, "token-file", "`FILE` with the bearer token that clients and servers must send, or several, one per line")
	cli.ProtectingFileVar(flags, &f.adminTokenFile, "admin-token-file", "`FILE` with the bearer token that is required to trim, to change retention, members or leader, and to act as a server; it also permits all other requests")
	cli.ProtectingFileVar(flags, &f.readTokenFile, "read-token-file", "`FILE` with a bearer token that permits only reads of the list, the status, the members and the metrics; not appends or backups")
	flags.BoolVar(&f.publicReads, "public-reads", false, "let clients and browsers without the token read the list, the status and the members")
	cli.InsecureVar(flags, &f.insecure, "listen beyond loopback without a token, and require none from other servers, so that any host can join and destroy the list")
	flags.IntVar(&f.maxConnections, "max-connections", 4096, "maximum number `N` of client connections")
}

// files returns the names of all files. Those that were not given are empty.
func (f *securityFlags) files() []string {
	return []string{f.cert, f.key, f.peerCA, f.tokenFile, f.adminTokenFile, f.readTokenFile}
}

// security holds the tokens and the certificates that securityFlags name.
type security struct {
	token       string      // one per line
	adminToken  string      // one per line
	readToken   string      // one per line
	insecure    bool        // see --insecure
	tls         *tls.Config // for incoming connections; nil: no TLS
	peers       *tls.Config // for connections to peers; nil: no TLS
	authorities *x509.CertPool
	chain       []*x509.Certificate // the server's certificate, then those of intermediate authorities; nil: no TLS
	expires     time.Time           // zero: no TLS
	files       fingerprint         // taken before the files were read, so that no change is missed
	refused     []error             // why some files have kept their earlier contents
}

// load checks the flags, and reads their files for a start.
func (f *securityFlags) load(files *input.Files) (s security, err error) {
	f.input = files
	if err := f.check(); err != nil {
		return s, err
	}
	s.insecure = f.insecure
	s.files = f.fingerprint()
	if refused := f.loadTokens(&s); len(refused) > 0 {
		return s, errors.Join(refused...)
	}
	return f.withCertificates(s)
}

// check refuses flags that cannot work, or would permit more than they seem to.
func (f *securityFlags) check() error {
	switch {
	case f.maxConnections < 2:
		return fmt.Errorf("--max-connections %d: want at least 2", f.maxConnections)
	case f.tokenFile == "" && f.publicReads:
		return errors.New("--public-reads requires --token-file; without a token, every client may also write")
	case f.tokenFile == "" && f.readTokenFile != "":
		return errors.New("--read-token-file requires --token-file, with the token of the clients that write")
	case (f.cert == "") != (f.key == ""):
		return errors.New("--tls-cert and --tls-key must be set together")
	case f.cert == "" && f.peerCA != "":
		return errors.New("--peer-ca requires --tls-cert and --tls-key")
	}
	return nil
}

// withCertificates returns s with the certificate, the key and the authorities in the files.
func (f *securityFlags) withCertificates(s security) (security, error) {
	if f.cert == "" {
		return s, nil
	}
	own, err := readKeyPair(f.input, f.cert, f.key)
	if err != nil {
		return s, fmt.Errorf("--tls-cert %s, --tls-key %s: %w", f.cert, f.key, err)
	}
	if s.authorities, err = cli.ReadCertificates(f.input, "--peer-ca", f.peerCA); err != nil {
		return s, err
	}
	if s.chain, err = x509.ParseCertificates(slices.Concat(own.Certificate...)); err != nil {
		return s, fmt.Errorf("--tls-cert %s: %w", f.cert, err)
	}
	s.expires = s.expiry()
	s.tls = &tls.Config{Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS12}
	s.peers = &tls.Config{Certificates: []tls.Certificate{own}, MinVersion: tls.VersionTLS12, RootCAs: s.authorities}
	if s.authorities != nil {
		s.tls.ClientCAs, s.tls.ClientAuth = s.authorities, tls.VerifyClientCertIfGiven
	}
	return s, nil
}

// readKeyPair reads a certificate and its key.
func readKeyPair(files *input.Files, cert, key string) (pair tls.Certificate, err error) {
	certText, err := files.ReadText(cert, cli.MaxPEM)
	if err != nil {
		return pair, err
	}
	keyText := certText // one file may hold both, and standard input can be read only once
	if key != cert {
		if keyText, err = files.ReadText(key, cli.MaxPEM); err != nil {
			return pair, err
		}
	}
	return tls.X509KeyPair(certText, keyText)
}

// warn logs which protection is missing. On loopback, only one that --insecure has turned off matters.
func (s security) warn(log hclog.Logger, address net.Addr) {
	exposed := platform.Protection{}.CheckListener(address) != nil
	for _, w := range []struct {
		open bool
		text string
	}{
		{exposed && s.tls == nil, "TLS IS OFF: anyone on the network path can read and change all traffic; set --tls-cert and --tls-key"},
		{(exposed || s.hasToken()) && !s.checksPeers(), "SERVERS ARE NOT AUTHENTICATED: anyone who reaches this port can join the cluster and destroy the list; when all servers have the same token files, remove --insecure"},
		{exposed && s.token == "", "CLIENTS ARE NOT AUTHENTICATED: any host that reaches this port can read and append; set --token-file"},
	} {
		if w.open {
			log.Warn(w.text, "listen", address.String())
		}
	}
}

// checksPeers reports whether a host needs a secret to act as a server.
func (s security) checksPeers() bool {
	_, accepted := s.peerTokens()
	return s.authorities != nil || len(accepted) > 0
}

// liveSecurity is the security of a running server. A reload replaces it.
type liveSecurity struct {
	now atomic.Pointer[security]

	mu    sync.Mutex     // keeps the tokens of front equal to those of now
	front *server.Server // nil until the server first has a store
}

func newLiveSecurity(s security) *liveSecurity {
	l := new(liveSecurity)
	l.now.Store(&s)
	return l
}

// reloadFailing reports whether the last reload has refused a file.
func (l *liveSecurity) reloadFailing() bool { return len(l.now.Load().refused) > 0 }

// peerTokens is engine.Options.GetTokens.
func (l *liveSecurity) peerTokens() (send, accept []string) { return l.now.Load().peerTokens() }

// protect gives an HTTP server the current tokens, and all later ones.
func (l *liveSecurity) protect(front *server.Server) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.front = front
	l.setTokens()
}

func (l *liveSecurity) replace(s security) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now.Store(&s)
	if l.front != nil {
		l.setTokens()
	}
}

func (l *liveSecurity) setTokens() {
	s := l.now.Load()
	l.front.SetReadToken(s.readToken) // first, so that a token that moves there keeps its watches
	l.front.SetToken(s.token)
	l.front.SetAdminToken(s.adminToken)
}

// listener adds TLS to a listener if TLS is on. Each new connection uses the latest certificates.
func (l *liveSecurity) listener(inner net.Listener) net.Listener {
	if l.now.Load().tls == nil {
		return inner
	}
	return tls.NewListener(inner, l.serveTLS())
}

// serveTLS returns a configuration for incoming connections that follows the reloads. TLS must be on.
func (l *liveSecurity) serveTLS() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return l.now.Load().tls, nil },
	}
}
