package stats

import (
	"cmp"
	"slices"
)

// Median returns the middle value; of two middle values, the lesser; of no values, zero. It does not change all.
func Median[T cmp.Ordered](all []T) T { return MedianFunc(all, cmp.Compare[T]) }

// MedianFunc is Median in the order of a comparison function.
func MedianFunc[T any](all []T, compare func(a, b T) int) (median T) {
	if len(all) == 0 {
		return median
	}
	return slices.SortedFunc(slices.Values(all), compare)[(len(all)-1)/2]
}
