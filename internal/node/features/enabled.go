package features

import (
	"paxos/internal/core/control"
	"paxos/list"
)

// Enabled reports whether a list has used a feature, which then needs no further Check.
func Enabled(l *list.State, f control.Feature) bool {
	switch f {
	case control.FeatureRetention: // control.EnableNotes looks like a policy, but has passed no Check
		return l.Front() != list.Front{} && l.Front() != list.Front{Epoch: control.NotesEpoch}
	case control.FeatureBatches:
		return l.HasBatches()
	}
	return false
}
