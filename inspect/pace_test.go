package inspect

import (
	"testing"
	"time"
)

func TestAReaderGivesWayOnlyToANodeThatWrites(t *testing.T) {
	lowered := 0
	before := lowerPriority
	lowerPriority = func() { lowered++ }
	t.Cleanup(func() {
		lowerPriority = before
		lastLook.Store(nil)
	})
	m := newMaker(t, t.TempDir(), 0)
	defer m.close()
	f := open(t, m.dir)
	afterWork := func() time.Duration {
		lastLook.Store(new(time.Now().Add(-time.Hour)))
		return f.giveWay()
	}
	if pause := afterWork(); pause != 0 || lowered != 0 {
		t.Errorf("an idle node: a pause of %s; the priority was lowered %d times", pause, lowered)
	}
	m.vote(m.values(1))
	if pause := afterWork(); pause != pauseFactor*longestWork || lowered != 1 {
		t.Errorf("a busy node: a pause of %s; the priority was lowered %d times", pause, lowered)
	}
	if pause := afterWork(); pause != 0 {
		t.Errorf("a node that is idle again: a pause of %s", pause)
	}
}
