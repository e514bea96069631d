package client

import "paxos/protocol"

// OfferBatch is Offer for the batch.Count commands in a block, which the list appends all at once or not at all.
// It sets batch.First. The block must not exceed WindowBytes, and each command must fit a Submit together
// with protocol.BatchOverhead. An acknowledgement does not show whether the batch's condition has failed.
func (c *Client) OfferBatch(batch protocol.Batch, block []byte) bool {
	if c.err != nil || c.Outstanding()+batch.Count > c.cfg.Window {
		return false
	}
	at, ok := c.block.place(len(block))
	if !ok {
		return false
	}
	copy(c.block.bytes[at:], block)
	batch.First = c.offered + 1
	rest := protocol.Run{First: batch.First, Count: batch.Count, Block: block}
	for rest.Count > 0 {
		var part protocol.Run
		part, rest = rest.Split(c.cfg.SubmitBytes - protocol.BatchOverhead)
		c.runs.push(run{first: part.First, count: part.Count, batch: batch, start: at, end: at + len(part.Block), inFlight: c.block.used()})
		at += len(part.Block)
	}
	c.offered = batch.Last()
	return true
}

// atomic reports whether the run is a part of a batch.
func (r *run) atomic() bool { return r.batch.Count != 0 }

// continuesBatch reports whether the run is a part of a batch, but not the first.
func (r *run) continuesBatch() bool { return r.atomic() && r.first > r.batch.First }
