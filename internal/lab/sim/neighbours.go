package sim

import (
	"errors"
	"fmt"
	"time"

	"paxos/internal/folder/diskread"
	"paxos/internal/node"
	"paxos/internal/transport"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// With features.hosts, each host runs further groups beside that of the cluster. They share its disk, its
// journal and its faults, and start and stop while the others run. Each has this host as its only
// member, so a value that the journal loses cannot come back from another one.

// neighbours is the number of further groups on a host.
const neighbours = 2

// neighbour is the running node of a further group. It has a clock of its own, which
// jumps to its next deadline, so that each of its operations is one event of the host.
type neighbour struct {
	h       *host
	number  int
	process *process
	now     protocol.Time
}

func (n *neighbour) String() string { return fmt.Sprintf("group %d of %v", n.number+2, n.h) }

// runNeighbour lets one of the further groups append a value, or stop. It starts the group if necessary.
func (h *host) runNeighbour() error {
	n, err := h.neighbour(h.rng.IntN(neighbours))
	if diskread.IsBadBlock(err) && errors.Is(err, wal.ErrCorrupt) {
		return nil // it has no peer, so it waits until the journal can be read
	}
	if err != nil {
		return err
	}
	if h.rng.IntN(20) == 0 {
		h.w.note("%v shuts down", n)
		h.neighbours[n.number] = nil
		return n.process.Stop()
	}
	length := n.process.List().Length()
	if err := n.await(n.process.Append([][]byte{n.value(length)})); err != nil {
		return err
	}
	h.w.note("%v has acknowledged entry %d", n, length)
	h.w.count("values of further groups", 1)
	h.disk.acknowledged[n.number] = length + 1
	return nil
}

// value returns the group's entry with an index.
func (n *neighbour) value(index uint64) []byte {
	return fmt.Appendf(nil, "%*d of group %d", int(index*37%200), index, n.number)
}

// neighbour returns a further group. If it is not running, it is started and its list is checked.
func (h *host) neighbour(number int) (*neighbour, error) {
	if n := h.neighbours[number]; n != nil {
		return n, nil
	}
	n := &neighbour{h: h, number: number, now: 1}
	h.w.note("%v starts", n)
	alone, err := protocol.QuorumOf(1)
	if err != nil {
		return nil, err
	}
	n.process, err = node.OpenProcess(node.Options{
		Self: protocol.Peer{Role: protocol.RoleServer, ID: 1}, Cluster: protocol.ClusterID(2 * (number + 1)), Quorum: alone,
		Members: []node.Member{{ID: 1, Address: "self", Voter: true}}, Transport: noPeers{},
		DataDir: fmt.Sprintf("/group-%d.%d", number+2, h.disk.rebuilt[number]), Init: true, FS: h.disk.files, OpenDB: h.disk.bases.Open, Journal: h.journal,
		CheckpointBytes: 4 << 10, SegmentBytes: 8 << 10, FreeBytes: func(string) (int64, error) { return plentyBytes, nil },
	}, node.Env{Now: func() protocol.Time { return n.now }, Random: h.rng.Uint64})
	if errors.Is(err, storage.ErrCorrupt) && !diskread.IsBadBlock(err) && h.disk.journalDamaged[number] { // it has no peer, so it begins anew
		h.w.count("further groups refused", 1)
		h.disk.rebuilt[number]++
		h.disk.journalDamaged[number], h.disk.acknowledged[number] = false, 0
		return h.neighbour(number)
	}
	if err == nil {
		h.disk.journalDamaged[number] = false
		err = n.await(n.process.Read()) // until it has recovered its votes
	}
	if err != nil {
		return nil, err
	}
	h.neighbours[number] = n
	return n, n.check()
}

// check checks that the group's list has all acknowledged values, and only its own.
func (n *neighbour) check() error {
	view := n.process.View()
	if want := n.h.disk.acknowledged[n.number]; view.Length() < want {
		n.h.w.fail(checkDurability, "rule 1: %v has %d entries after its start, but has acknowledged %d", n, view.Length(), want)
	}
	return view.Read(0, n.process, func(first uint64, _ int, block []byte) error {
		for index, payload := range list.Entries(first, block) {
			if string(payload) != string(n.value(index)) {
				n.h.w.fail(checkValidity, "%v has %q at index %d, which it has not appended there", n, payload, index)
			}
		}
		return nil
	})
}

// await runs the group until a call is answered.
func (n *neighbour) await(c *call) error {
	for range 1000 {
		p := n.process
		step := p.Turn
		switch at, ok := p.Deadline(); {
		case p.Committing():
			step = p.Commit
		case p.Working():
			step = p.Work
		case c.Done():
			return c.Err()
		case ok:
			n.now = max(n.now, at)
		}
		if err := step(); err != nil {
			return err
		}
	}
	n.h.w.fail(checkLiveness, "%v does not answer", n)
	return nil
}

// checkNeighbours checks the lists of all further groups, after a restart without faults.
func (w *world) checkNeighbours() {
	for _, h := range w.hosts {
		for number := 0; number < neighbours && h.up() && h.journal != nil; number++ {
			if _, err := h.neighbour(number); err != nil {
				w.fail(checkStopped, "a further group of %v does not start: %v", h, err)
			}
		}
	}
}

// noPeers is the transport of a group with one member.
type noPeers struct{}

func (noPeers) Receive(into []transport.Datagram) ([]transport.Datagram, error) { return into, nil }

func (noPeers) Send([]transport.Datagram) {}
func (noPeers) Wake()                     {}
func (noPeers) WakeAt(time.Time)          {}
func (noPeers) MaxDatagram() int          { return 2048 }
func (noPeers) Window() int               { return 64 << 10 }
func (noPeers) Stats() transport.Stats    { return transport.Stats{} }
func (noPeers) Close() error              { return nil }
