package machine

import (
	"paxos/internal/core/fetch"
	"paxos/internal/node/catchup"
	"paxos/protocol"
	"paxos/storage"
)

// CatchUp is the state of a process that catches up from a peer's checkpoint, because the peers have dropped its next instance
// from their logs. Package fetch moves the bytes, and package catchup reads and writes the stores. One attempt is:
//
//  1. advanceCatchUp fetches the list's head, checks it, and requests what this process lacks: chunks, and perhaps an image;
//  2. the runtime stores what [Machine.TakeChunks] and [Machine.TakeCopies] return;
//  3. [Machine.TakeInstall] turns the head into a checkpoint;
//  4. when that is durable, [Machine.Installed] replaces the list.
//
// The head is written last, so that no checkpoint needs a chunk that has not arrived. The process votes and applies meanwhile.
type CatchUp struct {
	paused   bool          // the process requests neither decisions nor checkpoints
	transfer uint64        // number of the latest attempt
	attempt  attempt       // zero between two attempts
	retryAt  protocol.Time // earliest start of the next one
	rejected error         // why the last fetched checkpoint is unusable, until TakeRejected
}

// attempt is the transfer of a checkpoint from a peer to this process's store.
type attempt struct {
	active  bool
	head    peerHead // its Bytes are nil until it is fetched and checked
	own     Image
	copies  []catchup.Copy // pieces of the image that are not fetched, and not copied yet
	writing bool           // everything is fetched, and the checkpoint is being written
}

// Active reports whether a transfer is in progress.
func (c *CatchUp) Active() bool { return c.attempt.active }

// Transfer returns the number of the latest transfer.
func (c *CatchUp) Transfer() uint64 { return c.transfer }

// pauseCatchUp pauses or resumes the requests for decisions and for checkpoints.
func (m *Machine) pauseCatchUp(now protocol.Time, paused bool) {
	if paused != m.CatchUp.paused {
		m.CatchUp.paused = paused
		m.chooseSources()
	}
	if paused && m.CatchUp.attempt.active && !m.CatchUp.attempt.writing { // a write cannot be taken back
		m.Fetcher.Cancel()
		m.endCatchUp(now)
	}
}

// chooseSources sets the peers from which the learner requests decisions. It must be called when these have changed.
func (m *Machine) chooseSources() {
	var sources []protocol.Peer
	if !m.CatchUp.paused {
		sources = m.Peers()
	}
	m.Learner.SetPeers(sources)
}

// donor returns the peer from which to fetch a checkpoint, if a new transfer is needed.
func (m *Machine) donor() (peer protocol.Peer, needed bool) {
	peer, _, behind := m.Learner.Behind()
	return peer, behind && !m.CatchUp.paused && !m.CatchUp.attempt.active
}

// advanceCatchUp starts a transfer if one is due, and requests the missing parts once the head is fetched.
func (m *Machine) advanceCatchUp(now protocol.Time) {
	fetcher := m.Fetcher
	if m.CatchUp.attempt.active && !m.CatchUp.attempt.writing && fetcher.Failed() != nil {
		m.endCatchUp(now)
	}
	if peer, needed := m.donor(); needed && now >= m.CatchUp.retryAt {
		m.CatchUp.transfer++
		m.CatchUp.attempt = attempt{active: true}
		fetcher.Start(now, peer, &m.out)
	}
	if m.CatchUp.attempt.active {
		m.Learner.Expect(max(m.CatchUp.attempt.head.Applied, fetcher.HeadInstance()))
	}
	if head, ok := fetcher.TakeHead(); ok {
		m.onHead(now, head.Data)
	}
	if digests, ok := fetcher.TakeOptional(); ok && m.CatchUp.attempt.head.Image != nil {
		m.requestImage(now, digests)
	}
}

// TakeChunks removes and returns some of the fetched chunks and pieces of an
// image. Chunks are valid whatever the result of the transfer, so they
// may be stored at once. The pieces of an image are useful only together.
func (m *Machine) TakeChunks() (chunks []storage.Chunk, pieces []storage.Piece) {
	return catchup.Parts(m.Fetcher.TakeBatch())
}

// copiesPerJob keeps a job of the worker short, because checkpoints and Stop wait for it.
const copiesPerJob = 32

// TakeCopies removes and returns some pieces to copy from the own image. They
// come last, because the peer keeps its image for a limited time only.
func (m *Machine) TakeCopies() []catchup.Copy {
	if !m.Fetcher.Done() {
		return nil
	}
	all := m.CatchUp.attempt.copies
	n := min(len(all), copiesPerJob)
	m.CatchUp.attempt.copies = all[n:]
	return all[:n]
}

// endCatchUp ends the attempt. The pause keeps a process from asking in a tight loop for a checkpoint that does not help it.
func (m *Machine) endCatchUp(now protocol.Time) {
	m.Learner.Expect(0)
	m.CatchUp.attempt = attempt{}
	m.CatchUp.retryAt = now.Add(fetch.Pause)
}

// RejectTransfer must be called when the data fetched by a transfer is unusable. A later transfer may have begun by then.
func (m *Machine) RejectTransfer(now protocol.Time, transfer uint64) {
	if m.CatchUp.transfer == transfer {
		m.endCatchUp(now)
	}
}

// TakeRejected returns, once, why this process as it was started cannot use
// a fetched checkpoint. The caller must report the error to the operator.
func (c *CatchUp) TakeRejected() error {
	err := c.rejected
	c.rejected = nil
	return err
}
