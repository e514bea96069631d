package main

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

func TestASnapshotKeepsEveryByte(t *testing.T) {
	for _, want := range []texts{nil, {"", "caf\xe9"}} {
		var image bytes.Buffer
		got := texts{"old", "older", "oldest"}
		if err := errors.Join(want.Snapshot(&image), got.Restore(&image)); err != nil || !slices.Equal(got, want) {
			t.Errorf("restored %q, want %q: %v", got, want, err)
		}
	}
}
