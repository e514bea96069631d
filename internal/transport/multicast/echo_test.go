package multicast

import (
	"fmt"
	"math"
	"testing"

	"paxos/internal/lab/testutil/needs"
	"paxos/internal/transport"
	"paxos/protocol"
)

func TestOnlyOthersHearASender(t *testing.T) {
	if err := onlyOthersHear("lo"); err != nil {
		t.Error(err)
	}
}

// onlyOthersHear sends from one of three transports on an interface to the groups of all.
// If a transport receives the second one's datagram first, it has not received its own.
func onlyOthersHear(interfaceName string, meanwhile ...string) error {
	var members [3]*Transport
	o := onLoopback(groups(), learners, acceptors)
	o.Interface = interfaceName
	for i := range members {
		m, err := openBounded(o)
		if err != nil {
			return err
		}
		defer m.Close()
		members[i] = m
	}
	if err := run(meanwhile...); err != nil {
		return err
	}
	return secondIsHeard(members)
}

// secondIsHeard tests one group after the other, because datagrams are ordered only within a group.
func secondIsHeard(members [3]*Transport) error {
	for _, g := range []protocol.Group{learners, acceptors} {
		own, others := numbered(g, 100), []transport.Datagram{{Group: g, Data: []byte("of the second")}}
		members[0].Send(own)
		members[1].Send(others)
		for i, want := range [][]transport.Datagram{others, own, append(own[:100:100], others...)} {
			if err := hears(members[i], want); err != nil {
				return fmt.Errorf("member %d: %w", i, err)
			}
		}
	}
	for i, m := range members {
		if s := m.Stats(); s.Overflowed != 0 || s.SendFailures != 0 {
			return fmt.Errorf("member %d: echoes are counted as lost: %+v", i, s)
		}
	}
	return nil
}

func TestOverflowsAreDistinguishedFromEchoes(t *testing.T) {
	needs.Linux(t, "it counts what a socket drops")
	from, m := pair(t, onLoopback(groups(), learners))
	m.Send(numbered(learners, 300))
	m.Send([]transport.Datagram{{Group: learners, Data: make([]byte, 70_000)}}) // refused, so there is no echo
	sent := numbered(learners, 2*m.ReceiveBuffer()/Charge(20))
	from.Send(sent)
	got := receive(t, m, len(sent))
	if lost := int(m.Stats().Overflowed); lost == 0 || lost+len(got) != len(sent) {
		t.Errorf("sent %d, received %d, overflowed %d", len(sent), len(got), lost)
	}
}

func TestOverflowsGrowAcrossTheKernelsCounter(t *testing.T) {
	for _, c := range []struct {
		seen   uint64
		drops  uint32
		echoes uint64
		want   uint64
	}{
		{0, 0, 0, 0},
		{0, 105, 100, 5},
		{5, 105, 100, 5},
		{5, 105, 164, 5}, // echoes in flight
		{5, 170, 164, 6},
		{5, 4, math.MaxUint32, 5}, // all of them echoes; the counter has wrapped
		{5, 7, math.MaxUint32, 8}, // and three overflows
		{5, 8, 1<<40 + 1, 7},      // the counter has wrapped many times
		{math.MaxUint32, 100, 100, math.MaxUint32 + 1}, // the overflows exceed 32 bits
	} {
		if got := overflowsNow(c.seen, c.drops, c.echoes); got != c.want {
			t.Errorf("seen %d, then %d drops, %d echoes: got %d, want %d", c.seen, c.drops, c.echoes, got, c.want)
		}
	}
}
