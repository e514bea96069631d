package machine

import (
	"errors"
	"fmt"
	"time"

	"paxos/internal/core/fetch"
	"paxos/list"
	"paxos/node/internal/catchup"
	"paxos/node/internal/features"
	"paxos/protocol"
	"paxos/storage"
)

// catchUp advances the checkpoint transfer. It starts one if the peers no longer have the
// next instance in their logs, and requests the missing chunks once the head is fetched.
func (m *Machine) catchUp(now protocol.Time) {
	if m.install.active && !m.install.writing && m.Fetcher.Failed() != nil {
		m.endInstall(now)
	}
	if peer, _, behind := m.Learner.Behind(); behind && !m.space.paused && !m.install.active && now >= m.install.retryAt {
		m.install = installation{transfer: m.install.transfer + 1, active: true}
		m.Fetcher.Start(now, peer, &m.out)
	}
	if m.install.active {
		m.Learner.Expect(max(m.install.applied, m.Fetcher.HeadInstance()))
	}
	if head, ok := m.Fetcher.TakeHead(); ok {
		m.takeHead(now, head.Data)
	}
	if digests, ok := m.Fetcher.TakeOptional(); ok && m.install.image != nil {
		m.requestImage(now, digests)
	}
}

func (m *Machine) takeHead(now protocol.Time, data []byte) {
	head, images, found := catchup.SplitTrailer(data)
	applied, length, err := list.PeekHead(head)
	if err != nil || applied <= m.List.Applied() {
		m.endInstall(now) // unreadable, or not newer than this list
		return
	}
	if found {
		if err := images.Check(length / protocol.ChunkEntries); err != nil {
			m.endInstall(now)
			m.rejected = err
			return
		}
	}
	if err := m.takeFront(head); err != nil {
		m.endInstall(now)
		m.rejected = err
		return
	}
	m.install.head, m.install.applied, m.install.length = head, applied, length
	have := max(m.List.Length()/protocol.ChunkEntries, m.install.floor)
	need := length / protocol.ChunkEntries
	switch {
	case !m.KeepsEntries():
		have = need
	case have < images.Kept && !m.Images:
		m.endInstall(now)
		m.install.retryAt = now.Add(rejectedPause)
		m.rejected = fmt.Errorf("the chunks below %d are dropped at the peer, which has an image of a state machine in their place: "+
			"this server keeps the whole list, and has no machine; start it with the same program as the others", images.Kept)
		return
	case have < images.Kept:
		m.takeImage(now, images.Image, catchup.MostEntries(applied, m.MayBeDecided(), length))
		return
	}
	m.Fetcher.WantChunks(now, have, need, &m.out)
}

// takeFront checks the front of a fetched head, which must be ahead of this list.
func (m *Machine) takeFront(head []byte) error {
	state, err := list.RestoreState(head, list.Options{SessionsOnly: true})
	if err != nil {
		return fmt.Errorf("fetched head: %w", err)
	}
	if required := features.ClusterVersion(state); required > m.Version {
		return fmt.Errorf("the fetched list needs version %d: upgrade this program", required)
	}
	own, fetched := m.List.Front(), state.Front()
	if fetched.First < own.First || fetched.Floor < own.Floor || fetched.Epoch < own.Epoch || m.List.HasBatches() && !state.HasBatches() {
		return errors.New("the peer has skipped a trim or a batch, so it runs an earlier release: upgrade and rebuild it")
	}
	m.install.floor = fetched.Floor
	m.Retention.DropBelow(fetched.Floor) // the old chunks go before the new ones come, or the disk would need space for both
	return nil
}

// MayBeDecided returns the highest instance that may be decided as far as this process knows.
// A node that was elected while its list is behind receives no watermark but its own, so the
// instances reported in its promises count too: the image that it needs may cover all of them.
func (m *Machine) MayBeDecided() protocol.Instance {
	if m.Proposer == nil {
		return m.Learner.Watermark()
	}
	return max(m.Learner.Watermark(), m.Proposer.Reported())
}

// takeImage begins with the digests of the image. It refuses an image of more than most entries,
// because such an image would make the state machine skip later entries. If so
// far only the peer knows that so much is decided, a later attempt succeeds.
func (m *Machine) takeImage(now protocol.Time, image storage.Image, most uint64) {
	if image.Index > most {
		m.endInstall(now)
		m.rejected = fmt.Errorf("a head with an image of %d entries: with all that is known here to be decided there are at most %d", image.Index, most)
		return
	}
	m.install.image = &image
	if m.OwnImage != nil {
		m.install.own = m.OwnImage()
	}
	if m.install.own.Digests == nil {
		m.requestImage(now, nil)
		return
	}
	m.Fetcher.WantOptional(now, catchup.PieceNumber(image.Generation, storage.DigestsPiece), &m.out)
}

// requestImage requests the pieces of the image that this node lacks, and the chunks behind it.
// digests is nil if the image has none.
func (m *Machine) requestImage(now protocol.Time, digests []byte) {
	image, chunks := m.install.image, m.install.length/protocol.ChunkEntries
	ranges, copies := catchup.Delta(image.Pieces, digests, m.install.own.Generation, m.install.own.Digests)
	m.install.copies = copies
	for _, r := range ranges {
		m.Fetcher.WantPieces(now, catchup.PieceNumber(image.Generation, r.First), catchup.PieceNumber(image.Generation, r.End), &m.out)
	}
	m.Fetcher.WantAlso(image.Index/protocol.ChunkEntries, chunks, &m.out)
}

// copiesPerJob keeps a job of the worker short, because checkpoints and Stop wait for it.
const copiesPerJob = 32

// TakeCopies removes and returns some pieces to copy from the own image. They
// come last, because the peer keeps its image for a limited time only.
func (m *Machine) TakeCopies() []catchup.Copy {
	if !m.Fetcher.Done() {
		return nil
	}
	all := m.install.copies
	n := min(len(all), copiesPerJob)
	m.install.copies = all[n:]
	return all[:n]
}

// TakeChunks removes and returns some of the fetched chunks and pieces of an
// image. Chunks are valid whatever the result of the transfer, so they
// may be stored at once. The pieces of an image are useful only together.
func (m *Machine) TakeChunks() (chunks []storage.Chunk, pieces []storage.Piece) {
	return catchup.Parts(fetch.TakeBatch(m.Fetcher))
}

// TakeInstall returns the checkpoint that installs the fetched head, or nil
// until all of its chunks have been taken. The machine continues meanwhile:
// its promises and votes after this view are in the log behind covers.
func (m *Machine) TakeInstall(now protocol.Time, covers storage.Position) *Frozen {
	in := &m.install
	if in.head == nil || in.writing || !m.Fetcher.Done() || len(in.copies) > 0 {
		return nil
	}
	if in.applied <= m.List.Applied() { // caught up through the log meanwhile
		m.endInstall(now)
		return nil
	}
	f := &Frozen{Checkpoint: m.durableState(covers), Closed: m.List.TakeEntries(), length: in.length}
	f.Checkpoint.Applied, f.Checkpoint.Head, f.Image = in.applied, in.head, in.image
	f.Checkpoint.ChunkCount, f.Checkpoint.Recovered = m.ChunkCount(in.length), m.Recovery.EndsAt(in.applied)
	f.Checkpoint.Floor = in.floor
	in.writing = true
	return f
}

// Installed must be called when f, returned by TakeInstall, is durable.
func (m *Machine) Installed(now protocol.Time, f *Frozen) error {
	defer m.endInstall(now)
	m.applyAll(now) // delivered decisions must be applied before the list is replaced
	applied := f.Checkpoint.Applied
	if applied > m.List.Applied() {
		if err := m.List.Restore(f.Checkpoint.Head); err != nil {
			return fmt.Errorf("install the checkpoint of instance %d: %w", applied, err)
		}
		m.configure(now)
		m.Learner.Applied(applied)
		m.Learner.Advance(applied)
		if m.Acceptor != nil {
			m.Acceptor.Learned(applied)
		}
		if m.Proposer != nil {
			m.Proposer.Applied(now, applied, nil, &m.out)
		}
		if m.Frontend != nil {
			m.Frontend.CaughtUp(now)
		}
		if m.Watch.Installed != nil {
			m.Watch.Installed(applied)
		}
	}
	if m.witness != nil {
		m.witness.installed(listHead{applied, f.Checkpoint.Head})
	}
	m.Checkpointed(f)
	return nil
}

// RejectTransfer must be called when the data fetched by a transfer is unusable.
func (m *Machine) RejectTransfer(now protocol.Time, transfer uint64) {
	if m.install.transfer == transfer {
		m.endInstall(now)
	}
}

// Transfer returns the number of the latest checkpoint transfer.
func (m *Machine) Transfer() uint64 { return m.install.transfer }

// Transferring reports whether a checkpoint transfer is in progress.
func (m *Machine) Transferring() bool { return m.install.active }

// rejectedPause is the pause after a transfer that is unlikely to succeed with any peer.
const rejectedPause = 30 * time.Second

// TakeRejected returns, once, why this process as it was started cannot use
// a fetched checkpoint. The caller must report the error to the operator.
func (m *Machine) TakeRejected() error {
	err := m.rejected
	m.rejected = nil
	return err
}

func (m *Machine) endInstall(now protocol.Time) {
	m.Learner.Expect(0)
	m.install = installation{transfer: m.install.transfer, retryAt: now.Add(fetch.Pause)}
}

// catchUpDeadline returns when the next transfer may start, if one is needed.
func (m *Machine) catchUpDeadline() (protocol.Time, bool) {
	_, _, behind := m.Learner.Behind()
	return m.install.retryAt, behind && !m.space.paused && !m.install.active
}
