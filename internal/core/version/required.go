package version

import "paxos/protocol"

// OfValue returns the lowest version that can apply all commands in a well-formed value.
// Notes are ordinary entries to the list, and follow a command that requires their version.
func OfValue(v protocol.Value) Number {
	required := V1
	for len(v) > 0 {
		item, rest, err := v.Next()
		switch {
		case err != nil:
			return required
		case item.Retain != nil:
			required = max(required, Retention.Since())
		case item.Run.Atomic():
			required = max(required, Batches.Since())
		}
		v = rest
	}
	return required
}

// OfDecisions returns the lowest version that can apply all decisions.
func OfDecisions(decisions []protocol.Decision) Number {
	required := V1
	for _, d := range decisions {
		required = max(required, OfValue(d.Value))
	}
	return required
}

// Decodes reports whether a process of version n can decode a message. No version checks the values in a Promise.
func (n Number) Decodes(msg protocol.Message) bool {
	if n == Latest { // saves a pass over each value
		return true
	}
	switch msg := msg.(type) {
	case *protocol.Accept:
		return n >= OfValue(msg.Value)
	case *protocol.Decided:
		return n >= OfDecisions(msg.Decisions)
	case *protocol.Submit:
		return !msg.Run.Atomic() || n.Has(Batches)
	case *protocol.Retain:
		return n.Has(Retention)
	case *protocol.Founding:
		return n.Has(Founding)
	case *protocol.ProgressReport, *protocol.ProgressSeen, *protocol.Sightings:
		return n.Has(Sightings)
	case *protocol.Compare, *protocol.Compared:
		return n.Has(Comparisons)
	case *protocol.LinkReport, *protocol.Ping:
		return n.Has(Links)
	}
	return true
}
