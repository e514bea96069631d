package config

import (
	"fmt"
	"io"
	"net/netip"
	"slices"
	"strings"
	"time"

	"paxos/internal/sys/input"
	"paxos/protocol"
)

// maxBytes limits the size of a file: rule 8 applies to users' files, too.
const maxBytes = 64 << 10

// key is a setting: its name, the form of its value, and the function that parses it.
type key struct {
	name   string
	values int // number of fields in the value; 0: any number
	expect string
	set    func(c *Config, value []string) bool // reports whether the value is valid
}

const (
	expectAddress = "an IPv4 multicast address (224.0.0.0 to 239.255.255.255) and a port (1 to 65535), like 239.0.0.1 5000"
	expectPeers   = "; or, without multicast, the IPv4 address of each one, like 10.0.0.1:7000 10.0.0.2:7000"
	expectNoPeers = "; without multicast, no line, because clients need no address"
)

// keys are all settings. Those of the groups come first; they are mandatory.
var keys = []key{
	{protocol.GroupClients.String(), 2, expectAddress + expectNoPeers, setGroup(protocol.GroupClients)},
	{protocol.GroupProposers.String(), 0, expectAddress + expectPeers, setGroupOrPeers(protocol.GroupProposers)},
	{protocol.GroupAcceptors.String(), 0, expectAddress + expectPeers, setGroupOrPeers(protocol.GroupAcceptors)},
	{protocol.GroupLearners.String(), 0, expectAddress + expectPeers, setGroupOrPeers(protocol.GroupLearners)},
	{"timeout", 1, "seconds, 0 to 86400, like 0.1", setTimeout},
	{"acceptor_count", 1, "a number from 1 to 63", setNumber(maxAcceptors, func(c *Config, n int) { c.Acceptors = n })},
	{"interface", 1, "the name of a network interface, like lo", setText(maxInterfaceBytes, "/", func(c *Config, s string) { c.Interface = s })},
	{"ttl", 1, "a number from 1 to 255", setNumber(255, func(c *Config, n int) { c.TTL = n })},
	{"cluster", 1, "one word of up to 64 printable ASCII characters", setText(maxClusterBytes, "", func(c *Config, s string) { c.Cluster = s })},
	{"key_file", 1, "the path of a file, in printable ASCII without white space", setText(maxPathBytes, "", func(c *Config, s string) { c.KeyFile = s })},
	{"clock_tolerance", 1, "whole seconds, 1 to 86400", setNumber(maxSeconds, func(c *Config, n int) { c.ClockTolerance = time.Duration(n) * time.Second })},
	{"port_check", 1, "on or off", setPortCheck},
}

// parser is the state of parsing one file.
type parser struct {
	file   string
	line   int
	config Config
	seen   map[string]int // key -> its line
}

// Parse reads a configuration. name identifies it in errors.
func Parse(name string, r io.Reader) (Config, error) {
	text, err := readBounded(name, r)
	if err != nil {
		return Config{}, err
	}
	p := &parser{file: name, config: Config{Acceptors: 3, TTL: 1, ClockTolerance: time.Minute}, seen: make(map[string]int)}
	parse := p.parseLines
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		parse = p.parseJSON
	}
	if err := parse(text); err != nil {
		return Config{}, err
	}
	check := p.checkGroupsGiven
	if p.config.Peers != nil {
		check = p.checkPeersGiven
		p.config.PortCheck = p.config.PortCheck || p.seen["port_check"] == 0
	}
	if err := check(); err != nil {
		return Config{}, err
	}
	return p.config, nil
}

// readBounded reads and decodes a file of at most maxBytes.
func readBounded(name string, r io.Reader) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if err != nil {
		return "", fmt.Errorf("reading the configuration %s: %w", name, err)
	}
	if len(raw) > maxBytes {
		return "", fmt.Errorf("%s: larger than %d bytes: not a configuration file", name, maxBytes)
	}
	return string(input.Decode(raw)), nil
}

// stripComment returns a line without its comment, which may be in any encoding. The rest must be UTF-8.
func stripComment(file string, number int, line string) (string, error) {
	line, _, _ = strings.Cut(line, "#")
	if err := input.CheckUTF8([]byte(line)); err != nil {
		return "", fmt.Errorf("%s:%d: %w", file, number, err)
	}
	return strings.TrimSpace(line), nil
}

func (p *parser) parseLines(text string) error {
	for line := range strings.Lines(text) {
		p.line++
		setting, err := stripComment(p.file, p.line, line)
		if fields := strings.Fields(setting); err == nil && len(fields) > 0 {
			err = p.set(fields[0], fields[1:])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// set sets a key, which is in the current line.
func (p *parser) set(name string, value []string) error {
	i := slices.IndexFunc(keys, func(k key) bool { return k.name == name })
	if i < 0 {
		return fmt.Errorf("%s:%d: unknown key %q: expected one of %s", p.file, p.line, shorten(name), keyNames())
	}
	if first, dup := p.seen[name]; dup {
		return fmt.Errorf("%s:%d: key %q is already set in line %d: expected once", p.file, p.line, name, first)
	}
	p.seen[name] = p.line
	k := keys[i]
	if len(value) == 0 || k.values != 0 && len(value) != k.values || !k.set(&p.config, value) {
		return fmt.Errorf("%s:%d: key %q: bad value %q: expected %s", p.file, p.line, name, shorten(strings.Join(value, " ")), k.expect)
	}
	if err := p.checkGroups(name); err != nil || p.config.Peers == nil {
		return err
	}
	return p.checkPeers(name)
}

// checkGroups reports a group with the same address and port as an earlier one.
func (p *parser) checkGroups(name string) error {
	for g, addr := range p.config.Groups {
		for other, otherAddr := range p.config.Groups[:g] {
			if addr.IsValid() && addr == otherAddr {
				return fmt.Errorf("%s:%d: key %q: %s and %s are both %s: expected another address or another port for each group",
					p.file, p.line, name, protocol.Group(other), protocol.Group(g), addr)
			}
		}
	}
	return nil
}

// checkGroupsGiven reports a missing group.
func (p *parser) checkGroupsGiven() error {
	for g, addr := range p.config.Groups {
		if addr == (netip.AddrPort{}) {
			return fmt.Errorf("%s:%d: end of file without key %q: expected %[3]s with %s",
				p.file, max(1, p.line), protocol.Group(g).String(), expectAddress)
		}
	}
	return nil
}

// checkPeers reports an address that two processes have, and a group beside the addresses of processes.
func (p *parser) checkPeers(name string) error {
	seen := make(map[netip.AddrPort]protocol.Group)
	for g, peers := range p.config.Peers {
		for _, addr := range peers {
			if other, dup := seen[addr]; dup {
				return fmt.Errorf("%s:%d: key %q: two processes (%s and %s) have the address %s: expected another address or another port for each",
					p.file, p.line, name, other, protocol.Group(g), addr)
			}
			seen[addr] = protocol.Group(g)
		}
	}
	for g, addr := range p.config.Groups {
		if addr.IsValid() {
			return fmt.Errorf("%s:%d: key %q: %s has a multicast address (line %d), and another key has addresses of single processes: "+
				"expected one kind; without multicast, remove the line of the clients",
				p.file, p.line, name, protocol.Group(g), p.seen[protocol.Group(g).String()])
		}
	}
	return nil
}

// checkPeersGiven reports missing addresses of proposers and acceptors.
func (p *parser) checkPeersGiven() error {
	for _, g := range []protocol.Group{protocol.GroupProposers, protocol.GroupAcceptors} {
		if len(p.config.Peers[g]) == 0 {
			return fmt.Errorf("%s:%d: end of file without key %q: expected the address of each one, like 10.0.0.1:7000 10.0.0.2:7000",
				p.file, max(1, p.line), g.String())
		}
	}
	// More addresses than acceptor_count are those of acceptors that were added later.
	count, counted := len(p.config.Peers[protocol.GroupAcceptors]), p.seen["acceptor_count"] != 0
	if count < p.config.Acceptors || count > p.config.Acceptors && !counted {
		return fmt.Errorf("%s:%d: key %q: the number of addresses is %d, but acceptor_count is %d: expected an address for each acceptor, "+
			"and the key acceptor_count with the number of acceptors at the first start if it is not 3",
			p.file, p.seen[protocol.GroupAcceptors.String()], protocol.GroupAcceptors.String(), count, p.config.Acceptors)
	}
	return nil
}

func keyNames() string {
	names := make([]string, len(keys))
	for i, k := range keys {
		names[i] = k.name
	}
	return strings.Join(names, ", ")
}

// shorten limits the length of a text in an error message.
func shorten(s string) string {
	const most = 80
	if len(s) <= most {
		return s
	}
	return s[:most] + "..."
}
