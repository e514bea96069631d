package meeting

import (
	"slices"

	"paxos/protocol"
)

// Relation is what the owners of two cards are to each other.
type Relation uint8

// The relations.
const (
	Unknown Relation = iota // the cards prove nothing
	Same                    // they belong to the same cluster
	Other                   // they belong to two clusters
	Older                   // the own store is from a time that the other's cluster has left behind
)

// Outcome is what a meeting means for the process that judges it.
type Outcome uint8

// The outcomes. After each but the first, the process must not take part.
const (
	Continues Outcome = iota
	Outdated          // its store has lost promises or votes
	Removed           // its member is gone
	Wiped             // its store is unused, and the cluster knows another one in its place
	Beside            // its store is unused, and a listed peer has a list that it cannot become a part of
	Displaced         // it has founded a cluster alone, in the place of another cluster's voter
	Miscopied         // a repair has given it another list than that of the cluster that has added it
)

// Verdict is the result of a meeting.
type Verdict struct {
	Relation Relation
	Outcome  Outcome
}

// Meet judges another card by the own one.
func Meet(own, other Card) Verdict {
	relation := relate(&own, &other)
	newcomer := !own.HasList() && other.HasList()
	founder := newcomer && own.Self.Voter
	switch {
	case otherID(&own, &other) && founder && other.Contact.Listed:
		return Verdict{Other, Beside}
	case otherID(&own, &other):
		return Verdict{Other, Continues}
	case isBehindSighting(&own, &other):
		return Verdict{Older, Outdated}
	case relation != Same && isDisplaced(&own, &other):
		return Verdict{Other, Displaced}
	case relation == Other && own.Self.Copied && other.Contact.Expects == own.Member:
		return Verdict{Other, Miscopied}
	case newcomer && other.Contact.Listed && hasOtherFirst(&own, &other):
		return Verdict{Other, Beside}
	case founder && isWiped(&own, &other):
		return Verdict{Other, Wiped}
	case founder && other.Contact.Listed && other.hasRemoved(own.Member):
		return Verdict{Older, Removed}
	case relation != Same || other.Epoch <= own.Epoch:
	case own.Self.Alone && (own.Self.Current || other.hasRemoved(own.Member)): // the next change of the members has needed its vote
		return Verdict{Older, Outdated}
	case other.hasRemoved(own.Member): // its binding and its sighting are gone, too
		return Verdict{Older, Removed}
	case other.Contact.Certain && hasMissedChange(&own, &other):
		return Verdict{Older, Outdated}
	}
	return Verdict{relation, Continues}
}

func otherID(a, b *Card) bool { return a.Cluster != 0 && b.Cluster != 0 && a.Cluster != b.Cluster }

// relate compares two cards with one cluster id. Bindings are the second choice: clusters
// of earlier releases have them, too, but a binding can be wrong (rule 10).
func relate(a, b *Card) Relation {
	var common, disputed bool
	for id, store := range a.Stores {
		common = common || store != 0 && store == b.Stores[id]
		disputed = disputed || a.disputes(b, id)
	}
	switch {
	case a.Founding.Differs(b.Founding):
		return Other
	case a.Founding != 0 && b.Founding != 0, common && !disputed:
		return Same
	case !disputed, !a.HasList(), !b.HasList(): // a wiped store must hear the bindings that stop it
		return Unknown
	case !common, a.disputes(b, a.Member), a.disputes(b, b.Member):
		return Other
	}
	return Unknown // they disagree about a third member, which they can replace only together
}

func isBehindSighting(own, other *Card) bool {
	return own.Self.Progress != nil && slices.ContainsFunc(other.Seen, func(seen protocol.Sighting) bool {
		return seen.Store == own.store() && !Includes(own.Self.Progress, seen)
	})
}

// Includes reports whether the store of a report has everything that it had at a sighting.
func Includes(r *protocol.ProgressReport, seen protocol.Sighting) bool {
	// What was seen in an earlier life must have been there at the start: a copy makes progress, too.
	has := r.Began
	if seen.Life == r.Life {
		has = r.Reached
	}
	had := seen.Reached
	logReaches := has.Segment > had.Segment || has.Segment == had.Segment && has.Offset >= had.Offset
	// A salvaged log continues in a new segment, so then only the round can show a copy.
	return logReaches && has.Round >= had.Round
}

// hasMissedChange reports whether the own list has passed the other's last change of the voters without applying it. The cluster has
// then continued from an earlier copy of this store, so the sightings may all be behind it.
func hasMissedChange(own, other *Card) bool {
	return other.Stores[own.Member] == own.store() && other.From != 0 && other.From != own.From && other.From <= own.Self.Applied
}

// isDisplaced recognizes a lone founder that has lost its store and founded again. It is its own majority, so no leader can
// stop it. The other side must know a store in its place: an AddMember with a wrong address must not stop a working cluster.
func isDisplaced(own, other *Card) bool {
	expected := other.Contact.Expects
	loneFounder := own.Self.Alone && slices.Equal(own.First, []protocol.NodeID{own.Member})
	// Without founding ids, only a dispute about this very member counts: an outdated
	// member of its own cluster may expect a former member at the address.
	shown := own.Founding.Differs(other.Founding) || expected == own.Member && own.disputes(other, expected)
	return loneFounder && shown && other.Stores[expected] != 0
}

// hasOtherFirst reports whether an unused store was made for other first members. A founder takes them from its cluster file,
// and a repair from a source that may be another cluster's. A cluster whose members have never changed has added no learner.
func hasOtherFirst(own, other *Card) bool {
	changed := other.Epoch > 0 || !slices.Equal(other.First, other.Members)
	return (own.Self.Voter || changed) && len(other.First) > 0 && !slices.Equal(own.First, other.First)
}

// isWiped reports whether the other side knows another store at the own address or, as a listed peer, under the own id.
func isWiped(own, other *Card) bool {
	known := own.store() != 0 && other.Stores[own.Member] == own.store()
	agreed := len(own.Stores) >= len(own.First)
	// A caller may have been misled by a name. It proves nothing against a store that it knows, or that all founders know.
	if known || agreed && !other.Contact.Listed {
		return false
	}
	return other.Stores[other.Contact.Expects] != 0 || other.Contact.Listed && other.Stores[own.Member] != 0
}

// NeedsCurrent reports whether Self.Current would change the verdict.
func NeedsCurrent(own, other Card) bool {
	current := own
	current.Self.Current = true
	return Meet(current, other) != Meet(own, other)
}
