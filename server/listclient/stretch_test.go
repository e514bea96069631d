package listclient

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/sys/system"
)

func TestTheDefaultTimeoutsGrowForASlowClusterAndShrinkAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		needs := 5 * time.Second
		c, err := New(Config{Servers: []string{"n1", "n2", "n3"}, Transport: roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if err := system.Sleep(r.Context(), needs); err != nil {
				return nil, err
			}
			return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"cluster": "7"}`))}, nil
		})})
		must(t, err)
		defer c.Close()
		if m, err := c.Members(t.Context()); err != nil || m.Cluster != "7" {
			t.Fatalf("%v, %v", m, err)
		}
		needs = time.Millisecond
		if _, err := c.Members(t.Context()); err != nil || c.timeout() != 2*time.Second {
			t.Errorf("the timeout is %v after a quick answer; %v", c.timeout(), err)
		}
	})
}

// Progress may show only just before the response, as when the kernel reports a late acknowledgement.
func TestLateProgressDoesNotMakeASlowServerLookQuick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := New(Config{Servers: []string{"n1"}, Transport: roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if err := system.Sleep(r.Context(), 700*time.Millisecond); err != nil {
				return nil, err
			}
			_, err := io.Copy(io.Discard, r.Body)
			return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
		})})
		must(t, err)
		defer c.Close()
		large := appendRequest(make([]byte, 64<<10), 0) // so that reading its body is progress
		for _, timeout := range []time.Duration{time.Minute, time.Second} {
			if _, err := c.exchange(deadline(t, timeout), nil, large); err != nil {
				t.Errorf("with a timeout of %v: %v", timeout, err)
			}
		}
	})
}
