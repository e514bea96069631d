package config

import (
	"crypto/sha256"
	_ "embed"
	"encoding/binary"
	"fmt"
	"net/netip"
	"path/filepath"
	"strings"
	"time"

	"paxos/internal/sys/input"
	"paxos/protocol"
)

// Config is the content of a config file, with defaults for missing settings.
type Config struct {
	// Groups are the addresses of the groups: IPv4 multicast, all different. They are zero if Peers is set.
	Groups [protocol.Groups]netip.AddrPort
	// Peers has the addresses of single processes for networks without multicast, by the group that is
	// named after their role and in the order of their ids: IPv4, all different. It is nil otherwise.
	Peers *[protocol.Groups][]netip.AddrPort
	// Timeout is the time that a client waits between two values: 0 to 24 hours.
	Timeout time.Duration
	// Acceptors is the number of acceptors: 1 to 63.
	Acceptors int
	// Interface is the name of the network interface; if empty, it is chosen automatically.
	Interface string
	// TTL is the number of networks that a datagram may cross: 1 to 255.
	TTL int
	// Cluster is the name of the cluster; it may be empty.
	Cluster string
	// KeyFile is the path of the key that authenticates datagrams; if empty, they are
	// not authenticated. Load resolves it relative to the directory of the config file.
	KeyFile string
	// ClockTolerance is the maximum difference between the clocks of
	// two hosts, which matters only with a key: 1 second to 24 hours.
	ClockTolerance time.Duration
	// PortCheck is node.Options.PortCheck. By default it is on only with
	// Peers, so that a multicast cluster sends nothing but multicast.
	PortCheck bool
}

//go:embed default.conf
var defaultFile string

// Default returns a configuration with the four groups on 239.0.0.1, ports 5000 to 8000.
func Default() Config {
	c, err := Parse("default.conf", strings.NewReader(defaultFile))
	if err != nil {
		panic("config: the built-in file is wrong: " + err.Error())
	}
	return c
}

// Load reads the config file at path.
func Load(files *input.Files, path string) (Config, error) {
	f, err := files.Open(path)
	if err != nil {
		return Config{}, fmt.Errorf("reading the configuration: %w", err)
	}
	defer f.Close()
	c, err := Parse(input.Name(path), f)
	if err == nil && c.KeyFile != "" && c.KeyFile != input.Stdin && !filepath.IsAbs(c.KeyFile) {
		c.KeyFile = filepath.Join(filepath.Dir(path), c.KeyFile)
	}
	return c, err
}

// ClusterID returns the identity that every message of the cluster carries. It is derived from
// the cluster's name if there is one, and otherwise from the groups, the number of acceptors
// and runKey, so that clusters, or runs, that share a network ignore each other. Addresses of single
// processes do not count, because they may change, while a store belongs to one cluster: with Peers,
// the caller must require a name. It is never 0.
func (c Config) ClusterID(runKey string) protocol.ClusterID {
	var b []byte
	if c.Cluster != "" {
		b = appendField(b, "paxos cluster by name")
		b = appendField(b, c.Cluster)
	} else {
		b = appendField(b, "paxos cluster by settings")
		for _, g := range c.Groups {
			b = appendField(b, g.String())
		}
		b = binary.BigEndian.AppendUint32(b, uint32(c.Acceptors))
		b = appendField(b, runKey)
	}
	return clusterID(b)
}

func clusterID(fields []byte) protocol.ClusterID {
	sum := sha256.Sum256(fields)
	return protocol.ClusterID(max(1, binary.BigEndian.Uint64(sum[:8])))
}

// appendField appends s with its length, so that
// different lists of fields have different encodings.
func appendField(b []byte, s string) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(s)))
	return append(b, s...)
}
