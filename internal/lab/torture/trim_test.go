package torture

import (
	"errors"
	"net/http"
	"slices"
	"testing"
)

func TestTheFirstIndexLiesBetweenTheAcknowledgedAndTheRequestedTrim(t *testing.T) {
	f := &front{read: []int64{10, 11, 12, 13}, acked: 2, requested: 3}
	answer := func(first, consistency string) *http.Response {
		return &http.Response{Header: http.Header{"Paxos-First": {first}, "Paxos-Consistency": {consistency}}}
	}
	for _, c := range []struct {
		first, consistency string
		valid              bool
	}{{"1", "linearizable", false}, {"1", "local", true}, {"2", "linearizable", true}, {"3", "linearizable", true}, {"4", "local", false}} {
		if err := f.check(answer(c.first, c.consistency), f.acked); errors.Is(err, errInvalidAnswer) == c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
	if got := f.complete(answer("3", "local"), []int64{99}); !slices.Equal(got, []int64{10, 11, 12, 99}) {
		t.Errorf("the whole list is %v", got)
	}
}
