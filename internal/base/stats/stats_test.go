package stats

import (
	"slices"
	"testing"
)

func TestTheMedianIsTheMiddleValueAndOfTwoTheLesser(t *testing.T) {
	for want, all := range map[int][]int{0: nil, 5: {5}, 1: {9, 1}, 2: {9, 1, 2}, 3: {4, 70, 1, 3}} {
		before := slices.Clone(all)
		if got := Median(all); got != want || !slices.Equal(all, before) {
			t.Errorf("%v: median %d, want %d; the values are now %v", before, got, want, all)
		}
	}
}
