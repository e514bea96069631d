package features

import (
	"paxos/internal/core/control"
	"paxos/internal/core/notes"
	"paxos/internal/core/version"
	"paxos/list"
)

// inList has the features that change a list, and how a list shows that it has used them.
var inList = []struct {
	feature version.Feature
	used    func(*list.State) bool
}{
	{feature: version.Retention, used: usedRetention},
	{feature: version.Notes, used: func(l *list.State) bool { return notes.Enabled(l.Front()) }},
	{feature: version.Batches, used: (*list.State).HasBatches},
}

// usedRetention reports whether a list has had a trim, or a policy that was not control.EnableNotes.
func usedRetention(l *list.State) bool {
	return l.Front() != list.Front{} && l.Front() != list.Front{Epoch: control.NotesEpoch}
}

// Enabled reports whether a list has used a feature, which then needs no further Check.
func Enabled(l *list.State, f version.Feature) bool {
	for _, x := range inList {
		if x.feature == f {
			return x.used(l)
		}
	}
	return false
}

// ClusterVersion returns the lowest version that can apply a list.
func ClusterVersion(l *list.State) version.Number {
	required := version.V1
	for _, x := range inList {
		if x.used(l) {
			required = max(required, x.feature.Since())
		}
	}
	return required
}
