package roles

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/go-hclog"

	"paxos/cmd/paxos/internal/cli"
	"paxos/internal/sys/input"
	"paxos/internal/sys/platform"
	"paxos/internal/transport"
	"paxos/internal/transport/multicast"
	"paxos/internal/transport/sealed"
	"paxos/internal/transport/unicast"
)

func (s settings) protection() platform.Protection {
	return platform.Protection{Secret: s.secret != nil, Insecure: s.flags.insecure}
}

// confine keeps a process without a key on loopback. It returns an error if the settings name another place.
func (s *settings) confine() error {
	p := s.protection()
	if p.LoopbackOnly() {
		s.config.Interface = cmp.Or(s.config.Interface, "lo")
	}
	command := cli.CommandLine()
	if s.config.Peers != nil {
		for _, peer := range slices.Concat(s.config.Peers[:]...) {
			if err := p.CheckAddress(peer.String()); err != nil {
				return fmt.Errorf(exposureRemedies, err, command, " with addresses like 127.0.0.1:7000 in "+s.flags.Config)
			}
		}
	}
	if err := p.CheckInterface(s.config.Interface); err != nil {
		return fmt.Errorf(exposureRemedies, err, command, ":\n  "+command+" --interface lo")
	}
	return nil
}

const exposureRemedies = `%w.
Make a key once, and copy it to every host. All processes of a cluster must begin to use it together:
  [ -e paxos.key ] || (umask 077; paxos keygen > paxos.key)
  %[2]s --key-file paxos.key
Or let any host do anything:
  %[2]s --insecure
Or stay on this host%[3]s
For a packaged service, follow docs/start/install.md, Multicast roles`

// link is a process's access to the network.
type link struct {
	// transport is passed on as it is: a wrapper would hide its further methods (see transport.AsUnicast).
	transport transport.Transport
	iface     string
	confined  bool // to loopback, for lack of a key
}

// describe returns what may explain a silence: the interface, and the last error of a send.
func (l link) describe() string {
	text := "interface " + l.iface
	if l.confined {
		text += ": on loopback, because there is no key"
	}
	if err := l.transport.Stats().LastSendError; err != nil {
		text += "; last send error: " + err.Error()
	}
	return text
}

// network is a transport of the roles, with what the log reports about it.
type network interface {
	transport.Transport
	Interface() string
	Loopback() bool
	ReceiveBuffer() int
}

// join joins the role's multicast groups, or opens its address if the config file has addresses.
func (s settings) join() (network, error) {
	if s.config.Peers != nil {
		return unicast.Open(unicast.Options{
			Self: s.self, Peers: *s.config.Peers, ReceiveBuffer: s.flags.receiveBuffer, SendBuffer: s.flags.receiveBuffer,
		})
	}
	return multicast.Open(multicast.Options{
		Groups:        s.config.Groups,
		Join:          s.groups,
		Interface:     s.config.Interface,
		TTL:           s.config.TTL,
		ReceiveBuffer: s.flags.receiveBuffer,
		SendBuffer:    s.flags.receiveBuffer,
	})
}

// open joins the network. Its errors name the setting to change.
func (s settings) open() (link, error) {
	t, err := s.join()
	if err != nil {
		return link{}, cli.Fail(cli.NetworkExitCode(err), err)
	}
	s.log.Debug("network", "interface", t.Interface(), "receive_buffer", t.ReceiveBuffer(), "datagram_bytes", t.MaxDatagram(), "window_bytes", t.Window())
	if s.config.Peers == nil && s.config.Interface == "" && t.Loopback() {
		s.log.Warn("only the loopback interface is up: other hosts are unreachable; set --interface to wait for a network interface", "interface", t.Interface())
	}
	l := link{iface: t.Interface(), confined: s.protection().LoopbackOnly()}
	l.transport, err = s.seal(t, t.Interface(), t.Loopback())
	return l, err
}

// readSecret reads the key file, and warns if other users can read or change it.
// It returns nil if path is empty.
func readSecret(files *input.Files, path string, log hclog.Logger) (sealed.Secret, error) {
	if path == "" {
		return nil, nil
	}
	secret, err := sealed.ReadSecret(files, path)
	if err != nil {
		return nil, err
	}
	exposed, err := sealed.Exposed(path)
	if exposed {
		log.Warn("key file is readable by other users; run chmod o=,g-w on it, and generate a new key if it may have been read", "key_file", path)
	}
	return secret, err
}

// seal adds authentication to a transport if there is a key, and else logs a warning if --insecure
// lets other hosts in. It closes the transport on an error.
func (s settings) seal(t transport.Transport, iface string, loopback bool) (transport.Transport, error) {
	if s.secret == nil {
		if !loopback {
			s.log.Warn("datagrams are NOT AUTHENTICATED: any host that can send to the groups can join this cluster, stop it, and forge values; "+
				"generate a key with paxos keygen, and replace --insecure by --key-file FILE on all processes", "interface", iface)
		}
		return t, nil
	}
	wrapped, err := sealed.Wrap(t, sealed.Options{Secret: s.secret, Cluster: s.cluster, Tolerance: s.config.ClockTolerance})
	if err != nil {
		return nil, errors.Join(cli.Fail(cli.ExitUsage, err), t.Close())
	}
	return wrapped, nil
}
