package server

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/size"
)

// raw is a connection on which a test can send anything.
type raw struct {
	t    testing.TB
	conn net.Conn
	in   *bufio.Reader
}

func (f *testServer) dial() *raw {
	f.t.Helper()
	conn, err := f.dialContext(f.t.Context(), "tcp", f.addr)
	must(f.t, err)
	_ = conn.SetDeadline(time.Now().Add(patience))
	f.t.Cleanup(func() { _ = conn.Close() })
	return &raw{f.t, conn, bufio.NewReader(conn)}
}

// send sends text. It ignores errors, because the server may have closed the connection.
func (c *raw) send(text string) { _, _ = io.WriteString(c.conn, text) }

// receive reads a response.
func (c *raw) receive() (int, http.Header, string) {
	c.t.Helper()
	resp, err := http.ReadResponse(c.in, nil)
	must(c.t, err)
	body, err := io.ReadAll(resp.Body)
	must(c.t, err)
	return resp.StatusCode, resp.Header, string(body)
}

// succeeds reads a response and checks its status.
func (c *raw) succeeds() {
	c.t.Helper()
	if code, _, body := c.receive(); code != 200 {
		c.t.Errorf("%d %s", code, body)
	}
}

func (c *raw) fails(what string, status int, code, message string) {
	c.t.Helper()
	got, header, body := c.receive()
	checkFailure(c.t, what, got, header, body, status, code, notDone, message)
}

// ended checks that the server closes the connection, whatever it sends before.
func (c *raw) ended() {
	c.t.Helper()
	if _, err := io.Copy(io.Discard, c.in); err != nil && !strings.Contains(err.Error(), "reset") {
		c.t.Errorf("the server did not close the connection: %v", err)
	}
}

func TestSlowHeadersAndSlowBodiesAreCut(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const headerTime, bodyTime = 5 * time.Second, 10 * time.Second
		began := time.Now()
		h := newTestServer(t, newFakeEngine(), Options{Limits: Limits{HeaderTime: headerTime}})
		silent, headers := h.dial(), h.dial()
		headers.send("GET /v1/list HTTP/1.1\r\nHost: x\r\nX-A: ")
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{BodyTime: bodyTime}})
		body, chunked, get := f.dial(), f.dial(), f.dial()
		body.send("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n{\"value\"")
		chunked.send("POST /v1/list HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n5\r\n{\"val")
		get.send("GET /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\n")
		for _, c := range []*raw{silent, headers} {
			c.ended()
			wantElapsed(t, began, headerTime)
		}
		body.fails("slow body", 503, "unavailable", "timed out")
		wantElapsed(t, began, bodyTime)
		chunked.fails("slow chunks", 503, "unavailable", "timed out")
		get.fails("GET with a body", 400, "bad_request", "must not have a body")
		for _, c := range []*raw{body, chunked, get} {
			c.ended()
		}
		eventually(t, func() bool { return h.server.conns.Count()+f.server.conns.Count() == 0 })
	})
}

// The wait for the cluster may take longer than the time limit for a body.
func TestTheTimeForABodyDoesNotEndTheWait(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		release, entered := make(chan struct{}), make(chan time.Duration, 1)
		f := newTestServer(t, stuck(release, entered), Options{Limits: Limits{BodyTime: time.Second}})
		c := f.dial()
		c.send(postOf(`{"value": 1}`))
		<-entered
		time.Sleep(1500 * time.Millisecond) // long after the deadline of the body
		close(release)
		c.succeeds()
	})
}

// The sockets are real: a kernel resets a connection that is closed with unread data, and the response must survive that.
func TestAGigabyteIsRefusedUnread(t *testing.T) {
	f := newTestServer(t, newFakeEngine(), Options{})
	announced := f.dial()
	announced.send("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: 1073741824\r\n\r\n")
	announced.fails("announced", 413, "too_large", "the limit is 1048576 bytes")
	announced.ended()
	expects := f.dial()
	expects.send("POST /v1/list HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 1073741824\r\n\r\n")
	expects.fails("announced, with Expect", 413, "too_large", "the limit is 1048576 bytes")

	const start = "POST /v1/list HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
	over := f.dial()
	over.send(start + "100001\r\n" + strings.Repeat(" ", 1<<20+1))
	over.fails("chunks", 413, "too_large", "the limit is 1048576 bytes")
	chunked := f.dial()
	chunked.send(start)
	sent, chunk := 0, "100000\r\n"+strings.Repeat(" ", 1<<20)+"\r\n"
	for ; sent < 1<<30; sent += 1 << 20 {
		if _, err := io.WriteString(chunked.conn, chunk); err != nil {
			break
		}
	}
	if sent > 64<<20 { // a generous limit for the buffers of two sockets
		t.Errorf("%d bytes were accepted", sent)
	}
	f.post("/v1/list", `{"value": 1}`)
}

func TestWhatIsNoRequestIsRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		for text, want := range map[string]int{
			"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03\r\n\r\n": 400,
			"GET\r\n\r\n":                              400,
			"GET / HTTP/9.9\r\n\r\n":                   505,
			"GET / HTTP/1.1\r\n\r\n":                   400, // no Host
			"G\x00T / HTTP/1.1\r\nHost: x\r\n\r\n":     400,
			"GET / HTTP/1.1\r\nHost: x\r\nA B\r\n\r\n": 400,
			"POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: -1\r\n\r\n":                                   400,
			"POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\nx\r\n": 400,
			"POST /v1/list HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: gzip\r\n\r\n":                              501,
			"GET / HTTP/1.1\r\nHost: x\r\nA: " + strings.Repeat("x", 80<<10) + "\r\n\r\n":                       431,
			"GET /" + strings.Repeat("x", 80<<10) + " HTTP/1.1\r\nHost: x\r\n\r\n":                              431,
		} {
			c := f.dial()
			c.send(text)
			if code, _, body := c.receive(); code != want {
				t.Errorf("%.60q: %d %s, want %d", text, code, body, want)
			}
			c.ended()
		}
		f.post("/v1/list", `{"value": 1}`)
	})
}

func TestWrongPathsAndMethodsAreAnsweredInJSON(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		for _, path := range []string{"/", "/v1", "/v1/", "/v1/lists", "//v1/list", "/v1//list", "/v1/./list", "/v1/x/../list", "/v1/list/", "/v1/list/1/2", "/V1/list", "/peer", "/%2e%2e/x", "/v1/status/"} {
			f.fails("GET", path, "", 404, "not_found", "not_done", "no such path")
			f.fails("POST", path, "{}", 404, "not_found", "not_done", "no such path")
		}
		for path, allow := range map[string]string{
			"/v1/list": "GET, HEAD, POST", "/v1/list/length": "GET, HEAD", "/v1/list/7": "GET, HEAD", "/proposer/client-request": "POST",
			"/v1/members": "GET, HEAD, POST", "/metrics": "GET, HEAD", "/server_id": "GET, HEAD",
		} {
			for _, method := range []string{"DELETE", "PUT", "OPTIONS", "PATCH", "TRACE", "BREW"} {
				if h := f.fails(method, path, "", 405, "method_not_allowed", "not_done", allow); h.Get("Allow") != allow {
					t.Errorf("%s %s: Allow is %q", method, path, h.Get("Allow"))
				}
			}
		}
		for _, line := range []string{"OPTIONS * HTTP/1.1", "CONNECT x:1 HTTP/1.1", "GET http://other/nothing HTTP/1.1"} {
			c := f.dial()
			c.send(line + "\r\nHost: x\r\n\r\n")
			c.fails(line, 404, "not_found", "no such path")
		}
		for _, path := range []string{"/v1/list/x", "/v1/list/-1", "/v1/list/1.5", "/v1/list/18446744073709551616", "/v1/list/+1", "/v1/list/%20"} {
			f.fails("GET", path, "", 400, "bad_request", "not_done", "non-negative integer")
		}
		many := strings.Repeat("0,", maxIndexes)
		for query, message := range map[string]string{
			"?from=x": "from must be a non-negative integer", "?from=-1": "from must be a non-negative integer", "?limit=1e3": "limit must be a non-negative integer", "?x=1": `unknown query parameter "x"`,
			"?from=1&from=2": `duplicate query parameter "from"`, "?from=": "from must be a non-negative integer", "?%zz": "invalid query string", "?at=": "non-negative integer", "?at=1,,2": "non-negative integer",
			"?at=" + many + "0": "the limit is 1024", "?at=1&from=1": "at cannot be combined", "?consistency=strong": "linearizable or local", "?format=xml": "json or ndjson", "?a;b": "invalid query string",
		} {
			f.fails("GET", "/v1/list"+query, "", 400, "bad_request", "not_done", message)
		}
		for _, path := range []string{"/v1/watch?from=x", "/v1/watch?x=1", "/v1/status?x=1", "/v1/members?x", "/v1/list/0?at=1", "/v1/list/length?from=1"} {
			f.fails("GET", path, "", 400, "bad_request", "not_done", "")
		}
		code, h, body := f.call("GET", "/v1/watch", "", "Last-Event-ID: x")
		checkFailure(t, "Last-Event-ID", code, h, body, 400, "bad_request", "not_done", "Last-Event-ID must be a non-negative integer")
	})
}

func TestHeadIsGetWithoutABody(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 3000)
		f := newTestServer(t, e, Options{})
		for _, path := range []string{"/v1/list", "/v1/list/5", "/v1/list/length", "/v1/status", "/v1/watch", "/server_id", "/healthz", "/v1/list?at=1,2"} {
			code, h, body := f.call("HEAD", path, "")
			if code != 200 || body != "" || strings.HasPrefix(path, "/v1/list") && h.Get("Paxos-Length") != "3000" {
				t.Errorf("HEAD %s: %d %q %v", path, code, body, h)
			}
		}
		if e.ChunksRead() > 1 { // the chunk of entry 5
			t.Errorf("%d chunks were read unnecessarily", e.ChunksRead())
		}
	})
}

func TestTheTokenIsAskedForEverywhereButForHealth(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		peer := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
		f := newTestServer(t, newFakeEngine(), Options{Token: "secret", Peer: peer})
		for _, rt := range append(routeNames(), "GET /nothing") {
			method, path, _ := strings.Cut(rt, " ")
			for _, headers := range [][]string{nil, {"Authorization: Bearer wrong"}, {"Authorization: secret"}, {"Authorization: Basic secret"}, {"Authorization: Bearer "}, {"Authorization: Bearer secret2"}} {
				code, h, body := f.call(method, path, "", headers...)
				switch path {
				case "/healthz", "/readyz":
					f.equal(body, "ok")
				case "/peer":
					if code != http.StatusTeapot {
						t.Errorf("peer: %d", code)
					}
				default:
					checkFailure(t, rt, code, h, body, 401, "unauthorized", "not_done", "token")
					f.equal(h.Get("WWW-Authenticate"), "Bearer")
				}
			}
		}
		code, _, body := f.call("GET", "/v1/list/length", "", "Authorization: Bearer secret")
		if f.equal(body, `{"length": 0, "applied": 1, "first": 0}`); code != 200 {
			t.Errorf("%d with the token", code)
		}
	})
}

// The body of a request without a token is not read.
func TestABodyWithoutATokenIsNotRead(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "secret"})
		c := f.dial()
		c.send("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: 1000000\r\n\r\n")
		c.fails("no token", 401, "unauthorized", "token")
	})
}

func TestAThousandIdleConnectionsAndAFullHouse(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Connections: 1000}})
		var idle []*raw
		for i := range 1000 {
			c := f.dial()
			c.send("GET /server_id HTTP/1.1\r\nHost: x\r\n\r\n")
			c.succeeds()
			if idle = append(idle, c); i == 0 { // the connection that is idle longest
				eventually(t, func() bool { return f.server.conns.Idle() == 1 })
			}
		}
		eventually(t, func() bool { return f.server.conns.Idle() == 1000 })
		f.post("/v1/list", `{"value": 1}`) // replaces the connection that is idle longest
		idle[0].ended()
		idle[999].send("GET /server_id HTTP/1.1\r\nHost: x\r\n\r\n")
		idle[999].succeeds()
		if n := f.server.conns.Count(); n > 1000 {
			t.Errorf("%d connections", n)
		}
	})
}

// If all connections are busy, a new one waits until one of them is done.
func TestANewConnectionWaitsWhileAllAreBusy(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		release, entered := make(chan struct{}), make(chan time.Duration, 3)
		f := newTestServer(t, stuck(release, entered), Options{Limits: Limits{Connections: 2, ConnectTime: time.Hour}})
		a, b, c := f.dial(), f.dial(), f.dial()
		a.send(postOf(`{"value": 1}`))
		<-entered
		b.send(postOf(`{"value": 2}`))
		<-entered
		c.send(postOf(`{"value": 3}`))
		select {
		case <-entered:
			t.Error("a third connection was served")
		case <-time.After(time.Minute):
		}
		close(release)
		for _, conn := range []*raw{a, b, c} {
			conn.succeeds()
		}
	})
}

// If all connections stay busy, new ones are refused
// with an error. Peers and monitoring are still served.
func TestWhereAllStayBusyFurtherConnectionsAreRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		release, entered := make(chan struct{}), make(chan time.Duration, 2)
		peer := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) })
		f := newTestServer(t, stuck(release, entered), Options{Peer: peer, Limits: Limits{Connections: 2, ConnectTime: time.Millisecond}})
		a, b := f.dial(), f.dial()
		a.send(postOf(`{"value": 1}`))
		<-entered
		b.send(postOf(`{"value": 2}`))
		<-entered
		for range 3 * 16 { // more than the number of extra connections, because each is released
			c := f.dial()
			c.send(postOf(`{"value": 3}`))
			c.fails("all are busy", 503, "unavailable", "too many connections")
			c.ended()
		}
		for path, want := range map[string]int{"/healthz": 200, "/peer": http.StatusTeapot} {
			c := f.dial()
			c.send("GET " + path + " HTTP/1.1\r\nHost: x\r\n\r\n")
			if code, _, body := c.receive(); code != want {
				t.Errorf("%s: %d %s", path, code, body)
			}
		}
		close(release)
		for _, conn := range []*raw{a, b} {
			conn.succeeds()
		}
	})
}

// Silent connections must not keep others out.
func TestSilentConnectionsGiveWay(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Connections: 4, ConnectTime: time.Millisecond, HeaderTime: time.Hour}})
		silent := make([]*raw, 50)
		for i := range silent {
			silent[i] = f.dial()
		}
		f.post("/v1/list", `{"value": 1}`)
		silent[0].ended()
	})
}

func TestBodiesAreBoundedAltogether(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{AllBodiesBytes: 300 << 10}})
		slow := f.dial()
		slow.send(fmt.Sprintf("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", 250<<10, strings.Repeat(" ", 200<<10)))
		eventually(t, func() bool { return f.server.bodies.used.Load() >= 200<<10 })
		if used, announced := f.server.bodies.used.Load(), int64(250<<10); used > announced {
			t.Errorf("%d bytes are counted for a body of %d", used, announced)
		}
		large := strings.Repeat(" ", 250<<10) + `{"value": 1}`
		f.fails("POST", "/v1/list", large, 429, "busy", "not_done", "large requests")
		f.post("/v1/list", `{"value": 1}`) // small bodies are not counted
		slow.send(strings.Repeat(" ", 50<<10-12) + `{"value": 2}`)
		slow.succeeds()
		eventually(t, func() bool { return f.server.bodies.used.Load() == 0 })
		f.post("/v1/list", large)
	})
}

func TestASmallBodyHoldsNoLargeBuffer(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.post("/v1/list", strings.Repeat(" ", 900<<10)+`{"value": 1}`)
		eventually(t, func() bool { return f.server.bodies.used.Load() == 0 })
		slow := f.dial()
		slow.send(fmt.Sprintf("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n%s", 40<<10, strings.Repeat(" ", 39<<10)))
		eventually(t, func() bool { return f.server.bodies.used.Load() >= 35<<10 })
		if used := f.server.bodies.used.Load(); used >= 80<<10 {
			t.Errorf("a body of 40 KiB holds %d bytes", used)
		}
		slow.send(strings.Repeat(" ", 1<<10-12) + `{"value": 2}`)
		slow.succeeds()
	})
}

func eventually(t testing.TB, ok func() bool) {
	t.Helper()
	ensure.Soon(t, "the condition holds", ok)
}

// Many clients that request a long list but do not read it must hold only
// a small part of it in memory each, and must be disconnected in time.
// At the small size, a fourth as many are enough.
func TestSlowReadersHoldNoMemoryAndAreCut(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		long := bytes.Repeat([]byte("x"), 8000)
		long[0], long[len(long)-1] = '"', '"'
		batch := make([][]byte, 100)
		for i := range batch {
			batch[i] = long
		}
		for range 62 { // 49 MB
			if _, err := e.Append(t.Context(), batch); err != nil {
				t.Fatal(err)
			}
		}
		e.Checkpoint()
		f := newTestServer(t, e, Options{Limits: Limits{WriteTime: 30 * time.Second}})
		before, clients := liveBytes(), 200/size.Stride(4)
		var slow []*raw
		for range clients {
			c := f.dial()
			c.send("GET /v1/list HTTP/1.1\r\nHost: x\r\n\r\n")
			if _, err := c.in.Peek(1); err != nil {
				t.Fatal(err)
			}
			slow = append(slow, c)
		}
		time.Sleep(moment)
		if n := f.server.conns.Count(); n != clients {
			t.Errorf("%d of %d clients are connected", n, clients)
		}
		const window = 1 << 20                                                             // the simulated network holds that much for each client
		if grown := liveBytes() - before; grown > int64(clients)*(window+256<<10)+20<<20 { // 200 complete responses are 9.8 GB
			t.Errorf("%d bytes are held", grown)
		}
		eventually(t, func() bool { return f.server.conns.Count() == 0 })
		for _, c := range slow {
			resp, err := http.ReadResponse(c.in, nil)
			must(t, err)
			if n, err := io.Copy(io.Discard, resp.Body); err == nil {
				t.Errorf("an answer that was cut after %d bytes looks complete", n)
			}
		}
	})
}

func liveBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestADamagedChunkBreaksTheAnswerOff(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 50_000)
		e.Damage(10)
		e.Damage(40)
		f := newTestServer(t, e, Options{})
		resp, err := f.client.Get("http://" + f.addr + "/v1/list?from=12000")
		must(t, err)
		defer func() { _ = resp.Body.Close() }()
		if body, err := io.ReadAll(resp.Body); err == nil {
			t.Errorf("%d bytes look like the whole list", len(body))
		}
		for _, path := range []string{"/v1/list/10300", "/v1/list", "/v1/list?at=5,10300", "/v1/list?from=10240&format=ndjson"} {
			f.fails("GET", path, "", 500, "internal", "not_done", "chunk 10")
		}
		f.fails("POST", "/proposer/client-request", `{"client_id": 1, "command_id": 1, "payload": 1}`, 500, "internal", "done", "was appended")
		f.equal(f.get("/v1/list/9000"), `{"index": 9000, "value": 9000}`)
		f.equal(f.get("/v1/list?from=11264&limit=1"), `{"from": 11264, "values": [11264], "next": 11265, "length": 50001, "applied": 52, "first": 0}`)
	})
}

func TestWatchersAreBounded(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Watches: 2}})
		_, closeA := f.events("/v1/watch")
		_, closeB := f.events("/v1/watch")
		defer closeB()
		f.fails("GET", "/v1/watch", "", 429, "busy", "not_done", "the limit is 2")
		closeA()
		eventually(t, func() bool { return f.server.watches.used.Load() == 1 })
		_, closeC := f.events("/v1/watch")
		closeC()
	})
}
