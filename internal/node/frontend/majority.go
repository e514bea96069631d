package frontend

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/node/features"
	"paxos/internal/node/membership"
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
	answers map[protocol.NodeID]answers
}

// answers are those of one voter.
type answers struct{ probed, upToDate bool }

// beginCheck returns a new check of c. The list is current, because changes wait for a barrier.
func (f *Frontend) beginCheck(now protocol.Time, c *protocol.Change) *majorityCheck {
	return &majorityCheck{
		epoch:   c.Epoch,
		voters:  c.Voters,
		missing: slices.Clone(c.Voters),
		applied: f.list.Applied(),
		answers: map[protocol.NodeID]answers{},
		endAt:   now.Add(f.reads.patience(max(minPatience, 2*f.cfg.ElectionMax))),
	}
}

func (k *majorityCheck) confirm(id protocol.NodeID) {
	k.missing = slices.DeleteFunc(k.missing, func(m protocol.Member) bool { return m.ID == id })
}

// passed reports whether a majority has confirmed. It includes a
// voter that can lead, because there is at most one witness.
func (k *majorityCheck) passed() bool {
	return 2*len(k.missing) < len(k.voters)
}

// ask sends requests to each missing voter. They change no state.
func (k *majorityCheck) ask(role protocol.Role, out *protocol.Output) {
	for _, m := range k.missing {
		peer := protocol.Peer{Role: role, ID: m.ID}
		if m.Kind == protocol.KindWitness { // it has no list that could be out of date
			out.SendTo(peer, control.WitnessProbe{}.Encode())
			continue
		}
		out.SendTo(peer, control.Probe{Target: peer}.Encode())
		if k.applied > 0 {
			out.SendTo(peer, &protocol.Ask{Target: peer, Span: protocol.Span{First: k.applied, Last: k.applied}})
		}
	}
}

// hear records an answer to ask. A voter has confirmed when it has answered the probe and is up to date.
func (k *majorityCheck) hear(from protocol.NodeID, msg protocol.Message) {
	a := k.answers[from]
	switch msg := msg.(type) {
	case *protocol.Decided:
		a.upToDate = a.upToDate || msg.Applied >= k.applied
	case *protocol.Trimmed:
		a.upToDate = a.upToDate || msg.Applied >= k.applied
	}
	switch control.Decode(from, msg).(type) {
	case control.ProbeAnswer:
		a.probed = true
	case control.WitnessAnswer:
		if slices.ContainsFunc(k.missing, func(m protocol.Member) bool { return m.ID == from && m.Kind == protocol.KindWitness }) {
			k.confirm(from)
		}
	}
	if k.answers[from] = a; a.probed && (a.upToDate || k.applied == 0) {
		k.confirm(from)
	}
}

// refusal returns the error of a check that has failed.
func (k *majorityCheck) refusal() error {
	var names []string
	for _, m := range k.missing {
		names = append(names, features.Name(m))
	}
	return fmt.Errorf("%w: the remaining voters would have no majority; unreachable, unable to write, recovering or not caught up: %s; start or remove these members first, or force the removal",
		membership.ErrConflict, strings.Join(names, ", "))
}
