package discovery

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/node"
)

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// Requests read the node's identity, which a node that joins changes as soon as it has an answer.
func TestNoRequestForTheMembersOutlivesTheQuestion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finder := newFinder(Options{Peers: []string{"quick:1", "silent:1"}}, &Identity{})
		var ended atomic.Bool
		finder.client.Transport = roundTrip(func(r *http.Request) (*http.Response, error) {
			if r.URL.Host == "quick:1" {
				return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"certain":true}`))}, nil
			}
			<-r.Context().Done()
			time.Sleep(time.Millisecond)
			ended.Store(true)
			return nil, r.Context().Err()
		})
		start := time.Now() // simulated
		if m, err := finder.ask(t.Context(), finder.askOne); err != nil || !m.Certain {
			t.Errorf("%+v, %v, want the certain answer", m, err)
		}
		if !ended.Load() {
			t.Error("a request is still in progress")
		}
		if time.Since(start) >= finder.patience.Answer {
			t.Error("waited for the silent node's timeout")
		}
		time.Sleep(time.Second) // lets such a request end
	})
}

func TestTheMembersAreFoundOverSlowLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finder := newFinder(Options{Peers: []string{"far:1"}}, &Identity{Self: "new:1"})
		finder.client.Transport = roundTrip(func(r *http.Request) (*http.Response, error) {
			select {
			case <-time.After(6 * time.Second): // three round trips: the connection, the request and its barrier
				return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"certain":true}`))}, nil
			case <-r.Context().Done():
				return nil, r.Context().Err()
			}
		})
		if m, err := finder.awaitMembership(t.Context(), Options{}); err != nil || !m.Certain {
			t.Errorf("%+v, %v, want a certain answer", m, err)
		}
	})
}

func TestTheFinderCopiesThePeers(t *testing.T) {
	peers := []string{"a:1"}
	finder := newFinder(Options{Peers: peers}, &Identity{})
	peers[0] = "reused"
	if got := finder.others(nil); !slices.Equal(got, []string{"a:1"}) {
		t.Errorf("the node would ask %q for the members", got)
	}
}

// A paused node accepts a connection, but never completes the handshake of TLS.
func TestADialEndsWithItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended atomic.Bool
		finder := newFinder(Options{Peers: []string{"paused:1"}, Dial: func(ctx context.Context, _ string) (net.Conn, error) {
			select {
			case <-ctx.Done():
				ended.Store(true)
			case <-t.Context().Done():
			}
			return nil, net.ErrClosed
		}}, &Identity{})
		_, err := finder.ask(t.Context(), finder.askOne)
		if synctest.Wait(); !ended.Load() {
			t.Errorf("the dial goes on after the request has ended with %v", err)
		}
	})
}

func TestOverloadHasAStatusOfItsOwn(t *testing.T) {
	for err, want := range map[error]int{node.ErrBusy: http.StatusTooManyRequests, node.ErrStopped: http.StatusServiceUnavailable} {
		w := httptest.NewRecorder()
		if cannotAnswer(w, err); w.Code != want {
			t.Errorf("%v: status %d", err, w.Code)
		}
	}
}
