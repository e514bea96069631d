package race

// Stride returns n with the race detector, and 1 without it: a test that takes every Stride(n)-th
// case takes all of them in a normal run. If kinds of cases alternate, n must have no common factor
// with their number, or some kinds are never taken.
func Stride(n int) int {
	if Enabled {
		return n
	}
	return 1
}

// First returns the first n cases with the race detector, and all of them without it.
func First[E any](n int, all []E) []E {
	if Enabled {
		return all[:n]
	}
	return all
}
