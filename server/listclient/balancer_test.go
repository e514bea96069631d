package listclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
)

// balanced returns a client with one address, whose connections go to the handlers in turn.
func balanced(t *testing.T, cfg Config, handlers ...http.HandlerFunc) *Client {
	var addresses []string
	for _, h := range handlers {
		s := StartHTTP(t, h)
		addresses = append(addresses, s.Listener.Addr().String())
	}
	dial := Dialer(t)
	var dials atomic.Int32
	cfg.Servers = addresses[:1]
	cfg.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return dial(ctx, network, addresses[int(dials.Add(1)-1)%len(addresses)])
	}
	return Connect(t, cfg)
}

// refusing answers 503, and keeps the connection like a server of an earlier release.
func refusing(code string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, fmt.Sprintf(`{"error": {"code": %q, "outcome": "not_done"}}`, code), http.StatusServiceUnavailable)
	}
}

// oneValue serves a list with one value.
func oneValue(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/v1/watch" {
		fmt.Fprint(w, "id: 0\ndata: 7\n\n")
		return
	}
	fmt.Fprint(w, `{"values": [7], "length": 1}`)
}

// firstWatched returns the error of the first element of a watch.
func firstWatched(ctx context.Context, c *Client) (err error) {
	for _, err = range c.Watch(ctx, 0) {
		break
	}
	return err
}

func TestAClientLeavesAServerThatCannotAnswerBehindOneAddress(t *testing.T) {
	for name, read := range map[string]func(context.Context, *Client) error{
		"Get":     func(ctx context.Context, c *Client) error { _, err := c.Get(ctx, 0); return err },
		"Members": func(ctx context.Context, c *Client) error { _, err := c.Members(ctx); return err },
		"Watch":   firstWatched,
	} {
		t.Run(name, func(t *testing.T) {
			testbed.Test(t, func(t *testing.T) {
				for _, code := range []string{"damaged", "unavailable", "timeout"} {
					if err := read(background(t), balanced(t, Config{}, refusing(code), oneValue)); err != nil {
						t.Fatal(err)
					}
				}
				if err := read(background(t), balanced(t, Config{GiveUp: time.Hour}, refusing("damaged"))); !errors.Is(err, ErrUnavailable) {
					t.Errorf("if all copies are damaged: %v", err)
				}
			})
		})
	}
}

func TestAWatchLeavesAServerThatMissesItsAnnouncedKeepAlive(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		frozen := func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Paxos-Alive-Ms", "1")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
		}
		// Without the announcement, the client would notice the silence only after it has given up.
		c := balanced(t, Config{Timeout: 200 * time.Millisecond, GiveUp: 30 * time.Second}, frozen, oneValue)
		began := time.Now()
		must(t, firstWatched(background(t), c))
		wantElapsed(t, began, 201*time.Millisecond)
	})
}

func TestARetryNeverTurnsAnExecutedRequestIntoOneThatIsNotDone(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		executed := func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, `{"error": {"code": "damaged", "outcome": "done"}}`, http.StatusServiceUnavailable)
		}
		refused := func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, `{"error": {"code": "unauthorized", "outcome": "not_done"}}`, http.StatusUnauthorized)
		}
		_, err := balanced(t, Config{}, executed, refused).exchange(background(t), nil, &request{method: http.MethodPost, path: "/v1/list"})
		if err == nil || err.Outcome == NotDone {
			t.Error(err)
		}
	})
}
