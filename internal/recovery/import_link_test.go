package recovery

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

// slowTarget is a list behind a link of 256 kbit/s.
type slowTarget struct {
	list    []string
	longest time.Duration // of the requests
}

func (*slowTarget) Founding() protocol.FoundingID { return 0 }

func (*slowTarget) OpenSession(context.Context, [16]byte) (listclient.Session, error) {
	return listclient.Session{ID: 1}, nil
}

func (s *slowTarget) AppendIn(_ context.Context, _, first uint64, values []value.Value) ([]uint64, error) {
	began := time.Now()
	s.list = s.list[:first-1]
	for _, v := range values {
		time.Sleep(time.Duration(len(v.String())) * time.Second / 32_000)
		s.list = append(s.list, v.String())
	}
	s.longest = max(s.longest, time.Since(began))
	return make([]uint64, len(values)), nil
}

func TestTheRequestsOfAnImportFollowTheLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path, want := importFile(t, 3000)
		var target slowTarget
		must(t, importOnce(path, &target))
		if !slices.Equal(target.list, want) || target.longest > 2*time.Second {
			t.Errorf("%d of %d values; the longest request took %v", len(target.list), len(want), target.longest)
		}
	})
}
