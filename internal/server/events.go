package server

import (
	"slices"
	"strconv"
	"sync"

	"paxos/internal/core/large"
	"paxos/list"
)

// eventStyle is the format of a watch.
var eventStyle = style{contentType: typeEvents, after: "\n\n", event: true}

// appendEventStart appends what precedes a value in its event.
func appendEventStart(out []byte, index uint64) []byte {
	return append(strconv.AppendUint(append(out, "id: "...), index, 10), "\ndata: "...)
}

// recentEvents has the events of the newest values, which are encoded once for all watchers. Large values are not among them.
type recentEvents struct {
	mu     sync.Mutex
	pieces []*eventPiece // without gaps between them, oldest first
}

// eventPiece has the events of consecutive values. Its text is only appended to, so watchers send parts of it without the lock.
type eventPiece struct {
	first  uint64 // index of the first value
	text   []byte // about pieceBytes at most
	starts []int  // the offset of each event in text
}

// end returns the index after the last value.
func (p *eventPiece) end() uint64 { return p.first + uint64(len(p.starts)) }

// recentPieces is the number of pieces that are kept. A watcher that is further behind encodes its own events.
const recentPieces = 16

// from returns the events of some values from an index on, and the index after them. The view must have that value. If the
// events are not recent, next is index. The text must not be modified.
func (r *recentEvents) from(index uint64, view list.View) (text []byte, next uint64) {
	if index < view.Front().First {
		return nil, index
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.pieces); n == 0 || index >= r.pieces[n-1].end() || index >= r.pieces[n-1].first && len(r.pieces[n-1].text) < pieceBytes {
		r.extend(index, view)
	}
	for _, p := range slices.Backward(r.pieces) {
		if index >= p.first && index < p.end() {
			return slices.Clip(p.text[p.starts[index-p.first]:]), p.end()
		}
	}
	return nil, index
}

// extend encodes further values of a view, up to the end of a piece, for a watcher at an index in or after the last piece.
// It reads only values in memory, because all watchers wait for it.
func (r *recentEvents) extend(index uint64, view list.View) {
	var last *eventPiece
	if n := len(r.pieces); n > 0 && index <= r.pieces[n-1].end() {
		last = r.pieces[n-1]
	}
	p := last
	if last == nil || len(last.text) >= pieceBytes {
		p = &eventPiece{first: index}
	}
	// Without a source, the read fails at a value that is not in memory. The watcher then reads that itself.
	_ = view.ReadValues(p.end(), nil, func(i uint64, e list.Entry) error {
		if len(p.text) >= pieceBytes || large.IsReference(e.Payload) {
			return errEnough
		}
		p.starts = append(p.starts, len(p.text))
		p.text = append(append(appendEventStart(p.text, i), e.Payload...), eventStyle.after...)
		return nil
	})
	switch {
	case p == last, len(p.starts) == 0:
	case last == nil:
		r.pieces = []*eventPiece{p}
	default:
		r.pieces = append(slices.Delete(r.pieces, 0, max(len(r.pieces)+1-recentPieces, 0)), p)
	}
}
