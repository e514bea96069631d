package sim

import (
	"slices"
	"testing"
)

func TestTheSeedsPickEveryValidPairOfFeatures(t *testing.T) {
	seen := map[[2]string]bool{}
	for seed := range uint64(1000) {
		f := drawFeatures(emptyWorld(Options{Seed: seed}).random("images"), "")
		for _, pair := range pairsOf(append(f.names(), f.basicShape())) {
			seen[pair] = true
		}
	}
	valid := slices.Concat(
		pairsOf([]string{"roles", "trims", "storage"}),
		pairsOf([]string{"servers", "watched", "kinds", "hosts", "storage", "values", "batches", "trims"}),
		pairsOf([]string{"images", "watched", "kinds", "hosts", "storage", "notes"}))
	for _, pair := range valid {
		if !seen[pair] {
			t.Errorf("no seed picks %q", pair)
		}
	}
	for pair := range seen {
		if !slices.Contains(valid, pair) {
			t.Errorf("a seed picks %q", pair)
		}
	}
}

func pairsOf(names []string) (pairs [][2]string) {
	for _, a := range names {
		for _, b := range names {
			pairs = append(pairs, [2]string{a, b})
		}
	}
	return pairs
}
