package node

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/internal/transport"
	"paxos/protocol"
)

func TestAReplacementThatWouldOnlyRemoveOrOnlyAddIsRefused(t *testing.T) {
	s := newTestCluster(t, 3).startAddressed()[0]
	must(t, s.AddMember(longContext(t), "server4:1"))
	must(t, s.AddMember(longContext(t), "server5:1"))
	for _, r := range []struct {
		id      protocol.NodeID
		address string
	}{
		{3, "server3:1"},
		{3, "server2:1"},
		{4, "server4:1"},
		{5, "server4:1"},
		{6, "server6:1"}, // the new member would get this id
		{77, "server6:1"},
	} {
		err := s.ReplaceMember(longContext(t), r.id, r.address)
		if st := s.Status(); !refusedForCertain(err) || st.Epoch != 2 {
			t.Fatalf("member %d by %s: %v; the members are %v", r.id, r.address, err, st.Members)
		}
	}
}

// deafTransport drops all datagrams that it receives while deaf is set.
type deafTransport struct {
	transport.Transport
	deaf atomic.Bool
}

func (d *deafTransport) Receive(into []transport.Datagram) ([]transport.Datagram, error) {
	received, err := d.Transport.Receive(into)
	if d.deaf.Load() {
		return into, err
	}
	return received, err
}

func TestATransferThatWasUndoneUnseenIsNotRepeated(t *testing.T) {
	c := newTestCluster(t, 3)
	c.tune = steady
	one, two := c.startServer(1), c.startServer(2)
	network := &deafTransport{Transport: c.net.Join(allGroups...)}
	o := c.options(protocol.RoleServer, 3)
	o.Transport = network
	three, err := StartServer(o)
	must(t, err)
	defer three.Stop()
	ctx := longContext(t)
	appendTo(t, three, "the first election is over")
	must(t, one.Transfer(ctx, 1))
	appendTo(t, three, "it follows server 1")
	until(t, "it knows that server 2 can lead", func() bool {
		obstacle, err := ask(ctx, three, func(now protocol.Time) error { return three.loop.machine.CheckSuccessor(now, 2) })
		return obstacle == nil && err == nil
	})

	network.deaf.Store(true)
	result := make(chan error)
	go func() { result <- three.Transfer(ctx, 2) }()
	until(t, "server 2 leads", func() bool { return two.Status().Leads })
	must(t, two.Transfer(ctx, 1))
	appendTo(t, two, "server 1 leads again")
	network.deaf.Store(false)
	if err := <-result; !errors.Is(err, ErrUnknown) || !one.Status().Leads {
		t.Errorf("error %v, and server %d leads; want an unknown outcome, and server 1", err, one.Status().Leader)
	}
}

func TestTheFirstTrimNeedsAReportOfEveryMember(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		servers := []*Server{c.startServer(1), c.startServer(2)}
		appendTo(t, servers[0], "a", "b", "c")
		if _, err := servers[0].Trim(longContext(t), 1); !errors.Is(err, ErrUnsupported) || !strings.Contains(err.Error(), "member 3 has never reported") {
			t.Fatalf("while member 3 is unknown: %v", err)
		}
		third := c.startServer(3)
		for _, s := range servers {
			until(t, "the report is saved", func() bool { return len(s.loop.store.Notes.Features()) == 3*5 })
		}
		must(t, third.Stop())
		for i, s := range servers { // it counts with what it has reported, also after a restart of the others
			must(t, s.Stop())
			servers[i] = c.startServer(protocol.NodeID(i + 1))
		}
		if first, err := servers[1].Trim(longContext(t), 2); first != 2 || err != nil {
			t.Errorf("first %d, %v", first, err)
		}
	})
}

// startAddressed starts servers whose members have addresses.
func (c *testCluster) startAddressed() []*Server {
	c.tune = func(o *Options) {
		for _, id := range c.quorum.Members() {
			o.Members = append(o.Members, Member{ID: id, Address: fmt.Sprintf("server%d:1", id)})
		}
	}
	return c.startServers()
}

func TestAReplacementRemovesAServerThatRebuildsItselfMeanwhile(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		s := c.startAddressed()[0]
		ctx := longContext(t)
		result := make(chan error)
		go func() { result <- s.ReplaceMember(ctx, 3, "server4:1") }()
		until(t, "the new server is added", func() bool { return len(s.Status().Members) == 4 })
		must(t, s.RenewMember(ctx, 3))
		c.startServer(4)
		must(t, <-result)
		if members := s.Status().Members; len(members) != 3 {
			t.Errorf("the members are %v", members)
		}
		must(t, s.ReplaceMember(ctx, 3, "server4:1")) // a repetition has no effect
	})
}

func TestAReplacementOfAServerThatHasRebuiltItselfNamesItsNewID(t *testing.T) {
	inSimulatedTime(t, 3, func(t *testing.T, c *testCluster) {
		s := c.startAddressed()[0]
		ctx := longContext(t)
		refused := func(id protocol.NodeID, successor string) {
			t.Helper()
			must(t, s.RenewMember(ctx, id))
			if err := s.ReplaceMember(ctx, id, "new:1"); !refusedForCertain(err) || !strings.Contains(err.Error(), successor) {
				t.Fatalf("member %d: %v", id, err)
			}
		}
		refused(3, "member 4 (server3:1)")
		refused(4, "member 5 (server3:1)") // the list does not keep the address of member 4
		must(t, s.AddMember(ctx, "new:1")) // by a call that was interrupted
		refused(3, "member 5 (server3:1)")
		refused(5, "member 7 (server3:1)")
	})
}
