package fetch

import (
	"slices"

	"paxos/internal/base/crc"
	"paxos/protocol"
)

// blob is a head, a chunk or a piece of an image in transfer. It is assembled
// from pieces that arrive in any order and size, and possibly more than once.
type blob struct {
	kind     protocol.BlobKind
	number   uint64 // of a head: 0 until the first piece reports the newest
	total    uint32 // 0 until the first piece
	sum      uint32
	data     []byte
	missing  []extent // ascending, not adjacent
	asked    uint32   // the bytes below were requested
	restarts int
}

// extent is the range of bytes from first to end-1.
type extent struct{ first, end uint32 }

// begin initializes the blob from its first piece.
func (b *blob) begin(m *protocol.Piece) {
	b.number, b.total, b.sum = m.Number, m.Total, m.Sum
	b.data = make([]byte, m.Total)
	b.missing = append(b.missing[:0], extent{0, m.Total})
}

// restart clears everything but the kind and the number.
func (b *blob) restart() {
	*b = blob{kind: b.kind, number: b.number, restarts: b.restarts + 1}
}

// add copies the data of a piece, and reports whether any of it was new.
func (b *blob) add(m *protocol.Piece) bool {
	piece := extent{m.Offset, m.Offset + uint32(len(m.Data))}
	isNew := false
	for i := 0; i < len(b.missing); {
		gap := b.missing[i]
		both := extent{max(gap.first, piece.first), min(gap.end, piece.end)}
		if both.first >= both.end {
			i++
			continue
		}
		isNew = true
		copy(b.data[both.first:both.end], m.Data[both.first-piece.first:])
		rest := make([]extent, 0, 2)
		if gap.first < both.first {
			rest = append(rest, extent{gap.first, both.first})
		}
		if both.end < gap.end {
			rest = append(rest, extent{both.end, gap.end})
		}
		b.missing = slices.Replace(b.missing, i, i+1, rest...)
		i += len(rest)
	}
	return isNew
}

func (b *blob) complete() bool { return b.total > 0 && len(b.missing) == 0 }

func (b *blob) intact() bool { return crc.Of(b.data) == b.sum }

// waiting returns the extents that were requested and have not arrived.
func (b *blob) waiting() []extent {
	if b.total == 0 {
		if b.asked == 0 {
			return nil
		}
		return []extent{{0, b.asked}}
	}
	n := 0
	for n < len(b.missing) && b.missing[n].first < b.asked {
		n++
	}
	if n == 0 || b.missing[n-1].end <= b.asked {
		return b.missing[:n]
	}
	list := slices.Clone(b.missing[:n])
	list[n-1].end = b.asked
	return list
}

// next returns the first extent, of at most limit bytes, that was not requested and
// has not arrived. If the size of the blob is unknown, it returns guess bytes, once.
func (b *blob) next(limit, guess int) (extent, bool) {
	if b.total == 0 {
		return extent{0, uint32(min(limit, guess))}, b.asked == 0
	}
	for _, gap := range b.missing {
		if first := max(gap.first, b.asked); first < gap.end {
			return extent{first, first + uint32(min(limit, int(gap.end-first)))}, true
		}
	}
	return extent{}, false
}

// Pieces returns the answer to a Fetch: the requested bytes in pieces of at most
// pieceBytes bytes of data, and at most budget bytes in total, but at least one piece.
// data is the entire blob with the given number, and sum its CRC-32C; the pieces alias
// data. If data is empty, the answer reports that the blob is not available.
func Pieces(kind protocol.BlobKind, number uint64, data []byte, sum uint32, fetch *protocol.Fetch, pieceBytes, budget int) []*protocol.Piece {
	if len(data) == 0 {
		return []*protocol.Piece{{Kind: kind, Number: number}}
	}
	first := min(uint64(fetch.Offset), uint64(len(data)))
	end := min(first+uint64(fetch.Length), uint64(len(data)))
	rest := data[first:end]
	var pieces []*protocol.Piece
	for len(rest) > 0 && (budget > 0 || len(pieces) == 0) {
		n := min(len(rest), max(min(pieceBytes, budget), 1))
		pieces = append(pieces, &protocol.Piece{Kind: kind, Number: number, Total: uint32(len(data)), Sum: sum,
			Offset: uint32(end) - uint32(len(rest)), Data: rest[:n:n]})
		rest, budget = rest[n:], budget-n
	}
	return pieces
}
