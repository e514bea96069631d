//go:build integration

package play

import (
	"encoding/json"
	"testing"
	"unicode/utf8"

	"paxos/internal/lab/testutil/size"
)

func TestSearchFindsADisagreementForEachBreak(t *testing.T) {
	for _, b := range size.FirstWithRace(1, breaks) {
		t.Run(b.Name, func(t *testing.T) {
			s := search{setup: Setup{Break: b.Name, Servers: 3}}
			for !s.step() {
				if s.tried > triesAtMost {
					t.Fatalf("no run in %d tries", s.tried)
				}
			}
			text, _ := json.Marshal(s.result)
			t.Logf("after %d tries: %d steps: %s", s.tried, s.steps, text)
			p, _, err := Open(s.result)
			must(t, err)
			frames, end := p.Step(maxSteps)
			if last := frames[len(frames)-1]; last.Violation == nil || last.Step != s.steps || end == "" {
				t.Errorf("the run ends at step %d (want %d) with %q: %s", last.Step, s.steps, end, last.Text)
			}
			checkExplained(t, frames)
			whole := s.result
			whole.Break = ""
			all(t, whole) // fails if two servers disagree with all rules
		})
	}
}

// checkExplained checks that a run shows two values at its end, and has notes there and at an earlier cause.
func checkExplained(t *testing.T, frames []Frame) {
	t.Helper()
	last := frames[len(frames)-1]
	if last.Violation == nil || len(last.Violation.Values) != 2 || last.Note == "" {
		t.Errorf("the run ends with %q and the note %q", last.Text, last.Note)
	}
	cause := first(t, frames, 0, func(f Frame) bool { return f.Cause })
	if cause.Note == "" || cause.Step >= last.Step {
		t.Errorf("the cause is step %d of %d, with the note %q", cause.Step, last.Step, cause.Note)
	}
	for _, s := range cause.Servers {
		if cause.Kind == "crash" && s.ID == cause.Server && len(s.Votes)+len(s.Decided) > 0 {
			t.Errorf("%q, but it shows %+v", cause.Note, s)
		}
	}
	for i, f := range frames[1:] {
		if f.Text == frames[i].Text || !utf8.ValidString(f.Note) {
			t.Errorf("step %d: %q, then %q, with the note %q", f.Step, frames[i].Text, f.Text, f.Note)
		}
	}
}
