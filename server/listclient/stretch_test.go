package listclient

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestTheDefaultTimeoutsGrowForASlowClusterAndShrinkAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		needs := 5 * time.Second
		c, err := New(Config{Servers: []string{"n1", "n2", "n3"}, Transport: roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if err := sleep(r.Context(), needs); err != nil {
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
