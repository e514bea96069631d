package sim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"paxos/internal/core/notes"
	"paxos/internal/lab/history"
	"paxos/internal/node"
	"paxos/protocol"
)

// Administration is a part of the history (history.Settings). Each request sets one
// setting, and each linearizable read of a client also reads the settings of its server.

// orNil returns nil for a zero value, with which each setting begins.
func orNil[T comparable](value T) any {
	if value == *new(T) {
		return nil
	}
	return value
}

func policySetting(p protocol.Retention) history.Setting {
	return history.Setting{Name: "the policy", Value: orNil(p)}
}

func firstSetting(index uint64) history.Setting {
	return history.Setting{Name: "the first index", Value: history.Rising(index)}
}

func epochSetting(epoch uint64) history.Setting {
	return history.Setting{Name: "the epoch of the members", Value: history.Rising(epoch)}
}

func termSetting(term uint64) history.Setting {
	return history.Setting{Name: "the term", Value: history.Rising(term)}
}

func metadataSetting(id protocol.NodeID, value string) history.Setting {
	return history.Setting{Name: fmt.Sprintf("the metadata of member %v", id), Value: orNil(value)}
}

// addedSetting stands for the addition of a server, whose id the cluster chooses, or of an acceptor.
func addedSetting(m protocol.Member) history.Setting {
	if m.Address == "" {
		return history.Setting{Name: fmt.Sprintf("acceptor %v", m.ID), Value: "added"}
	}
	return history.Setting{Name: "the server at " + m.Address, Value: "added " + string(m.Kind)}
}

func promotedSetting(id protocol.NodeID) history.Setting {
	return history.Setting{Name: fmt.Sprintf("member %v", id), Value: "promoted"}
}

func removedSetting(id protocol.NodeID) history.Setting {
	return history.Setting{Name: fmt.Sprintf("member %v", id), Value: "removed"}
}

// requests records the start of a request, and returns a function that records its answer.
func (j *checker) requests(s history.Setting) (answered func(error)) {
	if j == nil {
		return func(error) {}
	}
	o := history.Op{Type: history.Invoke, F: history.Set, Process: j.history.newProcess(), Value: s}
	j.recordSetting(o)
	return func(err error) {
		switch {
		case err == nil:
			o.Type = history.OK
		case errors.Is(err, node.ErrUnknown):
			o.Type = history.Info
		default:
			o.Type = history.Fail
		}
		j.w.note("the request for %+v returns: %v", s, err)
		j.recordSetting(o)
	}
}

// changed records that a decision has changed a setting.
func (j *checker) changed(s history.Setting) {
	j.recordSetting(history.Op{Type: history.Info, F: history.Change, Process: history.Nemesis, Value: s})
}

func (j *checker) recordSetting(o history.Op) {
	if err := j.history.settings.Add(o); err != nil {
		j.fail(checkLinear, "%v", err)
	}
}

// applyChange applies a decided change of the members, and records what it does to each of them.
func (j *checker) applyChange(i protocol.Instance, c *protocol.Change) {
	before := j.members
	if j.members.apply(i, c); j.members.epoch == before.epoch {
		return
	}
	j.changed(epochSetting(j.members.epoch))
	for _, id := range slices.Concat(before.voters, before.learners) {
		if !j.members.has(id) {
			j.changed(removedSetting(id))
		}
	}
	j.members.unpromoted = 0
	for _, m := range slices.Concat(c.Voters, c.Learners) {
		if !before.has(m.ID) {
			j.changed(addedSetting(m))
		}
		if m.Kind == protocol.KindLearner {
			j.members.unpromoted |= voter(m.ID)
		} else if before.unpromoted&voter(m.ID) != 0 {
			j.changed(promotedSetting(m.ID))
		}
	}
}

// settings returns what a reader of the host sees.
func (h *host) settings() []history.Setting {
	front, members := h.process.List().Front(), h.process.Members()
	seen := []history.Setting{policySetting(front.Policy), firstSetting(front.First), epochSetting(members.Epoch)}
	if f := h.follower; f != nil && h.w.plan.notes {
		state := cmp.Or(f.notes, new(notes.State))
		seen = append(seen, termSetting(state.Term))
		for _, m := range slices.Concat(members.Voters, members.Learners) {
			seen = append(seen, metadataSetting(m.ID, state.Metadata[m.ID]))
		}
	}
	return seen
}

// readSettings checks the settings that a read has seen at h.
func (j *checker) readSettings(h *host, process int) {
	if err := j.history.settings.Add(history.Op{Type: history.OK, F: history.Get, Process: process, Value: h.settings()}); err != nil {
		j.fail(checkLinear, "a read at %s %v", j.stateOf(h), err)
	}
}
