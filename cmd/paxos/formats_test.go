package main

import (
	"path/filepath"
	"testing"

	"paxos/internal/lab/testutil/compat"
)

func TestTheDecisionsInTheLogsOfFormat11AreRead(t *testing.T) {
	fixture := compat.Unpack(t, "learned")
	for _, store := range []string{"server-1", "learner-1"} {
		if got := given(t, "", "export", filepath.Join(fixture, "killed", store)); got != readFile(t, filepath.Join(fixture, "values")) {
			t.Errorf("%s has %d bytes of values", store, len(got))
		}
	}
}
