package machine

import (
	"fmt"

	"paxos/protocol"
)

// applyAll applies decided instances until no more result from them. It stops
// for good at a command that this version does not know: a list that skipped it would differ from the others.
func (m *Machine) applyAll(now protocol.Time) {
	for m.effects.Unknown == nil {
		m.stepOwnMessages(now)
		m.recordRound()
		if len(m.out.Decided) == 0 {
			return
		}
		// The cores write to the output while an instance is applied, so they must not share this slice.
		decided := m.out.Decided
		m.out.Decided = nil
		for _, d := range decided {
			if m.apply(now, d); m.effects.Unknown != nil {
				return
			}
		}
		if m.out.Decided == nil { // the next decisions may reuse the slice
			clear(decided) // do not keep the values alive
			m.out.Decided = decided[:0]
		}
	}
}

// apply applies the next instance to the list, and informs all parts that follow the list.
func (m *Machine) apply(now protocol.Time, d protocol.Decision) {
	m.effects.Reset()
	before := m.List.Length()
	m.List.Apply(d.Instance, d.Value, &m.effects)
	if err := m.effects.Unknown; err != nil { // no checkpoint follows, so a later release applies the instance again
		m.out.Fail(fmt.Errorf("apply instance %s: %w; upgrade this program", d.Instance, err))
		return
	}
	if m.effects.Retained {
		m.retained()
	}
	m.Comparer.ReportChunks(&m.out)
	m.Meter.Applied(now, d.Instance, m.List.Length()-before)
	if m.Watch.Applied != nil {
		m.Watch.Applied(d.Instance, d.Value)
	}
	m.Checkpoints.CountValue(d.Value)
	// The cores must have the new voters before they hear of this instance, which lets them go on to later ones (rule 13).
	if m.effects.Members {
		m.configure(now)
	}
	m.Learner.Applied(d.Instance)
	if m.Witness == nil {
		// Nothing waits for this record: the votes of a majority already make the decision durable.
		m.learned.waiting = append(m.learned.waiting, learnedAt{Decision: d, at: now})
	}
	if m.Acceptor != nil {
		m.Acceptor.Learned(d.Instance) // it keeps its vote until a checkpoint is durable (rule 7)
		if m.Witness != nil {
			m.witnessApplied(d.Instance)
		} else {
			m.decided = append(m.decided, d)
		}
	}
	if m.Proposer != nil {
		m.Proposer.Applied(now, d.Instance, &m.effects, &m.out)
	}
	if m.Frontend != nil {
		m.Frontend.Applied(now, d.Instance, &m.effects)
	}
}

// recordRound records the highest round, for durableState.
func (m *Machine) recordRound() {
	for _, rec := range m.out.Records {
		if rec, ok := rec.(*protocol.Round); ok {
			m.Round = max(m.Round, rec.Round)
		}
	}
}
