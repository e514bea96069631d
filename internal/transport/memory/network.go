package memory

import (
	"fmt"
	"math/rand/v2"
	"sync"

	"paxos/internal/transport"
	"paxos/protocol"
)

const (
	// MaxDatagram is the maximum payload size, in bytes.
	MaxDatagram = 7680
	// QueueDatagrams is the default length of a member's receive queue.
	QueueDatagrams = 256
	// reorderSpan is the maximum number of queued datagrams that one may overtake.
	reorderSpan = 8
)

// Faults holds the probabilities, from 0 to 1, of faults for a datagram to one receiver. The zero
// value is a network without faults.
type Faults struct {
	Loss      float64 // the datagram is lost
	Duplicate float64 // the datagram arrives twice
	Reorder   float64 // the datagram overtakes up to 8 others in the receiver's queue
}

// Network connects its members. It is safe for concurrent use.
type Network struct {
	mu      sync.Mutex
	seed    uint64
	faults  Faults
	queue   int
	members []*Member
	links   map[link]*rand.Rand
}

// link is one direction between two members.
type link struct{ from, to int }

// NewNetwork returns a network without faults or members.
func NewNetwork(seed uint64) *Network {
	return &Network{seed: seed, queue: QueueDatagrams, links: make(map[link]*rand.Rand)}
}

// SetFaults sets the faults for datagrams sent from now on. It panics if a
// probability is not in [0, 1].
func (n *Network) SetFaults(f Faults) {
	for _, p := range []float64{f.Loss, f.Duplicate, f.Reorder} {
		if !(p >= 0 && p <= 1) {
			panic(fmt.Sprintf("memory: probability %v in %+v", p, f))
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults = f
}

// SetQueue sets the queue length of members that join later, in datagrams. The minimum is 1.
func (n *Network) SetQueue(datagrams int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.queue = max(1, datagrams)
}

// Join adds a member that receives from the given groups. It can send to all groups.
func (n *Network) Join(groups ...protocol.Group) *Member {
	n.mu.Lock()
	defer n.mu.Unlock()
	m := &Member{network: n, index: len(n.members), limit: n.queue}
	m.arrived.L = &n.mu
	for _, g := range groups {
		m.joined[g] = true
	}
	n.members = append(n.members, m)
	return m
}

// Partition splits the network into the given sides. Members receive datagrams only from their
// own side. All members not listed form one more side. Partition replaces an earlier partition.
// Datagrams that have already arrived are kept.
func (n *Network) Partition(sides ...[]*Member) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, m := range n.members {
		m.side = 0
	}
	for i, side := range sides {
		for _, m := range side {
			m.side = i + 1
		}
	}
}

// Heal removes the partition.
func (n *Network) Heal() { n.Partition() }

// deliver delivers d to all other members of its group.
func (n *Network) deliver(from *Member, d transport.Datagram) {
	for _, to := range n.members {
		if to == from || !to.joined[d.Group] || to.closed || to.side != from.side {
			continue
		}
		for range n.copies(from, to) {
			to.enqueue(d, n.overtaken(from, to))
		}
	}
}

// copies returns how many times a datagram arrives: 0, 1 or 2.
func (n *Network) copies(from, to *Member) int {
	r := n.random(from, to)
	switch {
	case r.Float64() < n.faults.Loss:
		return 0
	case r.Float64() < n.faults.Duplicate:
		return 2
	}
	return 1
}

// overtaken returns how many queued datagrams the next one overtakes.
func (n *Network) overtaken(from, to *Member) int {
	r := n.random(from, to)
	if r.Float64() >= n.faults.Reorder {
		return 0
	}
	return 1 + r.IntN(reorderSpan)
}

func (n *Network) random(from, to *Member) *rand.Rand {
	l := link{from.index, to.index}
	if n.links[l] == nil {
		n.links[l] = rand.New(rand.NewPCG(n.seed, uint64(l.from)<<32|uint64(l.to)))
	}
	return n.links[l]
}
