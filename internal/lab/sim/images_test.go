package sim

import (
	"slices"
	"testing"

	"paxos/internal/lab/testutil/size"
)

// imageEvents are the counts of everything that can happen to an image. In each
// line, at least one must occur.
var imageEvents = [][]string{
	{"images written"}, {"images written beside commands"}, {"chunks dropped for an image"}, {"images restored"}, {"backups"},
	{"image transfers"}, {"image pieces asked for again"}, {"image transfers given up"}, {"images installed"},
	{"images installed with pieces of the own one"},
	{"crashed while writing an image"}, {"crashed while restoring an image"},
	{"killed while writing an image"}, {"killed while restoring an image"},
	{"crashed while fetching an image", "killed while fetching an image"},
	{"failed while writing an image"}, {"failed while fetching an image"}, {"failed while restoring an image"},
	{"machines that begin where they were"}, {"machines that begin ahead of their list"}, {"machines that begin before their list"},
	{"batches of several commands"}, {"terms"}, {"requests for metadata"}, {"fenced commands applied"}, {"fenced commands refused"},
	{"large commands"}, {"void large commands"}, {"large commands without a last part"},
}

func TestWhatCanBefallAnImageDoes(t *testing.T) {
	t.Parallel()
	mustHappen(t, ShapeImages, imageEvents, 187, 253, 12, 46, 69, 6, 86, 3, 21, 72, 85, 283, 302)
}

// mustHappen runs seeds until one count of each line of events has occurred. It begins with the given
// seeds, which cover all events unless random draws change. At the small size, only the first
// run takes place, which need not have all events.
func mustHappen(t *testing.T, shape string, events [][]string, seeds ...uint64) {
	t.Helper()
	for seed := range uint64(300) {
		seeds = append(seeds, seed)
	}
	seeds = size.Pick(seeds[:1], seeds)
	missing := slices.Clone(events)
	var needed []uint64
	for len(seeds) > 0 && len(missing) > 0 {
		counts, before := sound(t, Options{Seed: seeds[0], Shape: shape}).Counts, len(missing)
		missing = slices.DeleteFunc(missing, func(some []string) bool {
			return slices.ContainsFunc(some, func(what string) bool { return counts[what] > 0 })
		})
		if len(missing) < before {
			needed = append(needed, seeds[0])
		}
		seeds = seeds[1:]
	}
	t.Logf("seeds with further events: %d", needed) // these should come first
	if len(missing) == len(events) || len(missing) > 0 && !size.Small() {
		t.Errorf("never happened: %q", missing)
	}
}

func TestAStateOfTwoIsNone(t *testing.T) {
	p := &imagePlan{state: 3000}
	state, other := p.stateOf(7, 0x1234), p.stateOf(7, 0x1235)
	if count, sum, err := p.check(state); err != nil || count != 7 || sum != 0x1234 {
		t.Errorf("%d, %x: %v", count, sum, err)
	}
	half := min(len(state), len(other)) / 2
	for name, bad := range map[string][]byte{
		"empty": nil, "cut": state[:len(state)-1], "of two": slices.Concat(state[:half], other[half:]), "longer": append(slices.Clone(state), 0),
	} {
		if _, _, err := p.check(bad); err == nil {
			t.Errorf("a state that is %s is accepted", name)
		}
	}
}
