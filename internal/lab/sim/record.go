package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"maps"

	"paxos/internal/base/crc"
	"paxos/internal/core/control"
	"paxos/internal/lab/transcript"
	"paxos/protocol"
)

// digest hashes the logical content of all events: their times, the hosts and messages involved, the durable
// records and the applied values. It excludes compressed bytes and everything that depends on the machine.
type digest struct {
	sum  uint64
	body []byte // reused for the encoding of each record
}

// add adds a number to the hash.
func (d *digest) add(x uint64) {
	d.sum = (d.sum ^ x) * 0x9e3779b97f4a7c15
	d.sum ^= d.sum >> 29
}

// addRecord adds the type and the contents of a record.
func (d *digest) addRecord(rec protocol.Record) {
	d.body = rec.AppendTo(d.body[:0])
	d.add(uint64(rec.Type())<<32 | uint64(crc.Of(d.body)))
}

// typeAt is the offset of the message's type in a datagram.
const typeAt = 3

// addDatagram adds the type and the checksum of a datagram.
func (d *digest) addDatagram(data []byte) {
	if len(data) < protocol.FrameOverhead {
		d.add(0)
		return
	}
	if piece := blobPiece(data); piece != nil {
		// The bytes, sizes and checksum of a blob depend on the compressor, so only its name counts.
		d.add(uint64(protocol.TypePiece)<<32 | uint64(piece.Kind))
		d.add(piece.Number)
		return
	}
	sum := binary.LittleEndian.Uint32(data[len(data)-4:])
	d.add(uint64(data[typeAt])<<32 | uint64(sum))
}

// blobPiece returns the piece of a blob in a datagram. It returns nil for
// any other message, also for a control message that travels as a Piece.
func blobPiece(data []byte) *protocol.Piece {
	if data[typeAt] != uint8(protocol.TypePiece) {
		return nil
	}
	from, msg, err := protocol.DecodeMessage(protocol.PeekCluster(data), data)
	if err != nil || control.Decode(from.ID, msg) != nil {
		return nil
	}
	return msg.(*protocol.Piece)
}

// tally holds the counters of frequent events, which are too expensive to count by name.
type tally struct {
	sent, lost, cut, duplicated, reordered, delayed, overflowed int
	unconnected, refused, shed, reset, broken                   int
	applied, installed, checkpoints, elections                  int
	starts, stopped, crashes, kills, cleanStops                 int

	steps map[string]int
}

// all returns all counts for Result.Counts.
func (w *world) all() map[string]int {
	t := &w.tally
	all := maps.Clone(w.counts)
	for name, n := range map[string]int{
		"sent": t.sent, "lost": t.lost, "cut off": t.cut, "duplicated": t.duplicated, "reordered": t.reordered,
		"delayed": t.delayed, "overflowed": t.overflowed,
		"not connected": t.unconnected, "refused connections": t.refused, "shed": t.shed, "connections reset": t.reset,
		"connections given up": t.broken,
		"applied":              t.applied, "decided": int(w.decided), "snapshots installed": t.installed, "checkpoints": t.checkpoints,
		"elections": t.elections, "starts": t.starts, "stopped by errors": t.stopped, "crashes": t.crashes,
		"kills": t.kills, "clean stops": t.cleanStops,
		"turns": t.steps["turn"], "commits": t.steps["commit"], "works": t.steps["work"], "answers": t.steps["serve"],
	} {
		all[name] += n
	}
	return all
}

// trace writes a readable line per event.
type trace struct {
	out    io.Writer
	header string
}

// note writes a line. Write errors are ignored.
func (t *trace) note(format string, args ...any) {
	fmt.Fprintf(t.out, "%s  %s\n", t.header, fmt.Sprintf(format, args...))
}

// arrives writes a line about a received datagram.
func (t *trace) arrives(p *packet) {
	_, m, err := protocol.DecodeMessage(p.from.network.w.plan.cluster, p.data)
	if err != nil {
		t.note("%v receives from %v: %v", p.to, p.from, err)
		return
	}
	t.note("%v receives from %v: %s", p.to, p.from, transcript.Message(m))
}

func (e *endpoint) String() string { return fmt.Sprintf("%v-%v", e.peer.Role, e.peer.ID) }

// Tail is an io.Writer that keeps only the last lines written to it. A run may have a million
// lines, and those before a failure matter most. A line may be written in several pieces.
type Tail struct {
	Lines int // maximum number of lines

	text  []byte // the kept lines, and perhaps a part of the next one
	count int    // of the kept lines
}

// Write implements io.Writer. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.text = append(t.text, p...)
	for t.count += bytes.Count(p, []byte("\n")); t.count > t.Lines; t.count-- {
		_, t.text, _ = bytes.Cut(t.text, []byte("\n"))
	}
	return len(p), nil
}

// WriteTo writes the kept lines, the oldest first.
func (t *Tail) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(t.text)
	return int64(n), err
}
