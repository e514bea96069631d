//go:build integration

package measure

import (
	"testing"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testutil/needs"
)

func TestFsyncsAreCountedWhileTheyAreWatched(t *testing.T) {
	needs.Root(t)
	p, _, again := syncing(t)
	again(0)                          // before anybody counts
	if err := p.Pause(); err != nil { // so that it starts no thread while they are listed
		t.Fatal(err)
	}
	s, err := CountSyncs([]*process.Process{p})
	must(t, p.Resume())
	if CannotCount(err) {
		t.Logf("not on this machine: %v", err)
		return
	}
	must(t, err)
	again(1)
	again(2)
	if n, err := s.Count(); err != nil || n != 6 {
		t.Errorf("counted %d, %v; want 6", n, err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
