package listclient_test

import (
	"context"
	"errors"
	"iter"
	"testing"

	"paxos/internal/verify/testbed"
	"paxos/server/listclient"
	"paxos/server/servertest"
	"paxos/server/value"
)

func TestACursorContinuesOnlyInItsOwnCluster(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c := serve(t, servertest.New(), 1)
		if _, err := c.AppendAtomic(minute(t), value.Int(0), value.Int(1)); err != nil {
			t.Fatal(err)
		}
		saved := c.Cursor(listclient.Entry{})
		for _, step := range []struct {
			cursor string
			index  uint64
			err    error
		}{
			{"0@0123456789abcdef", 0, listclient.ErrOtherCluster},
			{" " + saved + "\n", 1, nil},
			{"-1" + saved[1:], 0, nil},
			{"0@", 1, nil},
			{"", 0, listclient.ErrBadRequest},
			{"0", 0, listclient.ErrBadRequest},
			{"-2@", 0, listclient.ErrBadRequest},
			{"18446744073709551613@", 0, listclient.ErrBadRequest},
			{saved[:len(saved)-1], 0, listclient.ErrBadRequest},
		} {
			for _, after := range []func(context.Context, string) iter.Seq2[listclient.Entry, error]{c.ListAfter, c.WatchAfter} {
				next, stop := iter.Pull2(after(minute(t), step.cursor))
				if e, err, ok := next(); !ok || e.Index != step.index || !errors.Is(err, step.err) {
					t.Errorf("after %q: %v, %v", step.cursor, e, err)
				}
				stop()
			}
		}
	})
}
