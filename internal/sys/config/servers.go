package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"paxos/internal/sys/input"
	"paxos/protocol"
)

// DefaultPort is the port of a list server whose line has none.
const DefaultPort = 5000

// maxServers is the maximum number of servers in a cluster file.
const maxServers = maxAcceptors

// Server is one line of a cluster file.
type Server struct {
	ID   protocol.NodeID // position in the file, starting at 1
	Host string          // a name or an IP address, without brackets
	Port uint16
}

// Address returns the server's host:port.
func (s Server) Address() string { return net.JoinHostPort(s.Host, strconv.Itoa(int(s.Port))) }

// Servers are the list servers of a cluster, in the order of the cluster file.
type Servers []Server

// LoadServers reads the cluster file at path. port is the port of lines without one.
func LoadServers(files *input.Files, path string, port uint16) (Servers, error) {
	f, err := files.Open(path)
	if err != nil {
		return nil, fmt.Errorf("reading the cluster file: %w", err)
	}
	defer f.Close()
	return ParseServers(input.Name(path), f, port)
}

// ParseServers reads a cluster file. name identifies
// it in errors; port is the port of lines without one.
func ParseServers(name string, r io.Reader, port uint16) (Servers, error) {
	text, err := readBounded(name, r)
	if err != nil {
		return nil, err
	}
	p := serversParser{file: name, port: port, seen: make(map[string]int)}
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		err = p.parseJSON(text)
	} else {
		err = p.parseLines(text)
	}
	if err != nil {
		return nil, err
	}
	if len(p.servers) == 0 {
		return nil, fmt.Errorf("%s: no servers: expected one host or host:port per line", name)
	}
	return p.servers, nil
}

// serversParser is the state of parsing one cluster file.
type serversParser struct {
	file    string
	line    int
	port    uint16
	servers Servers
	seen    map[string]int // canonical address -> its line
}

func (p *serversParser) parseLines(text string) error {
	for line := range strings.Lines(text) {
		p.line++
		server, err := stripComment(p.file, p.line, line)
		if err == nil && server != "" {
			err = p.add(server)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// parseJSON reads {"nodes": ["host:port", ...]}, an early form of the file.
func (p *serversParser) parseJSON(text string) error {
	d := json.NewDecoder(strings.NewReader(text))
	wrong := func() error {
		p.line = 1 + strings.Count(text[:d.InputOffset()], "\n")
		return fmt.Errorf(`%s:%d: expected one host or host:port per line, or {"nodes": ["host:port", ...]}`, p.file, p.line)
	}
	for _, want := range []json.Token{json.Delim('{'), "nodes", json.Delim('[')} {
		if got, err := d.Token(); err != nil || got != want {
			return wrong()
		}
	}
	for d.More() {
		var server string
		if err := d.Decode(&server); err != nil {
			return wrong()
		}
		p.line = 1 + strings.Count(text[:d.InputOffset()], "\n")
		if err := p.add(server); err != nil {
			return err
		}
	}
	for _, want := range []json.Token{json.Delim(']'), json.Delim('}')} {
		if got, err := d.Token(); err != nil || got != want {
			return wrong()
		}
	}
	if _, err := d.Token(); err != io.EOF {
		return wrong()
	}
	return nil
}

// add adds the server on line p.line.
func (p *serversParser) add(text string) error {
	s, err := ParseServer(text, p.port)
	if err != nil {
		return fmt.Errorf("%s:%d: %q: %w", p.file, p.line, shorten(WithoutPassword(text)), err)
	}
	if first, twice := p.seen[canonical(s.Address())]; twice {
		return fmt.Errorf("%s:%d: %s is already listed at %s:%d: expected each server once", p.file, p.line, s.Address(), p.file, first)
	}
	if len(p.servers) == maxServers {
		return fmt.Errorf("%s:%d: more than %d servers: remove some", p.file, p.line, maxServers)
	}
	p.seen[canonical(s.Address())] = p.line
	s.ID = protocol.NodeID(len(p.servers) + 1)
	p.servers = append(p.servers, s)
	return nil
}

// ParseServer parses host, host:port, an IPv4 address, [IPv6] or [IPv6]:port. The ID is 0.
func ParseServer(text string, port uint16) (Server, error) {
	if strings.ContainsFunc(text, unicode.IsSpace) {
		return Server{}, errors.New("expected one host or host:port")
	}
	if strings.Contains(text, "/") || WithoutPassword(text) != text {
		return Server{}, errors.New("expected host or host:port, not a URL")
	}
	s := Server{Host: text, Port: port}
	bracketed := strings.HasPrefix(text, "[") && strings.HasSuffix(text, "]")
	switch {
	case bracketed:
		s.Host = text[1 : len(text)-1]
	case strings.Contains(text, ":"):
		host, number, err := net.SplitHostPort(text)
		if err != nil {
			return s, errors.New("expected host, host:port, or [address]:port for IPv6")
		}
		n, err := strconv.ParseUint(number, 10, 16)
		if err != nil || n == 0 {
			return s, fmt.Errorf("bad port %q: expected 1 to 65535", number)
		}
		s.Host, s.Port = host, uint16(n)
	}
	if !validHost(s.Host, strings.HasPrefix(text, "[")) {
		return s, fmt.Errorf("bad host %q: expected a name or an IP address", s.Host)
	}
	s.Host = strings.ToLower(s.Host)
	return s, nil
}

// WithoutPassword returns a rejected address for an error message. It hides the user and password of a URL.
func WithoutPassword(address string) string {
	if at := strings.LastIndex(address, "@"); at >= 0 && strings.Contains(address[:at], ":") {
		return "..." + address[at:]
	}
	return address
}

// validHost accepts IP addresses, and names of letters, digits, '-', '_' and '.'.
func validHost(host string, bracketed bool) bool {
	if bracketed {
		ip := net.ParseIP(host)
		return ip != nil && ip.To4() == nil
	}
	return host != "" && len(host) <= 253 && !strings.ContainsFunc(host, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("-_.", r))
	})
}

// SameAddress reports whether two addresses (host:port) are equal, or spell one IP address differently.
// ParseServer keeps the spelling, because the id of a cluster and its list of members contain it.
func SameAddress(a, b string) bool { return canonical(a) == canonical(b) }

// leadingZeros matches those of the numbers in an IPv4 address, which netip rejects.
var leadingZeros = regexp.MustCompile(`(^|\.)0+(\d)`)

// canonical returns one spelling for each IP address and port. It returns a name unchanged.
func canonical(address string) string {
	ip, err := netip.ParseAddrPort(leadingZeros.ReplaceAllString(address, "$1$2"))
	if err != nil {
		return address
	}
	return ip.String()
}

// Find returns the server with the given address: host:port, or host, with port as the default.
func (s Servers) Find(address string, port uint16) (Server, error) {
	wanted, err := ParseServer(address, port)
	if err != nil {
		return wanted, fmt.Errorf("%q: %w", shorten(WithoutPassword(address)), err)
	}
	for _, server := range s {
		if SameAddress(server.Address(), wanted.Address()) {
			return server, nil
		}
	}
	return wanted, fmt.Errorf("server %s is not in the cluster file, which has %s", wanted.Address(), strings.Join(s.Addresses(), ", "))
}

// Addresses returns the host:port of every server.
func (s Servers) Addresses() []string {
	all := make([]string, len(s))
	for i, server := range s {
		all[i] = server.Address()
	}
	return all
}

// ClusterID returns the identity that every message of the cluster carries.
// It is derived from the name or, if that is empty, from the addresses in
// their order. It is never 0, and differs from that of a multicast cluster.
func (s Servers) ClusterID(name string) protocol.ClusterID {
	b := appendField(nil, "paxos list servers by address")
	fields := s.Addresses()
	if name != "" {
		b, fields = appendField(nil, "paxos list servers by name"), []string{name}
	}
	for _, f := range fields {
		b = appendField(b, f)
	}
	return clusterID(b)
}

// ValidName reports whether name is a valid cluster
// name: one word of up to 64 printable ASCII characters.
func ValidName(name string) bool { return len(name) <= maxClusterBytes && printable(name) }
