package machine

import (
	"hash/crc32"
	"strings"
	"testing"
	"time"

	"paxos/acceptor"
	"paxos/internal/base/crc"
	"paxos/internal/core/fetch"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node/cores"
	"paxos/learner"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// commands returns the value of instance i in a list with one client. Instance 1
// opens the session; every other instance has the given number of one-byte commands.
func commands(i protocol.Instance, each int) protocol.Value {
	if i == 1 {
		return protocol.Value{}.AppendOpen(protocol.Nonce{1})
	}
	var block []byte
	for range each {
		block = protocol.AppendPayload(block, []byte("x"))
	}
	return protocol.Value{}.AppendRun(protocol.Run{Session: 1, First: protocol.Seq(int(i-2)*each + 1), Count: each, Block: block})
}

func decidedList(from, to protocol.Instance, each int) *protocol.Decided {
	d := &protocol.Decided{Applied: to}
	for i := from; i <= to; i++ {
		d.Decisions = append(d.Decisions, protocol.Decision{Instance: i, Value: commands(i, each)})
	}
	return d
}

var must = ensure.NoError

func acceptorPeer(id protocol.NodeID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: id}, Store: protocol.StoreID(id)}
}

func newTestMachine(t *testing.T) *Machine { return newAcceptorMachine(t, acceptorPeer(1)) }

func newAcceptorMachine(t *testing.T, self protocol.Sender) *Machine {
	return restoreAcceptorMachine(t, self, acceptor.Restored{})
}

func restoreAcceptorMachine(t *testing.T, self protocol.Sender, r acceptor.Restored) *Machine {
	return New(acceptorParts(t, self, r))
}

func acceptorParts(t *testing.T, self protocol.Sender, r acceptor.Restored) Parts {
	q, err := protocol.QuorumOf(3)
	must(t, err)
	bindings := new(protocol.StoreBindings)
	a, err := acceptor.New(acceptor.Config{Self: self, Pins: bindings}, r)
	must(t, err)
	l := learner.New(learner.Config{
		Self: self, Quorum: q, Pins: bindings, Peers: []protocol.Peer{acceptorPeer(2).Peer, acceptorPeer(3).Peer},
	}, 0, nil)
	return Parts{
		Set:     cores.Set{Self: self, Acceptor: a, Learner: l, List: list.New(list.Options{}), Pins: bindings},
		Fetcher: fetch.NewFetcher(fetch.FetcherConfig{}),
	}
}

// checkpointPeer is a peer that offers a checkpoint of its list.
type checkpointPeer struct {
	through protocol.Instance
	head    []byte
	chunks  map[uint64][]byte // and the pieces of an image, by number
}

func newDonor(through protocol.Instance, each int) checkpointPeer {
	l := list.New(list.Options{})
	for i := protocol.Instance(1); i <= through; i++ {
		l.Apply(i, commands(i, each), &protocol.Effects{})
	}
	d := checkpointPeer{through: through, head: l.AppendHead(nil), chunks: map[uint64][]byte{}}
	for _, c := range l.TakeClosed() {
		d.chunks[c.Number] = list.EncodeChunk(nil, c.Raw)
	}
	return d
}

// answer passes the peer's response to s to the machine.
func (d checkpointPeer) answer(m *Machine, now protocol.Time, s protocol.Send) {
	switch msg := s.Msg.(type) {
	case *protocol.Ask:
		m.Step(now, protocol.Sender{Peer: msg.Target, Store: 5}, &protocol.Trimmed{Trim: d.through, Applied: d.through})
	case *protocol.Fetch:
		data, number := d.head, uint64(d.through)
		if msg.Kind != protocol.BlobHead {
			data, number = d.chunks[msg.Number], msg.Number
		}
		for _, p := range fetch.Pieces(msg.Kind, number, data, crc32.Checksum(data, crc.Table), msg, 1400, 48<<10) {
			m.Step(now, protocol.Sender{Peer: msg.Target, Store: 5}, p)
		}
	}
}

// turn runs one turn of the event loop, without a store.
func turn(m *Machine, now protocol.Time) []protocol.Send {
	m.Tick(now)
	m.Settle(now)
	sends := append([]protocol.Send(nil), m.Output().Now...)
	held := m.Output().TakeHeld()
	m.ResetOutput()
	return append(sends, held.Release()...) // as if writes took no time
}

// fetchAll runs m, whose list is empty, until it has fetched a checkpoint for the store.
func fetchAll(t *testing.T, m *Machine, d checkpointPeer) (*Frozen, protocol.Time) {
	t.Helper()
	now := protocol.Time(1)
	m.Step(now, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 9},
		&protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Decided: d.through})
	for range 2000 {
		now += 1e6
		sends := turn(m, now)
		m.TakeChunks()
		if f := m.TakeInstall(now, storage.Position{}); f != nil {
			return f, now
		}
		for _, s := range sends {
			d.answer(m, now, s)
		}
	}
	t.Fatal("the checkpoint was not fetched")
	return nil, 0
}

func TestACheckpointIsInstalledBetweenADecisionAndItsApplication(t *testing.T) {
	m := newTestMachine(t)
	f, now := fetchAll(t, m, newDonor(20, 10))
	m.Step(now, acceptorPeer(3), decidedList(1, 3, 10)) // another peer has them in its cache
	must(t, m.Installed(now, f))
	turn(m, now)
	if m.List.Applied() != 20 {
		t.Errorf("applied up to instance %d, want 20", m.List.Applied())
	}
}

func TestTheLogOvertakesACheckpointThatIsBeingWritten(t *testing.T) {
	m := newTestMachine(t)
	f, now := fetchAll(t, m, newDonor(30, 100)) // 2,900 entries: two chunks
	m.Step(now, acceptorPeer(3), decidedList(1, 31, 100))
	turn(m, now)
	must(t, m.Installed(now, f))
	turn(m, now)
	if m.List.Applied() != 31 || m.List.Length() != 3000 {
		t.Errorf("applied up to instance %d with %d entries, want 31 and 3000", m.List.Applied(), m.List.Length())
	}
}

func TestAPeerWithoutAnythingNewerIsNotAskedInATightLoop(t *testing.T) {
	m := newTestMachine(t)
	d := newDonor(20, 10)
	d.head = list.New(list.Options{}).AppendHead(nil)
	m.Step(1, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 9},
		&protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Decided: 20})
	fetches := 0
	for now := protocol.Time(1e6); now < 1e9; now += 1e6 {
		for _, s := range turn(m, now) {
			if _, ok := s.Msg.(*protocol.Fetch); ok {
				fetches++
			}
			d.answer(m, now, s)
		}
	}
	if fetches == 0 || fetches > 40 {
		t.Errorf("outdated head requested %d times in a second, want 1 to 40", fetches)
	}
}

// fetchFor lets m fetch from d for a second, but takes no head.
func fetchFor(m *Machine, d checkpointPeer) {
	m.Step(1, acceptorPeer(2), &protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Decided: d.through})
	for now := protocol.Time(1e6); now < 1e9; now += 1e6 {
		for _, s := range turn(m, now) {
			d.answer(m, now, s)
		}
		m.TakeChunks()
	}
}

func TestAListIsNotReplacedByOneThatItCannotContinue(t *testing.T) {
	trim := protocol.Value{}.AppendRetain(&protocol.Retain{Before: 5})
	trimmed := list.New(list.Options{})
	for i, value := range []protocol.Value{commands(1, 10), commands(2, 10), trim} {
		trimmed.Apply(protocol.Instance(i+1), value, &protocol.Effects{})
	}
	p := acceptorParts(t, acceptorPeer(1), acceptor.Restored{})
	p.Learner.Advance(trimmed.Applied())
	p.List = trimmed
	m := New(p)
	fetchFor(m, newDonor(20, 10))
	if m.TakeInstall(1e9, storage.Position{}) != nil {
		t.Error("the checkpoint is installed")
	}
	if err := m.CatchUp.TakeRejected(); err == nil || !strings.Contains(err.Error(), "the peer has skipped a trim") {
		t.Errorf("the error is %v", err)
	}
}

// Its checkpoint would be older than one that this process may have written meanwhile.
func TestAHeadThatTheLogHasOvertakenIsNotWritten(t *testing.T) {
	for through, installs := range map[protocol.Instance]bool{19: true, 20: false} {
		m := newTestMachine(t)
		fetchFor(m, newDonor(20, 10))
		m.Step(1e9, acceptorPeer(3), decidedList(1, through, 10))
		turn(m, 1e9)
		if got := m.TakeInstall(1e9, storage.Position{}) != nil; got != installs {
			t.Errorf("with %d instances applied, that of instance 20 is installed: %t", through, got)
		}
	}
}

func TestATransferFromASilentPeerIsFollowedByAnotherOne(t *testing.T) {
	m := newTestMachine(t)
	m.Step(1, acceptorPeer(2), &protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Decided: 20})
	d := newDonor(20, 10)
	for now := protocol.Time(1e6); now < protocol.Time(time.Minute) && m.CatchUp.Transfer() < 2; now += 1e7 {
		for _, s := range turn(m, now) {
			if s.Msg.Type() != protocol.TypeFetch {
				d.answer(m, now, s)
			}
		}
	}
	if n := m.CatchUp.Transfer(); n != 2 {
		t.Errorf("%d transfers have begun in a minute", n)
	}
}

// The worker reports unusable data late, perhaps after the next transfer has begun.
func TestARejectionEndsOnlyItsOwnTransfer(t *testing.T) {
	m := newTestMachine(t)
	_, now := fetchAll(t, m, newDonor(20, 10))
	if m.RejectTransfer(now, m.CatchUp.Transfer()-1); !m.CatchUp.Active() {
		t.Error("the rejection of an earlier transfer has ended this one")
	}
	if m.RejectTransfer(now, m.CatchUp.Transfer()); m.CatchUp.Active() {
		t.Error("a rejected transfer continues")
	}
}
