package listclient

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"paxos/server/value"
)

func TestARefusalAfterALostResponseLeavesTheOutcomeUnknown(t *testing.T) {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && requests.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		http.Error(w, `{"error": {"code": "too_large", "message": "no", "outcome": "not_done"}}`, http.StatusRequestEntityTooLarge)
	}))
	defer s.Close()
	c, err := New(Config{Servers: []string{s.Listener.Addr().String()}, Timeout: time.Minute})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, want := range []error{ErrUnknown, ErrNotDone} {
		if _, err := c.AppendIn(t.Context(), 1, 1, []value.Value{value.Int(1)}); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
}
