package server

import (
	"context"
	"fmt"
	"slices"

	"paxos/internal/core/large"
	"paxos/list"
	"paxos/protocol"
)

// MaxValueBytes is the maximum of Limits.ValueBytes.
const MaxValueBytes = large.MaxCommand

// largeReadBytes limits the large values in memory while they are sent to clients (rule 8).
const largeReadBytes = 8 * MaxValueBytes

// largePieceBytes is how much of a large value a client must take within Limits.WriteTime.
// Others may wait for its memory, but a link of 64 kbit/s must suffice.
const largePieceBytes = 128 << 10

// batchInlineBytes limits the values of an atomic batch that are entries themselves, because the list holds
// a batch in memory. The further ones are stored like large values. Only a raised Limits.ValueBytes allows such a body.
const batchInlineBytes = 3 << 20

// storeLarge replaces the large values in x.payloads by references to their data.
func (x *exchange) storeLarge(ctx context.Context, req appendRequest) (err error) {
	inline := 0
	for i, value := range x.payloads {
		if len(value) <= protocol.MaxPayload && (inline < batchInlineBytes || !req.atomic) {
			inline += len(value)
			continue
		}
		if req.session != 0 {
			last, err := x.s.engine.LastApplied(ctx, req.session)
			if err != nil {
				return err
			}
			if req.first+protocol.Seq(i) <= last { // the list skips it, so its data is not stored again
				x.payloads[i] = large.Reference(value, nil) // the engine compares its checksum
				continue
			}
		}
		if x.payloads[i], err = x.s.engine.StoreValue(ctx, value); err != nil {
			f := failureOf(err)
			if f.Outcome != notDone { // of the data, which is not a value yet
				return unavailable("%v", err)
			}
			return err
		}
	}
	return nil
}

// sendLarge sends before, and then the value with an index, whose entry is a reference.
func (x *exchange) sendLarge(contentType []string, before []byte, index uint64, reference list.Entry) error {
	x.view = list.View{} // the wait for other readers must not keep it in memory
	ctx, cancel := context.WithTimeout(x.r.Context(), x.s.limits.Wait)
	defer cancel()
	size := int64(min(len(large.FragmentsOf(reference))*protocol.MaxPayload, MaxValueBytes))
	if x.s.largeReads.Acquire(ctx, size) != nil {
		return busy("too many large values are being read: the limit is %d bytes", largeReadBytes)
	}
	defer x.s.largeReads.Release(size)
	value, err := large.Value(x.s.engine.View(), x.s.chunks, reference)
	if err != nil {
		return x.s.readFailure(index, fmt.Errorf("read value %d: %w", index, err))
	}
	if err := x.sendAs(contentType, before); err != nil {
		return err
	}
	for piece := range slices.Chunk(value, largePieceBytes) {
		if err := x.send(piece); err != nil {
			return err
		}
	}
	return nil
}
