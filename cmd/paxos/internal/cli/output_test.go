package cli

import (
	"testing"

	"paxos/server/listclient"
)

func TestAPolicyNamesItsNumberOfValues(t *testing.T) {
	for entries, want := range map[uint64]string{0: "keep everything", 1: "at most 1 value", 2000: "at most 2,000 values"} {
		if got := PolicyText(listclient.Retention{MaxEntries: entries}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
