package size

// FirstWithRace returns the first n cases with the race detector, and all of them without it.
func FirstWithRace[E any](n int, all []E) []E {
	if Race {
		return all[:n]
	}
	return all
}
