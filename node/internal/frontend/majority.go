package frontend

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/node/internal/membership"
	"paxos/protocol"
)

// minPatience is the shortest time that a majorityCheck waits for answers. It
// covers lost messages, and the reconnection to a member that has just restarted.
const minPatience = 2 * time.Second

// majorityCheck determines whether a majority of the voters after a change is reachable and up to
// date. Without one, the cluster could decide nothing after the change, not even its reversal.
//
// It asks the voters itself, and counts only answers that arrive after its start. What the leader
// has heard would not suffice: that includes a voter that died a moment ago, and a new leader
// assumes that all voters are alive.
type majorityCheck struct {
	epoch   uint64            // of the change
	voters  []protocol.Member // after the change
	missing []protocol.Member // voters that have not confirmed
	applied protocol.Instance // a voter is up to date if it has applied this instance
	endAt   protocol.Time     // the check fails then, or its answers are too old
}

// beginCheck returns a new check of c. The list is current, because changes wait for a barrier.
func (f *Frontend) beginCheck(now protocol.Time, c *protocol.Change) *majorityCheck {
	k := &majorityCheck{
		epoch:   c.Epoch,
		voters:  c.Voters,
		missing: slices.Clone(c.Voters),
		applied: f.list.Applied(),
		endAt:   now.Add(max(minPatience, 2*f.cfg.ElectionMax)),
	}
	if f.cfg.Self.Role.Votes() {
		k.confirm(f.cfg.Self.ID)
	}
	return k
}

func (k *majorityCheck) confirm(id protocol.NodeID) {
	k.missing = slices.DeleteFunc(k.missing, func(m protocol.Member) bool { return m.ID == id })
}

// passed reports whether a majority has confirmed. It includes a
// voter that can lead, because there is at most one witness.
func (k *majorityCheck) passed() bool {
	return 2*len(k.missing) < len(k.voters)
}

// ask sends a request to each missing voter. The requests change no state, and all releases answer them.
func (k *majorityCheck) ask(role protocol.Role, out *protocol.Output) {
	for _, m := range k.missing {
		peer := protocol.Peer{Role: role, ID: m.ID}
		switch {
		case m.Kind == protocol.KindWitness: // it has no list, and answers neither of the others
			out.SendTo(peer, &protocol.PreVote{Round: 1})
		case k.applied == 0: // there is no decision to ask for, but a missing chunk is reported
			out.SendTo(peer, &protocol.Fetch{Target: peer, Kind: protocol.BlobChunk, Length: 1})
		default:
			out.SendTo(peer, &protocol.Ask{Target: peer, Span: protocol.Span{First: k.applied, Last: k.applied}})
		}
	}
}

// confirmedBy reports whether msg is an answer to ask that shows that its sender is up to date.
func (k *majorityCheck) confirmedBy(from protocol.NodeID, msg protocol.Message) bool {
	switch msg := msg.(type) {
	case *protocol.Decided:
		return msg.Applied >= k.applied
	case *protocol.Trimmed:
		return msg.Applied >= k.applied
	case *protocol.Piece:
		return k.applied == 0
	case *protocol.PreVoteResponse:
		return slices.ContainsFunc(k.missing, func(m protocol.Member) bool { return m.ID == from && m.Kind == protocol.KindWitness })
	}
	return false
}

// refusal returns the error of a check that has failed.
func (k *majorityCheck) refusal() error {
	var names []string
	for _, m := range k.missing {
		name := fmt.Sprintf("member %s", m.ID)
		if m.Address != "" {
			name += " (" + m.Address + ")"
		}
		names = append(names, name)
	}
	return fmt.Errorf("%w: the remaining voters would have no majority; unreachable or not caught up: %s; start or remove these members first, or force the removal",
		membership.ErrConflict, strings.Join(names, ", "))
}
