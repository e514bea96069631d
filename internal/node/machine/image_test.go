package machine

import (
	"errors"
	"testing"
	"time"

	"paxos/acceptor"
	"paxos/internal/core/fetch"
	"paxos/internal/node/catchup"
	"paxos/list"
	"paxos/proposer"
	"paxos/protocol"
	"paxos/storage"
)

// withImage returns a donor that has an image and has dropped its first chunks.
func withImage(d checkpointPeer, index, kept uint64) (checkpointPeer, storage.Image) {
	image := storage.Image{Index: index, Generation: 6, Pieces: 2, Bytes: 20}
	for n := range image.Pieces {
		d.chunks[catchup.PieceNumber(image.Generation, n)] = list.EncodePiece(nil, []byte("ten bytes."))
	}
	for n := range kept {
		delete(d.chunks, n)
	}
	d.head = catchup.AppendTrailer(d.head, storage.Images{Newest: image, Kept: kept})
	return d, image
}

func newImageMachine(t *testing.T) *Machine {
	p := acceptorParts(t, acceptorPeer(1), acceptor.Restored{})
	p.Images = true
	return New(p)
}

// fetchesBehindHead reports whether s requests a chunk, or a piece of an image.
func fetchesBehindHead(s protocol.Send) bool {
	f, ok := s.Msg.(*protocol.Fetch)
	return ok && f.Kind != protocol.BlobHead
}

func TestWhereChunksAreDroppedTheImageIsFetchedAndTheChunksBehindIt(t *testing.T) {
	m := newImageMachine(t)
	d, image := withImage(newDonor(200, 30), 3*protocol.ChunkEntries+7, 2)
	f, _ := fetchAll(t, m, d)
	if f.Image == nil || *f.Image != image || f.Checkpoint.ChunkCount != 5 {
		t.Errorf("installs %+v with %d chunks", f.Image, f.Checkpoint.ChunkCount)
	}
}

// A peer can report any index for its image. An image that covers more
// entries than were decided is refused before any of its pieces is requested.
func TestAnImageOfMoreThanWasDecidedIsRefusedBeforeItIsFetched(t *testing.T) {
	const through, length = 200, 199 * 30 // one opens the session
	for _, c := range []struct {
		what    string
		index   uint64
		kept    uint64
		decided protocol.Instance
		taken   bool
	}{
		{"ahead of the head by entries decided since then", length + 100, 2, through + 1, true},
		{"as many entries as one instance can hold", length + protocol.MaxValue, 2, through + 1, true},
		{"one entry more", length + protocol.MaxValue + 1, 2, through + 1, false},
		{"ahead of the head, but nothing was decided since then", length + 1, 2, through, false},
		{"the largest index, with all instances decided", 1<<64 - 1, 2, 1<<64 - 1, false},
		{"longer than any list", storage.MaxImageIndex + 1, 2, 1<<64 - 1, false},
		{"more chunks dropped than the head has", length + 100, length/protocol.ChunkEntries + 1, through + 1, false},
	} {
		m := newImageMachine(t)
		d, _ := withImage(newDonor(through, 30), c.index, c.kept)
		m.Step(1, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 9},
			&protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Decided: c.decided})
		var refused error
		fetched := false
		for now := protocol.Time(1e6); now < protocol.Time(fetch.Pause); now += 1e6 {
			for _, s := range turn(m, now) {
				d.answer(m, now, s)
				fetched = fetched || fetchesBehindHead(s)
			}
			refused = errors.Join(refused, m.CatchUp.TakeRejected())
		}
		if fetched != c.taken || c.taken == (refused != nil) {
			t.Errorf("%s: fetched: %v, error: %v", c.what, fetched, refused)
		}
	}
}

// A newly elected leader knows only its own watermark, which is the trim point until it has
// caught up. The last vote reported in its promises limits how many entries an image may cover.
func TestALeaderThatIsBehindTakesAnImageThatIsAheadOfTheHead(t *testing.T) {
	const through, length = 200, 199 * 30
	for _, c := range []struct {
		what  string
		votes protocol.Instance
		taken bool
	}{
		{"an acceptor has voted for an instance after the head", through + 1, true},
		{"no acceptor has", through, false},
	} {
		m := newImageMachine(t)
		elected := beElected(t, m, through, c.votes)
		d, _ := withImage(newDonor(through, 30), length+100, 2)
		fetched := false
		for now := elected; now < elected.Add(time.Second) && !fetched; now += 1e6 {
			for _, s := range turn(m, now) {
				d.answer(m, now, s)
				fetched = fetched || fetchesBehindHead(s)
				if h, ok := s.Msg.(*protocol.Heartbeat); ok {
					m.Step(now, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 9}, h)
				}
			}
		}
		if fetched != c.taken {
			t.Errorf("%s: fetched: %v, want %v", c.what, fetched, c.taken)
		}
	}
}

// beElected gives a machine a proposer, and has it elected by its own acceptor and by another
// one that has trimmed up to trim and voted up to last. It returns the time of the election.
func beElected(t *testing.T, m *Machine, trim, last protocol.Instance) protocol.Time {
	t.Helper()
	q, err := protocol.QuorumOf(3)
	must(t, err)
	m.Proposer = proposer.New(proposer.Config{
		Self: protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 9}, Quorum: q, Pins: m.Pins,
	}, proposer.Restored{}, m.List)
	for now := protocol.Time(1e6); now < 1e9; now += 1e6 {
		for _, s := range turn(m, now) {
			var answer protocol.Message
			switch asked := s.Msg.(type) {
			case *protocol.PreVote:
				answer = &protocol.PreVoteResponse{Round: asked.Round, Granted: true}
			case *protocol.Prepare:
				p := &protocol.Promise{Ballot: asked.Ballot, From: asked.From, Trim: trim}
				for i := trim + 1; i <= last; i++ {
					p.Votes = append(p.Votes, protocol.Vote{Ballot: protocol.Ballot{Round: 1, Proposer: 2}, Instance: i, Value: commands(i, 30)})
				}
				answer = p
			case *protocol.Promise: // from its own acceptor
				m.Step(now, acceptorPeer(1), asked)
				continue
			default:
				continue
			}
			m.Step(now, acceptorPeer(2), answer)
		}
		if m.Proposer.Leader() != 0 {
			return now
		}
	}
	t.Fatal("proposer was not elected")
	return 0
}

func TestAServerThatKeepsTheWholeListTakesNoImage(t *testing.T) {
	m := newTestMachine(t)
	d, _ := withImage(newDonor(200, 30), 3*protocol.ChunkEntries+7, 2)
	m.Step(1, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 1}, Store: 9},
		&protocol.Heartbeat{Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Decided: d.through})
	told := 0
	for now := protocol.Time(1e6); now < protocol.Time(time.Minute); now += 1e7 {
		for _, s := range turn(m, now) {
			d.answer(m, now, s)
			if fetchesBehindHead(s) {
				t.Fatal("fetching the parts of a head whose chunks no peer has")
			}
		}
		if m.CatchUp.TakeRejected() != nil {
			told++
		}
	}
	if told != 2 { // once for each attempt, with long pauses between attempts
		t.Errorf("%d errors in a minute, want 2", told)
	}
}
