package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"paxos/internal/lab/compare/listload"
	"paxos/internal/lab/testutil/ensure"
)

// serve returns a listServer whose requests go to a handler.
func serve(t *testing.T, handler http.HandlerFunc) *listServer {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return &listServer{address: server.Listener.Addr().String()}
}

func TestAnAppendIsRepeatedAfterARefusalAndFailsAfterAnError(t *testing.T) {
	statuses := []int{http.StatusTooManyRequests, http.StatusServiceUnavailable, http.StatusOK, http.StatusInsufficientStorage}
	var requests atomic.Int64
	s := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); string(body) != `{"value":7}` {
			t.Errorf("body %s", body)
		}
		status := statuses[requests.Add(1)-1]
		if status == http.StatusServiceUnavailable {
			w.Header().Set("Connection", "close")
		}
		w.WriteHeader(status)
	})
	c, err := s.connect(t.Context())
	ensure.NoError(t, err)
	defer c.Close()
	if err := c.Append(t.Context(), []byte("7")); err != nil || s.refused.Load() != 2 {
		t.Errorf("%d refusals, error %v", s.refused.Load(), err)
	}
	if err := c.Append(t.Context(), []byte("7")); err == nil {
		t.Error("status 507 counts as an append")
	}
}

func TestAWatchDeliversOnlyTheDataOfCompleteLines(t *testing.T) {
	s := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "id: 4\ndata: \"a\"\n\n: alive\n\nid: 5\ndata: \"b\"\n\nid: 6\ndata: \"c")
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	})
	var got []string
	err := s.Watch(t.Context(), listload.Watch{Established: func() {}, Deliver: func(v []byte) error {
		got = append(got, string(v))
		return nil
	}})
	if err == nil || !slices.Equal(got, []string{`"a"`, `"b"`}) {
		t.Errorf("%q, error %v", got, err)
	}
}
