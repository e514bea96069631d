package install

import (
	"paxos/internal/core/fetch"
	"paxos/internal/node/catchup"
	"paxos/internal/node/cores"
	"paxos/internal/node/retention"
	"paxos/protocol"
	"paxos/storage"
)

// Config has the parts of a process that its CatchUp uses.
type Config struct {
	Cores     *cores.Set
	Retention *retention.Keeper
	Fetcher   *fetch.Fetcher
	Out       *protocol.Output
	Images    bool         // an image of the caller's state machine may replace the front of the list
	OwnImage  func() Image // returns the newest image of this node; nil: images are fetched whole
}

// CatchUp runs the transfers of checkpoints to one process, one at a time.
type CatchUp struct {
	cfg Config

	paused   bool          // see Paused
	transfer uint64        // number of the latest attempt
	attempt  attempt       // zero between two attempts
	retryAt  protocol.Time // earliest start of the next one
	rejected error         // why the last fetched checkpoint is unusable, until TakeRejected
}

// attempt is the transfer of a checkpoint from a peer to this process's store.
type attempt struct {
	active  bool
	head    Head // its Bytes are nil until it is fetched and checked
	own     Image
	copies  []catchup.Copy // pieces of the image that are not fetched, and not copied yet
	writing bool           // everything is fetched, and the checkpoint is being written
}

// New returns a CatchUp that is not paused, and has begun no transfer.
func New(c Config) *CatchUp { return &CatchUp{cfg: c} }

// Active reports whether a transfer is in progress.
func (c *CatchUp) Active() bool { return c.attempt.active }

// Transfer returns the number of the latest transfer.
func (c *CatchUp) Transfer() uint64 { return c.transfer }

// Paused reports whether the process requests neither decisions nor checkpoints.
func (c *CatchUp) Paused() bool { return c.paused }

// SetPaused pauses or resumes the requests for decisions and for checkpoints.
func (c *CatchUp) SetPaused(now protocol.Time, paused bool) {
	if paused != c.paused {
		c.paused = paused
		c.ChooseSources()
	}
	if paused && c.attempt.active && !c.attempt.writing { // a write cannot be taken back
		c.cfg.Fetcher.Cancel()
		c.End(now)
	}
}

// ChooseSources sets the peers from which the learner requests decisions. It must be called when these have changed.
func (c *CatchUp) ChooseSources() {
	var sources []protocol.Peer
	if !c.paused {
		sources = c.cfg.Cores.Peers()
	}
	c.cfg.Cores.Learner.SetPeers(sources)
}

// Deadline returns when the next transfer may start, if one is needed.
func (c *CatchUp) Deadline() (protocol.Time, bool) {
	_, needed := c.donor()
	return c.retryAt, needed
}

// donor returns the peer from which to fetch a checkpoint, if a new transfer is needed.
func (c *CatchUp) donor() (peer protocol.Peer, needed bool) {
	peer, _, behind := c.cfg.Cores.Learner.Behind()
	return peer, behind && !c.paused && !c.attempt.active
}

// Advance starts a transfer if one is due, and requests the missing parts once the head is fetched.
func (c *CatchUp) Advance(now protocol.Time) {
	fetcher := c.cfg.Fetcher
	if c.attempt.active && !c.attempt.writing && fetcher.Failed() != nil {
		c.End(now)
	}
	if peer, needed := c.donor(); needed && now >= c.retryAt {
		c.transfer++
		c.attempt = attempt{active: true}
		fetcher.Start(now, peer, c.cfg.Out)
	}
	if c.attempt.active {
		c.cfg.Cores.Learner.Expect(max(c.attempt.head.Applied, fetcher.HeadInstance()))
	}
	if head, ok := fetcher.TakeHead(); ok {
		c.onHead(now, head.Data)
	}
	if digests, ok := fetcher.TakeOptional(); ok && c.attempt.head.Image != nil {
		c.requestImage(now, digests)
	}
}

// TakeChunks removes and returns some of the fetched chunks and pieces of an
// image. Chunks are valid whatever the result of the transfer, so they
// may be stored at once. The pieces of an image are useful only together.
func (c *CatchUp) TakeChunks() (chunks []storage.Chunk, pieces []storage.Piece) {
	return catchup.Parts(c.cfg.Fetcher.TakeBatch())
}

// copiesPerJob keeps a job of the worker short, because checkpoints and Stop wait for it.
const copiesPerJob = 32

// TakeCopies removes and returns some pieces to copy from the own image. They
// come last, because the peer keeps its image for a limited time only.
func (c *CatchUp) TakeCopies() []catchup.Copy {
	if !c.cfg.Fetcher.Done() {
		return nil
	}
	all := c.attempt.copies
	n := min(len(all), copiesPerJob)
	c.attempt.copies = all[n:]
	return all[:n]
}

// TakeHead returns the fetched head, once, when all that it needs has been taken. The caller must write it, and then call End.
func (c *CatchUp) TakeHead(now protocol.Time) (head Head, ok bool) {
	a := &c.attempt
	if a.head.Bytes == nil || a.writing || !c.cfg.Fetcher.Done() || len(a.copies) > 0 {
		return Head{}, false
	}
	if a.head.Applied <= c.cfg.Cores.List.Applied() { // caught up through the log meanwhile
		c.End(now)
		return Head{}, false
	}
	a.writing = true
	return a.head, true
}

// End ends the attempt. The pause keeps a process from asking in a tight loop for a checkpoint that does not help it.
func (c *CatchUp) End(now protocol.Time) {
	c.cfg.Cores.Learner.Expect(0)
	c.attempt = attempt{}
	c.retryAt = now.Add(fetch.Pause)
}

// RejectTransfer must be called when the data fetched by a transfer is unusable. A later transfer may have begun by then.
func (c *CatchUp) RejectTransfer(now protocol.Time, transfer uint64) {
	if c.transfer == transfer {
		c.End(now)
	}
}

// TakeRejected returns, once, why this process as it was started cannot use
// a fetched checkpoint. The caller must report the error to the operator.
func (c *CatchUp) TakeRejected() error {
	err := c.rejected
	c.rejected = nil
	return err
}
