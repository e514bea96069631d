package cli

import (
	"errors"
	"testing"

	"github.com/spf13/cobra"

	"paxos/server/listclient"
)

func TestTheLastEntriesHaveNoSilentGap(t *testing.T) {
	for _, c := range []struct{ delivered, first uint64 }{{0, 11}, {1, 9}} {
		read := func(from uint64) ListEntries {
			return func(yield func(listclient.Entry, error) bool) {
				if from == listclient.FromFirst {
					return
				}
				for i := range c.delivered {
					yield(listclient.Entry{Index: from + i}, nil)
				}
				yield(listclient.Entry{}, &listclient.Error{Code: "trimmed", First: c.first})
			}
		}
		var last error
		for _, err := range LastEntries(new(cobra.Command), 5, 10, read) {
			last = err
		}
		if f, ok := errors.AsType[*Failure](last); !ok || f.Code != ExitTrimmed {
			t.Errorf("%+v: %v", c, last)
		}
	}
}
