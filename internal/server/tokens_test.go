package server

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/lab/testbed"
)

// withToken adds a token to the text of a request.
func withToken(request, token string) string {
	return strings.Replace(request, "\r\n", "\r\nAuthorization: Bearer "+token+"\r\n", 1)
}

func TestEachLineIsAToken(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "old\n\nnew\n", AdminToken: "root\nadmin"})
		for token, want := range map[string]int{"old": 403, "new": 403, "root": 200, "admin": 200, "": 401, "oldnew": 401} {
			if code, _, _ := f.call("POST", "/v1/trim", `{"before": 0}`, "Authorization: Bearer "+token); code != want {
				t.Errorf("%q has status %d, want %d", token, code, want)
			}
		}
		f.server.SetToken("\n") // as read from an empty file
		f.fails("GET", "/v1/list", "", 401, "unauthorized", notDone, "")
	})
}

func TestAReadTokenPermitsOnlyReads(t *testing.T) {
	reads := []string{"/v1/list", "/v1/list/length", "/v1/list/{index}", pathWatch, "/v1/retention", "/v1/status", "/v1/members", "/metrics"}
	for _, o := range []Options{{}, {Token: "user"}, {Token: "user", AdminToken: "admin"}, {Token: "user", PublicReads: true}} {
		testbed.Test(t, func(t *testing.T) {
			o.ReadToken = "reader"
			const header = "Authorization: Bearer reader"
			f := newTestServer(t, newFakeEngine(), o)
			fill(t, f.engine, 1)
			for _, rt := range routes {
				want := http.StatusForbidden
				if rt.open || rt.method == "GET" && slices.Contains(reads, rt.path) {
					want = http.StatusOK
				}
				method := strings.Replace(rt.method, "GET", "HEAD", 1) // a watch has no end
				if code, _, _ := f.call(method, strings.Replace(rt.path, "{index}", "0", 1), "", header); code != want {
					t.Errorf("%s %s has status %d, want %d", rt.method, rt.path, code, want)
				}
			}
			if _, _, status := f.call("GET", "/v1/status", "", header); !strings.Contains(status, `"read_only":true`) {
				t.Errorf("the status is %s", status)
			}
			f.fails("POST", "/v1/list", `{"value": 1}`, 401, "unauthorized", notDone, "")
			f.fails("GET", "/metrics", "", 401, "unauthorized", notDone, "")
		})
	}
}

func TestARevokedTokenEndsOnlyItsOwnWatches(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "old\nnew", AdminToken: "admin", ReadToken: "reader"})
		watches := map[string]io.Reader{}
		for _, token := range []string{"old", "new", "admin", "reader"} {
			c := f.dial()
			c.send(withToken("GET /v1/watch HTTP/1.1\r\nHost: x\r\n\r\n", token))
			answer, err := http.ReadResponse(c.in, nil)
			must(t, err)
			watches[token] = answer.Body
		}
		f.server.SetToken("new")
		f.server.SetAdminToken("root")
		f.server.SetReadToken("viewer")
		fill(t, f.engine, 1)
		for token, want := range map[string]error{"old": io.ErrUnexpectedEOF, "admin": io.ErrUnexpectedEOF, "reader": io.ErrUnexpectedEOF, "new": nil} {
			if line, err := bufio.NewReader(watches[token]).ReadString('\n'); err != want {
				t.Errorf("the watch with the token %q got %q and %v, want %v", token, line, err, want)
			}
		}
	})
}

func TestARevokedTokenEndsRequestsWhereverTheyWait(t *testing.T) {
	options := Options{Token: "old"}
	revoke := func(f *testServer) {
		synctest.Wait() // the request waits
		f.server.SetToken("new")
		eventually(f.t, func() bool { return f.server.conns.Count() == 0 })
	}
	t.Run("for the cluster", func(t *testing.T) {
		testbed.Test(t, func(t *testing.T) {
			entered := make(chan time.Duration, 1)
			f := newTestServer(t, stuck(nil, entered), options)
			f.dial().send(withToken(postOf(`{"value": 1}`), "old"))
			<-entered
			revoke(f)
		})
	})
	t.Run("for the body", func(t *testing.T) {
		testbed.Test(t, func(t *testing.T) {
			f := newTestServer(t, newFakeEngine(), options)
			c := f.dial()
			c.send(withToken("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\nExpect: 100-continue\r\n\r\n", "old"))
			_, err := c.in.Peek(1)
			must(t, err)
			revoke(f)
		})
	})
	t.Run("for the client to read", func(t *testing.T) {
		testbed.Test(t, func(t *testing.T) {
			f := newTestServer(t, newFakeEngine(), options)
			_, err := f.engine.Append(t.Context(), [][]byte{[]byte(strings.Repeat("7", 16<<10))})
			must(t, err)
			c := f.dial()
			c.send(withToken("GET /v1/list?at=0"+strings.Repeat(",0", maxIndexes-1)+" HTTP/1.1\r\nHost: x\r\n\r\n", "old"))
			_, err = c.in.Peek(1)
			must(t, err)
			revoke(f)
		})
	})
}

// watchedWrites is a response that calls a function after each write.
type watchedWrites struct {
	*httptest.ResponseRecorder
	after func()
}

func (w watchedWrites) Write(p []byte) (int, error) {
	defer w.after()
	return w.ResponseRecorder.Write(p)
}

func TestATokenThatIsRevokedBetweenTwoWritesEndsTheAnswer(t *testing.T) {
	e := newFakeEngine()
	_, err := e.Append(t.Context(), [][]byte{[]byte(strings.Repeat("7", 16<<10))})
	must(t, err)
	s := New(Options{Engine: e, Token: "old"})
	request := httptest.NewRequest("GET", "/v1/list?at=0"+strings.Repeat(",0", maxIndexes-1), nil)
	request.Header.Set("Authorization", "Bearer old")
	writes := 0
	defer func() {
		if ended := recover(); ended != http.ErrAbortHandler || writes != 1 {
			t.Errorf("the answer has ended with %v after %d writes", ended, writes)
		}
	}()
	s.Handler().ServeHTTP(watchedWrites{httptest.NewRecorder(), func() { writes++; s.SetToken("new") }}, request)
}
