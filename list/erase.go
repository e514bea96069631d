package list

import "paxos/protocol"

// Trimmed values stay in a chunk until all of it can be dropped. A backup erases them: it has a
// placeholder for each of their entries, so that all indexes keep their meaning. The placeholders
// reach a store by a restore, and from there its peers.
//
// Invariant: two replicas have the same entry at an index, unless one of them has it erased.

// erasedKind is the only byte of the part that replaces a value. An erased fragment keeps its kind, and has no data.
const erasedKind = 0xff

// Erased reports whether the entry is the placeholder for a trimmed value, or for a fragment of one.
func (e Entry) Erased() bool {
	return e.Part && len(e.Payload) == 1 && (e.Payload[0] == erasedKind || e.Fragment())
}

// AppendErased appends a checked block, which begins with entry first, to dst. It replaces the selected entries by placeholders.
func AppendErased(dst []byte, first uint64, block []byte, selected func(Entry) bool) []byte {
	for e := range WithParts(first, block) {
		switch erase := selected(e); {
		case erase && e.Fragment():
			dst = protocol.AppendPart(dst, []byte{protocol.FragmentKind})
		case erase:
			dst = protocol.AppendPart(dst, []byte{erasedKind})
		case e.Part:
			dst = protocol.AppendPart(dst, e.Payload)
		default:
			dst = protocol.AppendPayload(dst, e.Payload)
		}
	}
	return dst
}

// EraseInHead is AppendErased for the entries in a head. It returns a new head, or an error of RestoreState.
func EraseInHead(head []byte, selected func(Entry) bool) ([]byte, error) {
	s, err := RestoreState(head, Options{})
	if err != nil {
		return nil, err
	}
	tail := protocol.JoinExtracts(nil, s.entries.tail)
	s.entries.restore(s.length, AppendErased(nil, s.View().InMemory(), tail, selected))
	return s.AppendHead(nil), nil
}
