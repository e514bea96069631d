package machine

import (
	"errors"
	"fmt"
	"time"

	"paxos/internal/folder/format"
	"paxos/internal/node/catchup"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// peerHead is the head of a peer's list.
type peerHead struct {
	Bytes   []byte
	Applied protocol.Instance
	Length  uint64
	Floor   uint64         // see list.Front
	Image   *storage.Image // replaces the front of the list; nil: there are chunks for all of it
}

// Image identifies an image in this node's store.
type Image struct {
	Generation uint32
	Digests    []byte // of its pieces; nil: it has none
}

// rejectedPause is the pause after a transfer that is unlikely to succeed with any peer.
const rejectedPause = 30 * time.Second

// onHead checks a fetched head (rule 11), and requests what this process lacks of its list.
func (m *Machine) onHead(now protocol.Time, data []byte) {
	own := m.List
	head, images, found := catchup.SplitTrailer(data)
	applied, length, err := list.PeekHead(head)
	if err != nil || applied <= own.Applied() {
		m.endCatchUp(now) // unreadable, or not newer than this list
		return
	}
	need := length / protocol.ChunkEntries
	if found {
		if err := images.Check(need); err != nil {
			m.rejectHead(now, err)
			return
		}
	}
	floor, err := m.checkFront(head)
	if err != nil {
		m.rejectHead(now, err)
		return
	}
	m.dropBelow(floor) // the old chunks go before the new ones come, or the disk would need space for both
	m.CatchUp.attempt.head = peerHead{Bytes: head, Applied: applied, Length: length, Floor: floor}
	have := max(own.Length()/protocol.ChunkEntries, floor)
	switch {
	case !m.KeepsEntries():
		m.Fetcher.WantChunks(now, need, need, &m.out) // none, which completes the transfer
	case have >= images.Kept:
		m.Fetcher.WantChunks(now, have, need, &m.out)
	case m.Images:
		m.onImage(now, images.Image, catchup.MostEntries(applied, m.MayBeDecided(), length))
	default:
		m.rejectHead(now, fmt.Errorf("the chunks below %d are dropped at the peer, which has an image of a state machine in their place: "+
			"this server keeps the whole list, and has no machine; start it with the same program as the others", images.Kept))
		m.CatchUp.retryAt = now.Add(rejectedPause)
	}
}

// rejectHead ends the attempt for a reason that the operator must know.
func (m *Machine) rejectHead(now protocol.Time, why error) {
	m.endCatchUp(now)
	m.CatchUp.rejected = why
}

// checkFront checks the front of a fetched head, which must be ahead of this list, and returns its floor.
func (m *Machine) checkFront(head []byte) (floor uint64, err error) {
	state, err := list.RestoreState(head, list.Options{SessionsOnly: true})
	if err != nil {
		return 0, fmt.Errorf("fetched head: %w", err)
	}
	own := m.List.Front()
	fetched := state.Front()
	skippedTrim := fetched.First < own.First || fetched.Floor < own.Floor || fetched.Epoch < own.Epoch
	if skippedTrim || m.List.HasBatches() && !state.HasBatches() {
		return 0, errors.New("the peer has skipped a trim or a batch: upgrade and rebuild it")
	}
	return fetched.Floor, nil
}

// onImage begins with the digests of the image. It refuses an image of more than most entries,
// because such an image would make the state machine skip later entries. If so
// far only the peer knows that so much is decided, a later attempt succeeds.
func (m *Machine) onImage(now protocol.Time, image storage.Image, most uint64) {
	if image.Index > most {
		m.rejectHead(now, fmt.Errorf("a head with an image of %d entries: with all that is known here to be decided there are at most %d", image.Index, most))
		return
	}
	m.CatchUp.attempt.head.Image = &image
	if m.OwnImage != nil {
		m.CatchUp.attempt.own = m.OwnImage()
	}
	if m.CatchUp.attempt.own.Digests == nil { // no piece can be copied, so the peer's digests are of no use
		m.requestImage(now, nil)
		return
	}
	m.Fetcher.WantOptional(now, catchup.PieceNumber(image.Generation, format.DigestsPiece), &m.out)
}

// requestImage requests the pieces of the image that this node lacks, and the chunks behind it.
// digests is nil if the image has none.
func (m *Machine) requestImage(now protocol.Time, digests []byte) {
	a := &m.CatchUp.attempt
	image := a.head.Image
	ranges, copies := catchup.Delta(image.Pieces, digests, a.own.Generation, a.own.Digests)
	a.copies = copies
	for _, r := range ranges {
		m.Fetcher.WantPieces(now, catchup.PieceNumber(image.Generation, r.First), catchup.PieceNumber(image.Generation, r.End), &m.out)
	}
	m.Fetcher.WantAlso(image.Index/protocol.ChunkEntries, a.head.Length/protocol.ChunkEntries, &m.out)
}
