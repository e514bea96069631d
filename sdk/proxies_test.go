//go:build integration

package sdk

import (
	"context"
	"io"
	"net/http"
	"net/http/httputil"
	"regexp"
	"strings"
	"sync/atomic"
	"time"
)

// A client's further requests, such as pings, must not bring each retry to the same turn.
func aBalancerWithAFrozenServerIsPassed(w *world) {
	var turn, lost atomic.Int64
	w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodOptions || turn.Add(1)%3 > 0 {
				proxy.ServeHTTP(out, r)
				return
			}
			if r.URL.Path != "/healthz" && lost.Add(1) == 4 {
				w.Error("each attempt meets the frozen server")
			}
			<-r.Context().Done()
		})
	})
	for range 3 {
		w.gets(length, "0")
	}
}

func aProxysLimitFailsOnlyItsCall(w *world) {
	w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if r.ContentLength < 1000 {
				proxy.ServeHTTP(out, r)
				return
			}
			out.Header().Set("Access-Control-Allow-Origin", "*")
			http.Error(out, "<html>", http.StatusRequestEntityTooLarge)
		})
	})
	if got := w.gets(appends(`"`+strings.Repeat("x", 1000)+`"`), "not done"); got.Code != "too_large" || !strings.Contains(got.Message, "proxy") {
		w.Error(got.Message)
	}
	w.gets(appends("1"), "0")
}

// The proxy before the first server drops the query string, or one of its parameters.
func anAnswerToAnotherQueryIsPassedOver(w *world) {
	w.gets(appends("10", "11", "12"), "0 1 2")
	cursor := w.gets(reads(0, 2), "0=10 1=11").Cursor
	for _, lost := range []string{".*", `from=\w+`, `format=\w+`, `limit=\w+`} {
		w.Log("the proxy drops", lost)
		pattern := regexp.MustCompile(lost)
		faulty := w.through(func(proxy *httputil.ReverseProxy) http.Handler {
			return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
				r.URL.RawQuery = pattern.ReplaceAllString(r.URL.RawQuery, "")
				proxy.ServeHTTP(out, r)
			})
		})
		newClientGets := func(r request, want string) {
			w.Helper()
			w.open([]string{faulty[0], w.Address(1)}, token)
			w.gets(r, want)
		}
		newClientGets(reads("first", 0), "0=10 1=11 2=12")
		newClientGets(reads(1, 1), "1=11")
		newClientGets(reads("first", 0).after(cursor), "2=12")
		newClientGets(watches("first"), "")
		w.gets(watched(1), "0=10")
		newClientGets(watches(0), "")
		w.gets(watched(1), "0=10")
		newClientGets(watches("first").after(cursor), "")
		w.gets(watched(1), "2=12")
	}
}

func aServerThatEndsEachWatchIsLeft(w *world) {
	w.gets(appends("1"), "0")
	w.firstServerSends(func(*http.Request) io.ReadCloser { return http.NoBody })
	w.gets(watches(0), "")
	w.gets(watched(1), "0=1")
}

// The time between two keep-alives must not use up the timeout.
func aSilentWatchWithAShortTimeoutMovesOn(w *world) {
	w.gets(appends("1"), "0")
	w.firstServerSends(func(r *http.Request) io.ReadCloser {
		silent, _ := io.Pipe()
		context.AfterFunc(r.Context(), func() { silent.Close() })
		return silent
	})
	w.gets(watches(0).within(3*time.Second), "")
	w.gets(watched(1), "0=1")
}

// firstServerSends gives the client two servers. The responses of the first one have the right head, and another body.
func (w *world) firstServerSends(body func(*http.Request) io.ReadCloser) {
	first := w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		proxy.ModifyResponse = func(r *http.Response) error {
			if r.Request.Method == http.MethodGet {
				r.Body.Close()
				r.Body = body(r.Request)
			}
			return nil
		}
		return proxy
	})
	w.open(append(first, w.Address(1)), token)
}
