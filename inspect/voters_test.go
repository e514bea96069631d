package inspect

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"paxos/protocol"
)

// withVoters opens some stores again, with Options.Voters.
func withVoters(t *testing.T, folders []*Folder, voters ...protocol.NodeID) (again []*Folder) {
	t.Helper()
	for _, f := range folders {
		f, err := Open(f.dir, Options{Voters: voters})
		must(t, err)
		t.Cleanup(func() { _ = f.Close() })
		again = append(again, f)
	}
	return again
}

// storesWithoutVoters makes stores like those of examples/minimal, which have voted for "apple".
func storesWithoutVoters(t *testing.T, count int, checkpoint bool) (folders []*Folder) {
	for id := range protocol.NodeID(count) {
		m := newMakerOf(t, filepath.Join(t.TempDir(), "store"), id+1, 64<<10)
		if checkpoint {
			m.checkpoint()
		}
		m.vote(m.words("apple"))
		m.close()
		folders = append(folders, open(t, m.dir))
	}
	return folders
}

func TestWithoutVotersADecisionIsUnknownUntilTheUserNamesThem(t *testing.T) {
	for flight, checkpoint := range map[string]bool{`1-2 %s "apple"; 1 session opened`: false, `2-2 %s "apple"`: true} {
		in := func(verdict string) string { return strings.Replace(flight, "%s", verdict, 1) }
		all := storesWithoutVoters(t, 2, checkpoint)
		checkOverview(t, "agree, length 0 | "+in("unknown")+" | "+noVoters, all...)
		checkFind(t, all, "apple", "apple unknown - 2 3 [1 2]")
		if e, err := Explain(all, 2); err != nil || e.Reason != noVoters {
			t.Errorf("%s: %v", e.Reason, err)
		}

		three := withVoters(t, all, 3, 1, 2)
		checkOverview(t, `agree, length 1 0="apple" | `+in("decided")+" | the votes of 3 were not read, so more may be decided", three...)
		checkFind(t, three, "apple", "apple appended 0 2 3 [1 2]")
		if d, err := Diff(three); err != nil || d.Decided != d.Open || d.Open == 0 {
			t.Errorf("%d of %d are decided: %v", d.Decided, d.Open, err)
		}
		checkFind(t, withVoters(t, all, 1, 2, 3, 4), "apple", "apple open - 2 3 [1 2]")
	}
}

// Export, backup and repair read the State.
func TestNamedVotersDoNotChangeWhatAStoreKnows(t *testing.T) {
	only := withVoters(t, storesWithoutVoters(t, 1, true), 1)
	checkFind(t, only, "apple", "apple appended 0 2 3 [1]")
	if s := only[0].State(); s.Decided() != 1 || s.Known.Length() != 0 {
		t.Errorf("decided up to %s, with %d entries", s.Decided(), s.Known.Length())
	}
}

func TestVotersThatContradictTheStoresAreRefused(t *testing.T) {
	unnamed := storesWithoutVoters(t, 2, false)
	for want, folders := range map[string][]*Folder{
		"add 2 to --voters":       withVoters(t, unnamed, 1),
		"twice":                   withVoters(t, unnamed, 1, 2, 2),
		"names its voters itself": withVoters(t, storesOf(t, 1, func(int, *maker) {}), 1),
	} {
		_, diffErr := Diff(folders)
		_, explainErr := Explain(folders, 1)
		for _, err := range []error{diffErr, explainErr} {
			if !errors.Is(err, ErrVoters) || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		}
	}
}
