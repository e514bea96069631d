package sim

import (
	"slices"
	"time"

	"paxos/internal/transport"
	"paxos/internal/transport/sleep"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// With features.hosts, idle list servers sleep as on an engine.Host: a sleeper takes the place of package
// internal/transport/shared. Whether a process sleeps, and what its clock shows, is decided by the same code.

// sleeper is a socket whose process can sleep.
type sleeper struct{ *socket }

var _ transport.Sleeper = sleeper{}

// transport returns the transport of the host's process.
func (h *host) transport() transport.Transport {
	s := &socket{end: h.end, host: h, life: h.life}
	if h.w.plan.hosts {
		return sleeper{s}
	}
	return s
}

// Send implements transport.Transport.
func (s sleeper) Send(out []transport.Datagram) {
	if s.host.life == s.life && s.host.sleep.Wake(s.host.w.now) {
		s.signal(sleep.Awake)
	}
	s.socket.Send(out)
}

// Now implements transport.Sleeper. It is not used, because the process has the host's clock.
func (s sleeper) Now() time.Time { return time.Time{} }

// EndTurn implements transport.Sleeper.
func (s sleeper) EndTurn(a transport.Activity) {
	signal := s.host.sleep.EndTurn(s.host.w.now, a)
	if signal == sleep.Asleep {
		s.host.w.count("sleeps", 1)
	}
	if signal != 0 {
		s.signal(signal)
	}
}

// Asleep reports whether the process sleeps.
func (s sleeper) Asleep() bool { return s.host.sleep.Asleep() }

// Absent reports whether the process of a member has ended. A new one wakes the others with its pre-vote.
func (s sleeper) Absent(id protocol.NodeID) bool {
	return slices.ContainsFunc(s.host.w.hosts, func(h *host) bool { return h.peer.ID == id && !h.up() })
}

// signal sends a signal to the other members.
func (s sleeper) signal(signal sleep.Signal) {
	s.host.w.note("%v signals %q", s.host, signal)
	s.end.network.carry(s.end, protocol.GroupAcceptors, protocol.Peer{}, signal.Encode(s.end.network.w.plan.cluster))
}

// signalled handles a datagram that is a signal, and reports whether it is one.
func (h *host) signalled(p *packet) bool {
	signal, _, ok := sleep.Decode(p.data)
	if !ok {
		return false
	}
	p.link.pending -= len(p.data) + frameCost // it waits in no queue
	if h.sleep.OnSignal(h.w.now, signal) {
		h.wakeSoon()
	}
	return true
}

// With features.hosts, a log also syncs through a journal, which is in this folder.
const journalDir = "/journal"

// openJournal replays the journal of the last process and begins a new one, if the run has one.
func (h *host) openJournal() (err error) {
	if h.w.plan.hosts {
		h.journal, err = wal.OpenJournal(wal.Options{FS: h.disk.fs(), Dir: journalDir, LogID: h.rng.Uint64() | 1, SegmentBytes: 4 << 10})
	}
	return storage.JournalError(err, journalDir)
}

// commit makes the waiting records durable. With a journal, a further
// group may commit next (neighbours.go), and the journal is trimmed if that is due.
func (h *host) commit() error {
	if err := h.process.Commit(); err != nil || h.journal == nil {
		return err
	}
	if h.rng.IntN(2) == 0 {
		if err := h.runNeighbour(); err != nil {
			return h.process.Fail(err)
		}
	}
	if len(h.journal.Due()) == 0 {
		return nil
	}
	<-h.journal.Due()
	h.w.count("journals trimmed", 1)
	if err := h.journal.Trim(); err != nil {
		return h.process.Fail(storage.JournalError(err, journalDir))
	}
	return nil
}
