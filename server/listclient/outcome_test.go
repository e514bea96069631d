package listclient

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/server/value"
)

func TestARefusalAfterALostResponseLeavesTheOutcomeUnknown(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		s := StartHTTP(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost && requests.Add(1) == 1 {
				panic(http.ErrAbortHandler)
			}
			http.Error(w, `{"error": {"code": "too_large", "message": "no", "outcome": "not_done"}}`, http.StatusRequestEntityTooLarge)
		}))
		c := open(t, []string{s.Listener.Addr().String()})
		for _, want := range []error{ErrUnknown, ErrNotDone} {
			if _, err := c.AppendIn(t.Context(), 1, 1, []value.Value{value.Int(1)}); !errors.Is(err, want) {
				t.Errorf("%v, want %v", err, want)
			}
		}
	})
}
