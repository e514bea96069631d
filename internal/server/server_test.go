package server

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/sys/platform"
	"paxos/proposer"
)

// patience limits waits that normally end much sooner.
const patience = 2 * time.Minute

// moment is enough simulated time for a few round trips.
const moment = 5 * time.Millisecond

// wantElapsed checks that a wait has taken its time, and at most a moment more.
func wantElapsed(t *testing.T, since time.Time, wait time.Duration) {
	t.Helper()
	if took := time.Since(since); took < wait || took > wait+moment {
		t.Errorf("it took %v, want %v", took, wait)
	}
}

// testServer is a running Server. In testbed.Test it is on the simulated network.
// Elsewhere, as for browsers and benchmarks, it has a real socket on 127.0.0.1.
type testServer struct {
	t       testing.TB
	engine  *fakeEngine // nil if the server has another kind
	network platform.Platform
	server  *Server
	addr    string
	stop    func() error // stops the server and returns the result of Serve
	client  http.Client
}

var must = ensure.NoError

// newTestServer starts a server with a fake engine. See startCluster for real ones.
func newTestServer(t testing.TB, engine *fakeEngine, o Options) *testServer {
	t.Helper()
	if o.Engine == nil {
		o.Engine = engine
	}
	longTimeouts(&o.Limits)
	f := serveAt(t, "127.0.0.1:0", o)
	f.engine = engine
	return f
}

// serveAt runs a Server until the test ends.
func serveAt(t testing.TB, address string, o Options) *testServer {
	t.Helper()
	network := platform.Of(t.TempDir())
	ln, err := network.Listen(address)
	must(t, err)
	f := &testServer{t: t, network: network, server: New(o), addr: ln.Addr().String()}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- f.server.Serve(ctx, ln); close(ended) }()
	f.stop = func() error { cancel(); return <-ended }
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DialContext: f.dialContext}
	f.client = http.Client{Transport: transport, Timeout: patience}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		if err := f.stop(); err != nil {
			t.Errorf("Serve ended with %v", err)
		}
	})
	return f
}

func (f *testServer) dialContext(ctx context.Context, _, to string) (net.Conn, error) {
	return f.network.Dial(ctx, to, to)
}

// longTimeouts sets the timeouts that a test does not set. They
// exceed its patience, so none of them can end a wait of the test.
func longTimeouts(l *Limits) {
	for _, d := range []*time.Duration{&l.HeaderTime, &l.BodyTime, &l.IdleTime, &l.WriteTime, &l.Wait, &l.Alive} {
		if *d == 0 {
			*d = time.Hour
		}
	}
}

// call makes a request and returns status, headers and body.
func (f *testServer) call(method, path, body string, headers ...string) (int, http.Header, string) {
	f.t.Helper()
	var in io.Reader
	if body != "" {
		in = strings.NewReader(body)
	}
	r, err := http.NewRequest(method, "http://"+f.addr+path, in)
	must(f.t, err)
	for _, h := range headers {
		name, text, _ := strings.Cut(h, ": ")
		r.Header.Set(name, text)
	}
	r.Host = r.Header.Get("Host") // if empty, that of the URL
	resp, err := f.client.Do(r)
	must(f.t, err)
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(resp.Body)
	must(f.t, err)
	checkAgainstOpenAPI(f.t, resp, string(text))
	return resp.StatusCode, resp.Header, strings.TrimSuffix(string(text), "\n")
}

func (f *testServer) get(path string) string {
	f.t.Helper()
	code, _, body := f.call("GET", path, "")
	if code != 200 {
		f.t.Fatalf("GET %s: %d %s", path, code, body)
	}
	return body
}

func (f *testServer) post(path, body string) string {
	f.t.Helper()
	code, _, answer := f.call("POST", path, body)
	if code != 200 {
		f.t.Fatalf("POST %s: %d %s", path, code, answer)
	}
	return answer
}

// fails expects an error with this status, code and
// outcome, and with message as a part of its message.
func (f *testServer) fails(method, path, body string, status int, code, outcome, message string) http.Header {
	f.t.Helper()
	got, header, answer := f.call(method, path, body)
	f.t.Helper()
	checkFailure(f.t, fmt.Sprintf("%s %s %.100s", method, path, body), got, header, answer, status, code, outcome, message)
	return header
}

func checkFailure(t testing.TB, what string, got int, header http.Header, answer string, status int, code, outcome, message string) {
	t.Helper()
	var f struct {
		Error struct{ Code, Message, Outcome string }
	}
	if err := json.Unmarshal([]byte(answer), &f); err != nil || header.Get("Content-Type") != "application/json" {
		t.Errorf("%s: %d, %s %q is not JSON: %v", what, got, header.Get("Content-Type"), answer, err)
		return
	}
	if got != status || f.Error.Code != code || f.Error.Outcome != outcome || !strings.Contains(f.Error.Message, message) {
		t.Errorf("%s: %d %s\nwant %d %s, %s, %q", what, got, answer, status, code, outcome, message)
	}
}

func (f *testServer) equal(got, want string) {
	f.t.Helper()
	if got != want {
		f.t.Errorf("got  %s\nwant %s", got, want)
	}
}

// fill appends the integers from 0 to n-1, and moves full chunks out of memory.
func fill(t testing.TB, e *fakeEngine, n int) {
	t.Helper()
	for i := 0; i < n; {
		var batch [][]byte
		for ; i < n && len(batch) < 1000; i++ {
			batch = append(batch, fmt.Appendf(nil, "%d", i))
		}
		if _, err := e.Append(context.Background(), batch); err != nil {
			t.Fatal(err)
		}
	}
	e.Checkpoint()
}

func TestAppendReportsIndexAndInstance(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.equal(f.post("/v1/list", `{"value": 7}`), `{"index": 0, "instance": 2}`)
		f.equal(f.post("/v1/list", `{"value": "x\u0061"}`), `{"index": 1, "instance": 3}`)
		f.equal(f.post("/v1/list", ` { "values" : [ 1 , -0, "é" ] } `), `{"indexes": [2,3,4], "instance": 4}`)
		f.equal(f.post("/v1/list", `{"values": [5]}`), `{"indexes": [5], "instance": 5}`)
		f.equal(f.get("/v1/list"), `{"from": 0, "values": [7,"xa",1,0,"é",5], "next": 6, "length": 6, "applied": 5, "first": 0}`)
	})
}

func TestASessionAppendsOnceAndInOrder(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := soleServer(t, clusterOptions{})
		nonce := `{"nonce": "000102030405060708090A0b0c0d0e0f"}`
		one, two := f.openSession(nonce), f.openSession(`{}`)
		f.equal(f.post("/v1/sessions", nonce), `{"client": `+one+`, "window": 1024}`)
		f.equal(f.post("/v1/list", `{"client": `+one+`, "seq": 1, "value": 1}`), `{"index": 0, "instance": 4}`)
		f.equal(f.post("/v1/list", `{"client": `+two+`, "seq": 1, "value": 100}`), `{"index": 1, "instance": 5}`)
		f.equal(f.post("/v1/list", `{"client": `+one+`, "seq": 2, "values": [2, 3]}`), `{"indexes": [2,3], "instance": 6}`)
		f.equal(f.post("/v1/list", `{"client": `+one+`, "seq": 1, "value": 1}`), `{"index": 0, "instance": 0}`)
		f.equal(f.post("/v1/list", `{"client": `+one+`, "seq": 2, "values": [2, 3, 4]}`), `{"indexes": [2,3,4], "instance": 7}`)
		f.fails("POST", "/v1/list", `{"client": `+one+`, "seq": 6, "value": 1}`, 409, "out_of_turn", "not_done", "seq 6 leaves a gap: the next seq of the session is 5")
		f.fails("POST", "/v1/list", `{"client": 99, "seq": 1, "value": 1}`, 410, "session_expired", "unknown", "session expired, outcome unknown")
		values := strings.TrimSuffix(strings.Repeat("0,", 1000), ",")
		for _, seq := range []int{2, 1002} {
			f.post("/v1/list", fmt.Sprintf(`{"client": %s, "seq": %d, "values": [%s]}`, two, seq, values))
		}
		f.fails("POST", "/v1/list", `{"client": `+two+`, "seq": 1, "value": 1}`, 410, "forgotten", "done", "no longer has the result of command 1 of session")
		f.equal(f.get("/v1/list?limit=5"), `{"from": 0, "values": [1,100,2,3,4], "next": 5, "length": 2005, "applied": 9, "first": 0}`)
	})
}

func TestTheOldClientGetsTheListUpToItsValue(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		for i, want := range []string{`{"state": [1]}`, `{"state": [1, 1]}`, `{"state": [1, 1, 123456789012345678901234567890]}`, `{"state": [1, 1, 123456789012345678901234567890, 0]}`} {
			payload := []string{"1", "1", "123456789012345678901234567890", "-0"}[i]
			f.equal(f.post("/proposer/client-request", `{"client_id": 12345, "command_id": 1, "payload": `+payload+`}`), want)
		}
		id := f.get("/server_id")
		if len(id) != 34 || id != f.get("/server_id") || id == newTestServer(t, newFakeEngine(), Options{}).get("/server_id") {
			t.Errorf("server id %s", id)
		}
		for body, message := range map[string]string{
			`{"client_id": 1, "command_id": 1}`: `expected "client_id"`,
			`{"client_id": 1, "payload": 1}`:    `expected "client_id"`,
			`{}`:                                `expected "client_id"`,
			`{"client_id": 1, "command_id": 1, "payload": 1, "x": 1}`:       `unknown field "x" at byte 48`,
			`{"client_id": 1, "command_id": 1, "payload": "1"}`:             "expected an integer at byte 45",
			`{"client_id": 1, "command_id": 1, "payload": 1.0}`:             "fractions and exponents",
			`{"client_id": 1, "command_id": 1, "payload": 1e3}`:             "fractions and exponents",
			`{"client_id": 1, "command_id": 1, "payload": true}`:            "expected an integer",
			`{"client_id": 1, "command_id": 1, "payload": null}`:            "expected an integer",
			`{"client_id": "1", "command_id": 1, "payload": 1}`:             "expected an integer",
			`{"client_id": 1, "command_id": 1, "payload": 1, "payload": 1}`: "duplicate field",
			`{"client_id": 1, "command_id": 1, "payload": 1} {}`:            "unexpected data",
			`[1]`: "expected a JSON object at byte 0",
			`{`:   "expected a field name at byte 1",
			`x`:   "expected a JSON object",
		} {
			f.fails("POST", "/proposer/client-request", body, 400, "bad_request", "not_done", message)
		}
		f.equal(f.get("/v1/list/length"), `{"length": 4, "applied": 5, "first": 0}`)
	})
}

func TestTheListIsReadFromMemoryAndFromChunks(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 5000) // 4 chunks are out of memory
		f := newTestServer(t, e, Options{})
		for _, r := range [][2]int{{0, 5000}, {0, 1}, {1023, 2}, {1024, 1}, {3000, 2000}, {4095, 2}, {4096, 904}, {4999, 1}} {
			var got struct {
				From, Next, Length, Applied int
				Values                      []int
			}
			path := fmt.Sprintf("/v1/list?from=%d&limit=%d", r[0], r[1])
			must(t, json.Unmarshal([]byte(f.get(path)), &got))
			if got.From != r[0] || got.Next != r[0]+r[1] || got.Length != 5000 || got.Applied != 6 || len(got.Values) != r[1] {
				t.Errorf("%s: %d values, %+v", path, len(got.Values), got)
			}
			for i, v := range got.Values {
				if v != r[0]+i {
					t.Fatalf("%s: value %d is %d", path, i, v)
				}
			}
		}
		f.equal(f.get("/v1/list?from=4998&limit=99"), `{"from": 4998, "values": [4998,4999], "next": 5000, "length": 5000, "applied": 6, "first": 0}`)
		f.equal(f.get("/v1/list?from=5000"), `{"from": 5000, "values": [], "next": 5000, "length": 5000, "applied": 6, "first": 0}`)
		f.equal(f.get("/v1/list?from=18446744073709551615&limit=18446744073709551615"),
			`{"from": 18446744073709551615, "values": [], "next": 18446744073709551615, "length": 5000, "applied": 6, "first": 0}`)
		f.equal(f.get("/v1/list?from=10&limit=0"), `{"from": 10, "values": [], "next": 10, "length": 5000, "applied": 6, "first": 0}`)
		f.equal(f.get("/v1/list?from=1022&limit=3&format=ndjson"), "1022\n1023\n1024")
		code, header, body := f.call("GET", "/v1/list?from=4999", "", "Accept: application/x-ndjson")
		if f.equal(body, "4999"); code != 200 || header.Get("Content-Type") != "application/x-ndjson" {
			t.Errorf("%d, %s", code, header.Get("Content-Type"))
		}
		if _, header, _ := f.call("GET", "/v1/list?from=4999", "", "Accept: application/x-ndjson;q=0, */*"); header.Get("Content-Type") != "application/json" {
			t.Errorf("NDJSON was not accepted, got %s", header.Get("Content-Type"))
		}
		f.equal(f.get("/v1/list?at=4999,0,5000,1024,0"), `{"values": [4999,0,null,1024,0], "length": 5000, "applied": 6, "first": 0}`)
		f.equal(f.get("/v1/list/1025"), `{"index": 1025, "value": 1025}`)
		f.equal(f.get("/v1/list/4998"), `{"index": 4998, "value": 4998}`)
		f.fails("GET", "/v1/list/5000", "", 404, "not_found", "not_done", "no entry 5000: the length of the list is 5000")
		f.equal(f.get("/v1/list/length"), `{"length": 5000, "applied": 6, "first": 0}`)
	})
}

// events reads a stream of events. next returns each event as "id=data".
func (f *testServer) events(path string, headers ...string) (next func() string, closeIt func()) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	r, err := http.NewRequestWithContext(ctx, "GET", "http://"+f.addr+path, nil)
	must(f.t, err)
	for _, h := range headers {
		name, text, _ := strings.Cut(h, ": ")
		r.Header.Set(name, text)
	}
	client := http.Client{Transport: f.client.Transport} // without a time limit
	resp, err := client.Do(r)
	must(f.t, err)
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "text/event-stream; charset=utf-8" {
		f.t.Fatalf("%s: %d %s", path, resp.StatusCode, resp.Header.Get("Content-Type"))
	}
	lines := bufio.NewScanner(resp.Body)
	line := func() string {
		if !lines.Scan() {
			return "end"
		}
		return lines.Text()
	}
	next = func() string {
		first := line()
		if id, ok := strings.CutPrefix(first, "id: "); ok {
			first = id + "=" + strings.TrimPrefix(line(), "data: ")
		}
		if first != "end" && line() != "" {
			f.t.Errorf("no empty line after %s", first)
		}
		return first
	}
	return next, func() { cancel(); _ = resp.Body.Close() }
}

func TestAWatcherSeesAllThereIsAndAllThatComes(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		fill(t, e, 3000)
		f := newTestServer(t, e, Options{})
		old, closeOld := f.events("/v1/watch?from=1020")
		end, closeEnd := f.events("/v1/watch")
		later, closeLater := f.events("/v1/watch?from=3001")
		resumed, closeResumed := f.events("/v1/watch?from=5", "Last-Event-ID: 2998")
		defer closeOld()
		defer closeEnd()
		defer closeLater()
		defer closeResumed()
		for i := 1020; i < 3000; i++ {
			f.equal(old(), fmt.Sprintf("%d=%d", i, i))
		}
		f.equal(resumed(), "2999=2999")
		f.post("/v1/list", `{"values": ["a\nb", 5]}`)
		for _, next := range []func() string{old, end, resumed} {
			f.equal(next(), `3000="a\nb"`)
			f.equal(next(), "3001=5")
		}
		f.equal(later(), "3001=5")
	})
}

func TestWatchersHearThatTheServerIsAliveAndThatItEnds(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Alive: time.Second, Shutdown: time.Hour}})
		began := time.Now()
		next, closeIt := f.events("/v1/watch")
		defer closeIt()
		f.equal(next(), ": alive")
		f.equal(next(), ": alive")
		stopped := make(chan error, 1)
		go func() { stopped <- f.stop() }()
		f.equal(next(), "end")
		wantElapsed(t, began, 2*time.Second)
		must(t, <-stopped)
		if took := time.Since(began); took >= patience {
			t.Errorf("a watcher has kept the server running for %v", took)
		}
	})
}

func TestStatusReportsAll(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		e.Followers = []proposer.Follower{{ID: 1, Applied: 9}, {ID: 2, Applied: 7, Low: true}}
		fill(t, e, 10)
		f := newTestServer(t, e, Options{Version: "v1", PeerStatus: func() []PeerStatus {
			return []PeerStatus{{ID: 2, Address: "h:1", Connected: true, QueuedBytes: 3, Shed: 4}}
		}})
		var got map[string]any
		must(t, json.Unmarshal([]byte(f.get("/v1/status")), &got))
		for name, want := range map[string]string{
			"id": "1", "address": "127.0.0.1:5000", "leads": "true", "leader": "1", "ballot": "1.1.0001", "decided": "2", "applied": "2",
			"trim": "0", "length": "10", "sessions": "1", "waiting": "0", "log_bytes": "0", "database_bytes": "0", "free_bytes": "1.073741824e+09",
			"full": "false", "removed": "false", "stale_ms": "0", "version": "v1",
			"members": "[map[address:127.0.0.1:5000 id:1 voter:true]]",
			"peers":   "[map[address:h:1 applied:7 backlog_bytes:3 connected:true id:2 low:true queued_bytes:3 shed:4]]",
		} {
			if fmt.Sprint(got[name]) != want {
				t.Errorf("%s is %v, want %s", name, got[name], want)
			}
		}
	})
}

func TestHealthAndReadiness(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		f := newTestServer(t, e, Options{Token: "secret"})
		f.equal(f.get("/healthz"), "ok")
		f.equal(f.get("/readyz"), "ok")
		e.SetLeader(0)
		f.fails("GET", "/readyz", "", 503, "unavailable", "not_done", "no leader")
		e.SetLeader(1)
		for _, d := range []time.Duration{-1, time.Hour} {
			e.SetStale(d)
			f.fails("GET", "/readyz", "", 503, "unavailable", "not_done", "not caught up")
		}
		f.equal(f.get("/healthz"), "ok")
		e.SetStale(0)
		e.SetUnanswered(2 * time.Second) // it is busy, or begins to hang
		f.equal(f.get("/healthz"), "ok")
		f.fails("GET", "/readyz", "", 503, "unavailable", "not_done", "disk hangs")
		e.SetUnanswered(time.Minute)
		f.fails("GET", "/healthz", "", 503, "unavailable", "not_done", "a disk hangs")
		e.SetUnanswered(0)
		e.Fail()
		f.fails("GET", "/readyz", "", 503, "unavailable", "not_done", "failed")
		f.fails("GET", "/healthz", "", 503, "unavailable", "not_done", "failed")
	})
}

func TestARemovedServerReportsIt(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		e.Removed = true
		f := newTestServer(t, e, Options{})
		f.fails("GET", "/readyz", "", 503, "unavailable", "not_done", "removed")
		f.equal(f.get("/healthz"), "ok")
		if got := f.get("/v1/status"); !strings.Contains(got, `"removed":true`) {
			t.Errorf("its status is %s", got)
		}
	})
}

func TestLeadershipMoves(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		leader, follower := startCluster(t, 2, clusterOptions{}).roles()
		leads := func(s *clusterServer) string { return fmt.Sprintf(`{"leader": %d}`, s.node.ID()) }
		leader.equal(leader.post("/v1/leader", `{}`), leads(follower))
		leader.equal(leader.post("/v1/leader", fmt.Sprintf(`{"to": %d}`, leader.node.ID())), leads(leader))
		leader.equal(leader.post("/v1/leader", `{"to": 0}`), leads(follower))
		leader.fails("POST", "/v1/leader", `{"to": 9}`, 409, "conflict", "not_done", "server 9 does not vote")
	})
}

func TestAServerThatStartsReportsItsID(t *testing.T) {
	for path, want := range map[string]int{"/server_id": 200, "/v1/list": 503} {
		w := httptest.NewRecorder()
		Starting("abc").ServeHTTP(w, httptest.NewRequest("GET", path, nil))
		if w.Code != want || want == 200 && w.Body.String() != `"abc"` {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
}
