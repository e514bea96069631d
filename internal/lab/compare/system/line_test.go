package system

import (
	"slices"
	"testing"
	"time"
)

func TestALineReleasesEverythingInOrderAndNothingEarly(t *testing.T) {
	const delay = 2 * time.Millisecond
	var added [1000]time.Time
	var released []uint64
	l := newLine(delay, func(ids []uint64) error {
		for _, id := range ids {
			if time.Since(added[id]) < delay {
				t.Errorf("%d was released early", id)
			}
		}
		released = append(released, ids...)
		return nil
	})
	for id := range added {
		added[id] = time.Now()
		l.add(uint64(id))
	}
	if err := l.close(); err != nil {
		t.Fatal(err)
	}
	if len(released) != len(added) || !slices.IsSorted(released) {
		t.Errorf("released %v", released)
	}
}
