package listclient_test

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/server"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/server/value"
)

func TestACursorContinuesOnlyInItsOwnCluster(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		c := serve(t, startEngine(t), 1)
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

type foundedLate struct {
	server.Engine
	id atomic.Uint64
}

func (e *foundedLate) Founding() protocol.FoundingID { return protocol.FoundingID(e.id.Load()) }

func TestAWatchThatIsOlderThanTheFoundingLearnsIt(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := &foundedLate{Engine: startEngine(t)}
		c, writer := serve(t, e, 1), serve(t, e, 1)
		var writing sync.WaitGroup
		defer writing.Wait()
		writing.Go(func() {
			time.Sleep(time.Second)
			e.id.Store(9)
			if _, err := writer.Append(minute(t), value.Int(1)); err != nil {
				t.Error(err)
			}
		})
		next, stop := iter.Pull2(c.Watch(minute(t), 0))
		defer stop()
		if entry, err, _ := next(); err != nil || c.Cursor(entry) != "0@"+e.Status().Cluster.String()+".0000000000000009" {
			t.Errorf("cursor %s, %v", c.Cursor(entry), err)
		}
	})
}

// strictProxy drops the headers of requests.
type strictProxy struct{ http.Handler }

func (p strictProxy) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	p.ServeHTTP(w, httptest.NewRequest(r.Method, r.URL.String(), nil))
	return w.Result(), nil
}

func TestACursorIsCheckedAlthoughAProxyDropsItsHeaders(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		proxy := strictProxy{server.New(server.Options{Engine: startEngine(t)}).Handler()}
		c := listclient.Connect(t, listclient.Config{Servers: []string{"127.0.0.1:1"}, Transport: proxy})
		next, stop := iter.Pull2(c.ListAfter(minute(t), "-1@0123456789abcdef"))
		defer stop()
		if _, err, _ := next(); !errors.Is(err, listclient.ErrOtherCluster) {
			t.Error(err)
		}
	})
}

func TestAWatchThatBeginsElsewhereIsRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		proxy := strictProxy{http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Paxos-From", "9") })}
		c := listclient.Connect(t, listclient.Config{Servers: []string{"127.0.0.1:1"}, Transport: proxy})
		next, stop := iter.Pull2(c.Watch(minute(t), 3))
		defer stop()
		if _, err, _ := next(); err == nil || !strings.Contains(err.Error(), "query string") {
			t.Error(err)
		}
	})
}
