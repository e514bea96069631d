package recovery

import (
	"bytes"

	"paxos/internal/sys/input"
	"paxos/server/value"
)

// leniency is the state of a valueLines with Import.Lenient. The pieces of a line are values like any other:
// the journal counts and sums them. They depend only on the line and the limit, so a later run finds the same ones.
type leniency struct {
	strict   uint64 // comments among the first values are skipped; see Journal.Strict
	reported uint64 // earlier runs have reported the lines of the first values
	report   func(line uint64)

	rest []byte // of the current line: read, but not in a piece yet; never empty while the line continues
}

// keepsComments reports whether a comment among JSON lines is kept at this place. In a log, it is an event.
func (l *valueLines) keepsComments() bool { return l.leniency != nil && l.count >= l.leniency.strict }

// keepAsText returns the first piece of a line.
func (l *valueLines) keepAsText(line []byte) (value.Value, error) {
	k := l.leniency
	if k.report != nil && l.count >= k.reported {
		k.report(l.line)
	}
	k.rest = bytes.Clone(line)
	return l.nextPiece()
}

// nextPiece returns the next piece of the current line. It reads no more of the line than it needs.
func (l *valueLines) nextPiece() (piece value.Value, err error) {
	k := l.leniency
	for l.continues && len(k.rest) < input.LenientReach(l.limit) {
		if !l.in.Scan() {
			return piece, l.scanError(l.line)
		}
		k.rest = append(k.rest, l.in.Bytes()...)
	}
	piece, k.rest = input.CutLenient(k.rest, l.limit)
	return piece, nil
}
