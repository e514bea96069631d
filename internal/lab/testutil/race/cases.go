package race

// First returns the first n cases with the race detector, and all of them without it.
func First[E any](n int, all []E) []E {
	if Enabled {
		return all[:n]
	}
	return all
}
