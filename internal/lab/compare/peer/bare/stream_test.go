package main

import (
	"slices"
	"testing"
)

func TestOnlyWhatAMajorityOfTheVotersHasStoredIsReported(t *testing.T) {
	s := newStream(maxVoters + 1)
	var reported []int64
	s.onDurable(func(to int64) { reported = append(reported, to) })
	for _, c := range []struct {
		replica int
		to      int64
	}{{maxVoters, 90}, {0, 50}, {1, 20}, {1, 10}, {2, 70}, {1, 60}} {
		s.stored(c.replica, c.to)
	}
	if want := []int64{20, 50, 60}; !slices.Equal(reported, want) {
		t.Errorf("reported %v, want %v", reported, want)
	}
}
