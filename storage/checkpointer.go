package storage

import (
	"fmt"

	"paxos/internal/core/fetch"
	"paxos/learner"
	"paxos/list"
	"paxos/protocol"
)

// Checkpointer writes the checkpoints of a list, serves them to the Checkpointers of its peers, and
// installs theirs. It is for a process with one loop: its methods wait for the disk, and are
// not safe for concurrent use. Package node does the same in the background. Only node
// ends the recovery of a salvaged store, so with a Checkpointer, leave Options.Salvage unset.
//
// Two further calls are optional, and left to the caller: Store.SyncEnd, so that a start notices a log that a faulty
// disk has cut short, and Database.ReleaseSpace, which returns the space of a trimmed list.
type Checkpointer struct {
	store *Store
	list  *list.State
	pins  *protocol.StoreBindings

	applied protocol.Instance // of the last checkpoint
	segment uint64            // the end of the log at that checkpoint

	heads fetch.HeadCache // for peers
	parts fetch.PartCache

	fetcher  *fetch.Fetcher
	fetching bool
	retryAt  protocol.Time // the earliest start of the next transfer
	fetched  *list.State   // the peer's list, without its chunks; nil until the head has arrived
}

// The sizes of one Piece and of the answer to one Fetch, in bytes. They suit datagrams, like the defaults of the cores.
const (
	pieceBytes  = 1400
	answerBytes = 48 << 10
)

// NewCheckpointer returns a Checkpointer for the list that was restored from s, which
// must not be SessionsOnly. pins must be the very table that is Config.Pins in each core, and
// not nil: a checkpoint erases the bindings that the table lacks (rule 10).
func NewCheckpointer(s *Store, l *list.State, pins *protocol.StoreBindings) *Checkpointer {
	last := s.DB.lastState()
	return &Checkpointer{
		store: s, list: l, pins: pins, applied: last.Applied, segment: last.Covers.Segment,
		fetcher: fetch.NewFetcher(fetch.FetcherConfig{Window: answerBytes}),
	}
}

// A checkpoint is due after so many instances, whose votes take 6 MiB at most, or so many segments of the log.
const (
	dueInstances = 100
	dueSegments  = 4
)

// Due reports whether it is time for Write: long before an acceptor with the default limits stops voting, and
// when the log has grown without a decision, because each new leader has the open instances voted again (rule 8).
func (c *Checkpointer) Due() bool {
	return c.list.Applied() >= c.applied+dueInstances || c.store.Covered().Segment >= c.segment+dueSegments
}

// Write makes the list durable, and drops the log that it replaces. Only when it has returned
// nil may the caller pass the list's instance to Acceptor.Trim and Learner.Checkpointed (rule 7).
func (c *Checkpointer) Write() error {
	if err := c.write(c.list); err != nil {
		return err
	}
	c.list.Checkpointed(c.list.Length() / protocol.ChunkEntries)
	return nil
}

// write writes a checkpoint of l, which is the own list or one that continues it.
func (c *Checkpointer) write(l *list.State) error {
	var chunks []Chunk
	for _, closed := range c.list.TakeClosed() {
		chunks = append(chunks, NewChunk(closed.Number, list.EncodeChunk(nil, closed.Raw), closed.Raw))
	}
	covers := c.store.Covered()
	c.applied = l.Applied()
	c.segment = covers.Segment
	return c.store.DB.Checkpoint(Checkpoint{
		Covers:     covers,
		Pins:       c.pins.List(),
		Applied:    l.Applied(),
		Head:       l.AppendHead(nil),
		Chunks:     chunks,
		ChunkCount: l.Length() / protocol.ChunkEntries,
		Floor:      l.Front().Floor,
	})
}

// Step handles a message, as a core does: it answers a peer's Fetch, and takes the Pieces of a transfer.
func (c *Checkpointer) Step(now protocol.Time, from protocol.Sender, m protocol.Message, out *protocol.Output) {
	switch m := m.(type) {
	case *protocol.Piece:
		c.fetcher.Step(now, from, m, out)
	case *protocol.Fetch:
		if id := c.store.Identity(); m.Target == (protocol.Peer{Role: id.Role, ID: id.ID}) {
			c.serve(now, from.Peer, m, out)
		}
	}
}

// serve sends a part of the last checkpoint, or an empty Piece if the store lacks it.
func (c *Checkpointer) serve(now protocol.Time, to protocol.Peer, m *protocol.Fetch, out *protocol.Output) {
	b, err := c.blob(now, m)
	if err != nil {
		out.Fail(fmt.Errorf("serve a checkpoint to %s %s: %w", to.Role, to.ID, err))
		return
	}
	for _, piece := range fetch.Pieces(m.Kind, b.Number, b.Data, b.Sum, m, pieceBytes, answerBytes) {
		out.SendTo(to, piece)
	}
}

func (c *Checkpointer) blob(now protocol.Time, m *protocol.Fetch) (fetch.Offer, error) {
	switch m.Kind {
	case protocol.BlobChunk:
		return c.parts.Get(m, func() ([]byte, error) { return c.store.Chunk(m.Number) })
	case protocol.BlobHead:
		number, data, err := c.heads.Get(c.store.Reader.Head, m.Number, now)
		return fetch.NewOffer(m.Kind, number, data), err
	}
	return fetch.NewOffer(m.Kind, m.Number, nil), nil // there are no images
}

// CatchUp fetches a peer's checkpoint if l is Behind, and repeats a transfer that has failed. Call it
// in every turn and at least every 10 ms, after out.Decided was applied and cleared.
//
// If installed is true, the peer's checkpoint is durable here, and the list has its state. The caller
// then passes the list's instance to Learner.Advance and Proposer.Applied, and continues as after Write. If
// the members can change, it first passes the list's voters to Configure of both.
//
// An error of the store is permanent (rule 9). After any other one, the peer has sent
// an invalid part, which is not stored, and a later call begins a new transfer.
func (c *Checkpointer) CatchUp(now protocol.Time, l *learner.Learner, out *protocol.Output) (installed bool, err error) {
	if peer, _, behind := l.Behind(); behind && !c.fetching && now >= c.retryAt {
		c.fetching = true
		c.fetcher.Start(now, peer, out)
	}
	if !c.fetching {
		return false, nil
	}
	if err := c.receive(now, out); err != nil {
		peer := c.fetcher.Peer()
		c.endTransfer(now, l) // or it would count as complete without the rejected part
		return false, fmt.Errorf("fetch the checkpoint of %s %s: %w", peer.Role, peer.ID, err)
	}
	if c.fetched != nil {
		l.Expect(c.fetched.Applied()) // the peers keep the later decisions only for a while
	}
	overtaken := c.fetched != nil && c.fetched.Applied() <= c.list.Applied()
	// A decision that is delivered but not applied would not fit the new list.
	complete := !overtaken && c.fetcher.Done() && len(out.Decided) == 0
	if complete {
		err = c.install()
	}
	if complete || overtaken || c.fetcher.Failed() != nil {
		c.endTransfer(now, l)
	}
	return complete && err == nil, err
}

func (c *Checkpointer) endTransfer(now protocol.Time, l *learner.Learner) {
	l.Expect(0)
	c.fetcher.Cancel()
	c.fetching = false
	c.fetched = nil
	c.retryAt = now.Add(fetch.Pause)
}

// receive takes the head and the chunks that have arrived, and checks them (rule 11).
func (c *Checkpointer) receive(now protocol.Time, out *protocol.Output) (err error) {
	c.fetcher.Tick(now, out)
	if head, ok := c.fetcher.TakeHead(); ok {
		if c.fetched, err = list.RestoreState(head.Data, list.Options{}); err != nil {
			return err
		}
		first := max(c.list.Length()/protocol.ChunkEntries, c.fetched.Front().Floor)
		c.fetcher.WantChunks(now, first, c.fetched.Length()/protocol.ChunkEntries, out)
	}
	var chunks []Chunk
	for _, blob := range c.fetcher.TakeChunks() {
		raw, err := list.DecodeChunk(nil, blob.Data)
		if err != nil {
			return fmt.Errorf("chunk %d: %w", blob.Number, err)
		}
		chunks = append(chunks, NewChunk(blob.Number, blob.Data, raw))
	}
	// Chunks are decided and never change, so they may be stored before their head.
	return c.store.DB.PutChunks(chunks)
}

// install makes the fetched list durable, and only then replaces the one in memory.
func (c *Checkpointer) install() error {
	if err := c.write(c.fetched); err != nil {
		return err
	}
	return c.list.Restore(c.fetched.AppendHead(nil))
}
