package unicast

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/transport"
	"paxos/protocol"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

const (
	clients   = protocol.GroupClients
	proposers = protocol.GroupProposers
	acceptors = protocol.GroupAcceptors
	learners  = protocol.GroupLearners
)

func peer(role protocol.Role, id protocol.NodeID) protocol.Peer {
	return protocol.Peer{Role: role, ID: id}
}

// at returns an address that ends with n.
func at(n int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(n >> 8), byte(n)}), 7000)
}

// hosts returns the last parts of the addresses that a datagram is sent to, in ascending order.
func (r *routes) hosts(d transport.Datagram, now time.Time) (hosts []int) {
	for _, to := range r.appendTo(nil, d, now) {
		ip := to.IP.To4()
		hosts = append(hosts, int(ip[2])<<8+int(ip[3]))
	}
	slices.Sort(hosts)
	return hosts
}

// fourProcesses returns the routes of proposer 1 of a cluster with two proposers and two acceptors.
func fourProcesses() *routes {
	return newRoutes(peer(protocol.RoleProposer, 1), [protocol.Groups][]netip.AddrPort{
		proposers: {at(1), at(2)}, acceptors: {at(3), at(4)},
	})
}

func TestEachMemberOfAGroupIsSentTo(t *testing.T) {
	r, now := fourProcesses(), time.Now()
	r.learn(peer(protocol.RoleClient, 1), at(5), now)
	r.learn(peer(protocol.RoleClient, 1), at(6), now) // two clients may have the same id
	r.learn(peer(protocol.RoleLearner, 1), at(7), now)
	only := func(role protocol.Role, id protocol.NodeID) transport.Datagram {
		return transport.Datagram{Group: protocol.GroupOf(role), Only: peer(role, id)}
	}
	for name, c := range map[string]struct {
		d    transport.Datagram
		want []int
	}{
		"clients":            {transport.Datagram{Group: clients}, []int{5, 6}},
		"proposers":          {transport.Datagram{Group: proposers}, []int{2}},
		"acceptors":          {transport.Datagram{Group: acceptors}, []int{2, 3, 4, 7}},
		"learners":           {transport.Datagram{Group: learners}, []int{2, 7}},
		"only acceptor 2":    {only(protocol.RoleAcceptor, 2), []int{4}},
		"only learner 1":     {only(protocol.RoleLearner, 1), []int{7}},
		"an unknown learner": {only(protocol.RoleLearner, 1<<31), nil},
		"only itself":        {only(protocol.RoleProposer, 1), nil},
	} {
		if got := r.hosts(c.d, now); !slices.Equal(got, c.want) {
			t.Errorf("%s: sent to %v, want %v", name, got, c.want)
		}
	}
}

func TestALearnedAddressIsForgottenAfterSilence(t *testing.T) {
	r, now := fourProcesses(), time.Now()
	r.learn(peer(protocol.RoleClient, 1), at(5), now)
	r.learn(peer(protocol.RoleClient, 2), at(6), now)
	r.learn(peer(protocol.RoleClient, 2), at(6), now.Add(time.Second))
	if got := r.hosts(transport.Datagram{Group: clients}, now.Add(rememberFor+time.Millisecond)); !slices.Equal(got, []int{6}) {
		t.Errorf("sent to %v, want only 6, which was heard later", got)
	}
	if len(r.learned[clients]) != 1 {
		t.Errorf("%d clients are remembered", len(r.learned[clients]))
	}
}

func TestLearnedAddressesAreLimited(t *testing.T) {
	r, now := fourProcesses(), time.Now()
	for i := range maxLearned + 10 {
		r.learn(peer(protocol.RoleClient, 1), at(100+i), now)
	}
	if len(r.learned[clients]) != maxLearned {
		t.Errorf("%d clients are remembered, want %d", len(r.learned[clients]), maxLearned)
	}
	now = now.Add(rememberFor + time.Second)
	r.learn(peer(protocol.RoleClient, 1), at(5), now)
	if got := r.hosts(transport.Datagram{Group: clients}, now); !slices.Equal(got, []int{5}) {
		t.Errorf("silent clients keep a new one out: sent to %v", got)
	}
}

func TestWrongOptionsAreNamed(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Options)
		says   string
	}{
		"no id":             {func(o *Options) { o.Self.ID = 0 }, "acceptor 0"},
		"a list server":     {func(o *Options) { o.Self.Role = protocol.RoleServer }, "server 1"},
		"no proposers":      {func(o *Options) { o.Peers[proposers] = nil }, "no proposer"},
		"another proposer":  {func(o *Options) { o.Self = peer(protocol.RoleProposer, 3) }, "proposer 3 has no address"},
		"a multicast group": {func(o *Options) { o.Peers[acceptors][0] = netip.MustParseAddrPort("239.0.0.1:7000") }, "239.0.0.1"},
		"no port":           {func(o *Options) { o.Peers[acceptors][0] = netip.AddrPortFrom(at(1).Addr(), 0) }, "acceptors"},
		"an address twice":  {func(o *Options) { o.Peers[acceptors][0] = at(1) }, "twice"},
		"a negative buffer": {func(o *Options) { o.SendBuffer = -1 }, "negative"},
	} {
		o := Options{Self: peer(protocol.RoleAcceptor, 1), Peers: [protocol.Groups][]netip.AddrPort{proposers: {at(1), at(2)}, acceptors: {at(3)}}}
		must(t, o.check())
		c.change(&o)
		if err := o.check(); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: got %v, want an error with %q", name, err, c.says)
		}
	}
}
