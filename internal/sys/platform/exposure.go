package platform

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
)

// ErrExposed is wrapped by each refusal.
var ErrExposed = errors.New("other hosts could get in without a secret")

// Protection is what a process has been given.
type Protection struct {
	Secret   bool // a token, a key, or authorities for the certificates of its peers
	Insecure bool // the user lets other hosts in without a secret
}

// LoopbackOnly reports whether the process must stay out of the reach of other hosts.
func (p Protection) LoopbackOnly() bool { return !p.Secret && !p.Insecure }

// CheckAddress returns an error if the process must not use a host:port. An empty host stands for
// all addresses. No name but localhost counts as loopback, because its IP addresses may change.
func (p Protection) CheckAddress(address string) error {
	host, _, _ := net.SplitHostPort(address) // an invalid address has no host, and is refused
	ip, _ := netip.ParseAddr(host)
	return p.check(address, ip.IsLoopback() || strings.EqualFold(host, "localhost"))
}

// CheckListener is CheckAddress for the address that a listener has bound.
func (p Protection) CheckListener(bound net.Addr) error {
	if bound.Network() == "unix" {
		return nil
	}
	return p.CheckAddress(bound.String())
}

// CheckBind is CheckListener for a process that has not bound its address yet. Only listen knows
// where a name leads, so a name is tried with a free port, on which nothing is accepted.
func (p Protection) CheckBind(address string, listen func(address string) (net.Listener, error)) error {
	refusal := p.CheckAddress(address)
	host, _, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(host); refusal == nil || host == "" || err == nil {
		return refusal
	}
	l, err := listen(net.JoinHostPort(host, "0"))
	if err != nil {
		return refusal
	}
	defer l.Close()
	return p.check(address, p.CheckListener(l.Addr()) == nil)
}

// CheckInterface returns an error if the process must not use a network interface.
// One that does not exist yet is not the loopback interface. "lo" is, also where the system calls it lo0.
func (p Protection) CheckInterface(name string) error {
	found, err := net.InterfaceByName(name)
	return p.check("interface "+name, name == "lo" || err == nil && found.Flags&net.FlagLoopback != 0)
}

func (p Protection) check(place string, loopback bool) error {
	if p.LoopbackOnly() && !loopback {
		return fmt.Errorf("%s is beyond loopback: %w", place, ErrExposed)
	}
	return nil
}
