package reference

import (
	"bytes"
	"encoding/binary"
)

const (
	// Magic begins a reference, and is followed by what large.Last returns. No JSON text begins with it.
	Magic = "\x00large value"
	// LastHeader is the size of the kind and the checksum at the start of a last part.
	LastHeader = 1 + 4
)

// FirstFragment returns the entry of the first fragment of a large value. ok is false if the payload is not a reference.
func FirstFragment(payload []byte) (entry uint64, ok bool) {
	last, ok := bytes.CutPrefix(payload, []byte(Magic))
	if !ok || len(last) < LastHeader {
		return 0, false
	}
	entry, width := binary.Uvarint(last[LastHeader:])
	return entry, width > 0
}
