package config

import (
	"net/netip"
	"strconv"
	"strings"
	"time"

	"paxos/protocol"
)

const (
	maxSeconds        = 24 * 60 * 60
	maxAcceptors      = 63
	maxPeers          = 63 // addresses in a line
	maxInterfaceBytes = 15 // IFNAMSIZ without the final NUL
	maxClusterBytes   = 64
	maxPathBytes      = 4096 // PATH_MAX
)

func setGroup(g protocol.Group) func(*Config, []string) bool {
	return func(c *Config, value []string) bool {
		addr, err := netip.ParseAddr(value[0])
		if err != nil || !addr.Is4() || !addr.IsMulticast() {
			return false
		}
		port, err := strconv.ParseUint(value[1], 10, 16)
		if err != nil || port == 0 {
			return false
		}
		c.Groups[g] = netip.AddrPortFrom(addr, uint16(port))
		return true
	}
}

// setGroupOrPeers accepts a multicast group, or the addresses of single processes.
func setGroupOrPeers(g protocol.Group) func(*Config, []string) bool {
	group := setGroup(g)
	return func(c *Config, value []string) bool {
		if len(value) == 2 && !strings.Contains(value[0], ":") {
			return group(c, value)
		}
		if len(value) > maxPeers {
			return false
		}
		var peers []netip.AddrPort
		for _, text := range value {
			addr, err := netip.ParseAddrPort(text)
			if ip := addr.Addr(); err != nil || !ip.Is4() || ip.IsMulticast() || ip.IsUnspecified() || addr.Port() == 0 {
				return false
			}
			peers = append(peers, addr)
		}
		if c.Peers == nil {
			c.Peers = new([protocol.Groups][]netip.AddrPort)
		}
		c.Peers[g] = peers
		return true
	}
}

func setTimeout(c *Config, value []string) bool {
	seconds, err := strconv.ParseFloat(value[0], 64)
	if err != nil || !(seconds >= 0 && seconds <= maxSeconds) { // written so that NaN fails
		return false
	}
	c.Timeout = time.Duration(seconds * float64(time.Second))
	return true
}

func setPortCheck(c *Config, value []string) bool {
	c.PortCheck = value[0] == "on"
	return c.PortCheck || value[0] == "off"
}

// setNumber returns a function that parses a number from 1 to most.
func setNumber(most int, set func(*Config, int)) func(*Config, []string) bool {
	return func(c *Config, value []string) bool {
		n, err := strconv.Atoi(value[0])
		set(c, n)
		return err == nil && n >= 1 && n <= most
	}
}

// setText returns a function that parses at most so many visible characters of ASCII, none of them in without.
func setText(most int, without string, set func(*Config, string)) func(*Config, []string) bool {
	return func(c *Config, value []string) bool {
		set(c, value[0])
		return len(value[0]) <= most && printable(value[0]) && !strings.ContainsAny(value[0], without)
	}
}

// printable reports whether s is visible ASCII. Names appear in logs and errors.
func printable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}
