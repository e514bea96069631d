package large

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"paxos/internal/base/crc"
	"paxos/internal/core/large/reference"
	"paxos/list"
	"paxos/protocol"
)

const (
	// MaxCommand is the maximum size of a command, in bytes.
	MaxCommand = protocol.MaxLarge
	// DataBytes is the maximum size of the data in one part, in bytes.
	DataBytes = protocol.MaxPayload - 1
	// Reach is the maximum cost of the entries from the first data of a command up to
	// its last part. All replicas must have the same; only the simulator has others.
	Reach = 128 << 20

	entryCost = 64
)

// The first byte of a part is its kind: one of these, or protocol.FragmentKind.
const (
	kindData = 1 // followed by data
	kindLast = 2 // followed by the command's checksum and the indexes of the data: uvarints, each less the one before
)

const lastHeader = reference.LastHeader

// ErrNone is returned by Join for a part that does not complete a command.
var ErrNone = errors.New("no command is complete here")

// Data returns parts with the data of a command, or of a piece
// of one, with up to size bytes in each. They are copies.
func Data(command []byte, size int) (parts [][]byte) { return split(kindData, command, size) }

func split(kind byte, whole []byte, size int) (parts [][]byte) {
	for data := range slices.Chunk(whole, size) {
		parts = append(parts, append([]byte{kind}, data...))
	}
	return parts
}

// Last returns the last part of a command whose data is at the given indexes of the
// list, in ascending order.
func Last(command []byte, indexes []uint64) []byte {
	part, before := binary.LittleEndian.AppendUint32([]byte{kindLast}, crc.Of(command)), uint64(0)
	for _, index := range indexes {
		part = binary.AppendUvarint(part, index-before)
		before = index
	}
	return part
}

// Padding returns parts that make all commands void that are incomplete before them. They
// cost Reach, although each has only a few bytes, and they complete no command.
func Padding() [][]byte { return slices.Repeat([][]byte{Last(nil, nil)}, Reach/protocol.MaxPayload) }

// Indexes returns the indexes in the last part of a command,
// or nil if e is another entry or a malformed part.
func Indexes(e list.Entry) (indexes []uint64) {
	if !isKind(e, kindLast) || len(e.Payload) < lastHeader {
		return nil
	}
	index := uint64(0)
	for rest := e.Payload[lastHeader:]; len(rest) > 0; {
		n, w := binary.Uvarint(rest)
		if w <= 0 || n == 0 && len(indexes) > 0 || n >= e.Index-index {
			return nil
		}
		index += n
		indexes, rest = append(indexes, index), rest[w:]
	}
	return indexes
}

func isKind(e list.Entry, kind byte) bool {
	return e.Part && len(e.Payload) > 0 && e.Payload[0] == kind
}

// Cost returns what an entry costs within Reach, in bytes: its size
// plus entryCost, or if it is a part, the size of the longest one. Marked entries of later kinds are not parts.
func Cost(e list.Entry) uint64 {
	if e.Part && (len(e.Payload) == 0 || e.Payload[0] <= protocol.FragmentKind) {
		return protocol.MaxPayload
	}
	return costOfBytes(len(e.Payload))
}

// costOfBytes is the Cost of an entry that counts with its size.
func costOfBytes(bytes int) uint64 { return uint64(bytes) + entryCost }

// NewCache returns a source for a reader that calls Join or Value for one entry after another. Without it, each call
// decodes a whole chunk. It holds at least two, because many commands may cross the end of a chunk together.
func NewCache(chunk func(n uint64) ([]byte, error)) *list.ChunkCache {
	return list.NewChunkCache(chunk, 2*list.MaxRawChunk)
}

// Join returns the command that is complete with entry last of a list. It returns ErrNone if there
// is none, which is the same on all replicas with the same reach, or an error of older.
func Join(v list.View, older list.ChunkSource, last list.Entry, reach uint64) ([]byte, error) {
	return join(kindData, v, older, last, reach)
}

// join is Join for data in parts of the given kind.
func join(kind byte, v list.View, older list.ChunkSource, last list.Entry, reach uint64) ([]byte, error) {
	indexes := Indexes(last)
	if len(indexes) == 0 {
		return nil, ErrNone
	}
	var command []byte
	total := uint64(0)
	err := read(v, older, indexes[0], last.Index, func(e list.Entry) error {
		if total += Cost(e); total > reach {
			return ErrNone
		}
		if len(indexes) == 0 || e.Index != indexes[0] {
			return nil
		}
		if kind == protocol.FragmentKind && e.Erased() {
			return list.ErrTrimmed
		}
		if !isKind(e, kind) || len(command)+len(e.Payload)-1 > MaxCommand {
			return ErrNone
		}
		if command == nil { // all parts but the last one have the same size
			command = make([]byte, 0, min(len(indexes)*len(e.Payload), MaxCommand))
		}
		command = append(command, e.Payload[1:]...)
		if indexes = indexes[1:]; len(indexes) == 0 && reach == math.MaxUint64 {
			return errEnd // the cost of the rest does not matter
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	// The indexes are wrong if a repair after the loss of a majority had to guess what was decided before them.
	if crc.Of(command) != binary.LittleEndian.Uint32(last.Payload[1:]) {
		return nil, ErrNone
	}
	return command, nil
}

// errEnd ends the reading of a view.
var errEnd = errors.New("end of the range")

// read calls visit for the entries from index from to before to. It returns the first error.
func read(v list.View, older list.ChunkSource, from, to uint64, visit func(list.Entry) error) error {
	err := v.Read(from, older, func(first uint64, _ int, block []byte) error {
		for e := range list.WithParts(first, block) {
			if e.Index >= to {
				return errEnd
			}
			if err := visit(e); err != nil {
				return err
			}
		}
		return nil
	})
	if errors.Is(err, errEnd) {
		return nil
	}
	return err
}
