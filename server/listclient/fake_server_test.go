package listclient

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/testbed"
	"paxos/internal/sys/platform"
)

// fakeServer is one server of the fake cluster.
type fakeServer struct {
	f       *fake
	address string
	network platform.Platform
	stop    func() // closes the listener and all connections

	mu    sync.Mutex
	fault func(path string) fault // nil: none
	slow  time.Duration
	down  bool
	hold  chan struct{} // if not nil, requests wait until it is closed,
	held  chan struct{} // which then send to held
}

// fault is the way in which a server mishandles a request.
type fault int

const (
	none            fault = iota
	resetBefore           // the connection breaks before anything is done
	resetAfter            // the connection breaks after the request is done
	cutAnswer             // the connection breaks within the response
	busyAnswer            // 429
	unavailable           // 503, not done
	timeoutBefore         // 503, unknown, not done
	timeoutAfter          // 503, unknown, done
	internalAfter         // 500, unknown, done
	nonsense              // 200 with an invalid response, done
	slow                  // done, but the response is too late
	late                  // the connection breaks; done some time later
	closeAfterwards       // done and answered, then the connection is closed
	lostQuery             // a proxy drops the query string
	faults

	// These are not drawn at random.
	expiredNotDone // 410, not done
	noSpace        // 507
	lateNoSpace    // 507, delayed
	lateAnswer     // done immediately, but the response is delayed
	brokenJSON     // 200 with only the beginning of a response to a read
	shortAnswer    // half of the lines, as if the response were complete
)

func (f *fake) open(t testing.TB, n int) (fakes []*fakeServer, names []string) {
	for range n {
		d := &fakeServer{f: f, network: platform.Of(t.TempDir()), address: anyPort, slow: 50 * time.Millisecond}
		d.start(t)
		t.Cleanup(d.kill)
		fakes, names = append(fakes, d), append(names, d.address)
	}
	return fakes, names
}

// start starts the server at the same address as before.
func (d *fakeServer) start(t testing.TB) {
	ln, err := d.network.Listen(d.address)
	if err != nil {
		t.Error(err) // may run outside the test's goroutine
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.address, d.down = ln.Addr().String(), false
	server := &http.Server{Handler: d}
	var serving sync.WaitGroup
	serving.Go(func() { server.Serve(ln) })
	d.stop = func() {
		server.Close()
		serving.Wait() // a Serve that begins late closes the listener itself
	}
}

// kill closes all connections. The address refuses new ones.
func (d *fakeServer) kill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.down {
		d.down = true
		d.stop()
	}
}

func (d *fakeServer) isDown() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.down
}

func (d *fakeServer) setFault(f func(path string) fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.fault = f
}

// always makes each request to a path fail in the same way.
func (d *fakeServer) always(path string, what fault) {
	d.setFault(func(p string) fault {
		if p == path {
			return what
		}
		return none
	})
}

// holdOne holds the next request, and those after it, until release is called.
func (d *fakeServer) holdOne() (release func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	hold := make(chan struct{})
	d.hold, d.held = hold, make(chan struct{}, 1000)
	return func() { close(hold) }
}

// awaitHeld waits until n requests are held.
func (d *fakeServer) awaitHeld(n int) {
	d.mu.Lock()
	held := d.held
	d.mu.Unlock()
	for range n {
		<-held
	}
}

// wait holds a request if hold is set.
func (d *fakeServer) wait() {
	d.mu.Lock()
	hold, held := d.hold, d.held
	d.mu.Unlock()
	if hold != nil {
		held <- struct{}{}
		<-hold
	}
}

func (d *fakeServer) draw(path string) fault {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.fault == nil {
		return none
	}
	return d.fault(path) // under the lock, because it may draw from a rand.Rand
}

// randomly draws a fault for one in oneIn requests.
func randomly(rng *rand.Rand, oneIn int) func(string) fault {
	return func(string) fault {
		if rng.IntN(oneIn) > 0 {
			return none
		}
		return fault(1 + rng.IntN(int(faults)-1))
	}
}

func (d *fakeServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	d.f.running.Add(1)
	defer d.f.running.Add(-1)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	d.f.mu.Lock()
	d.f.requests[r.URL.Path]++
	d.f.mu.Unlock()
	d.wait()
	run := func(w http.ResponseWriter) { d.f.serve(w, r, body) }
	switch what := d.draw(r.URL.Path); what {
	case none:
		run(w)
	case lostQuery:
		r.URL.RawQuery = ""
		run(w)
	case resetBefore:
		hangUp(w)
	case resetAfter:
		run(httptest.NewRecorder())
		hangUp(w)
	case cutAnswer:
		cut(w, run)
	case busyAnswer:
		refuse(w, 429, "busy", "not_done")
	case unavailable:
		refuse(w, 503, "unavailable", "not_done")
	case timeoutBefore:
		refuse(w, 503, "timeout", "unknown")
	case timeoutAfter:
		run(httptest.NewRecorder())
		refuse(w, 503, "timeout", "unknown")
	case internalAfter:
		run(httptest.NewRecorder())
		refuse(w, 500, "internal", "unknown")
	case nonsense:
		run(httptest.NewRecorder())
		io.WriteString(w, "<html>welcome</html>")
	case slow:
		time.Sleep(d.slow)
		run(w)
	case late:
		d.f.running.Add(1)
		go func() {
			defer d.f.running.Add(-1)
			time.Sleep(rand.N(d.slow))
			run(httptest.NewRecorder())
		}()
		hangUp(w)
	case expiredNotDone:
		refuse(w, 410, "session_expired", "not_done")
	case noSpace:
		refuse(w, 507, "no_space", "not_done")
	case lateNoSpace:
		time.Sleep(d.slow)
		refuse(w, 507, "no_space", "not_done")
	case lateAnswer:
		rec := httptest.NewRecorder()
		run(rec)
		time.Sleep(d.slow)
		w.Write(rec.Body.Bytes())
	case brokenJSON:
		io.WriteString(w, `{"values": [5], "length": `)
	case shortAnswer:
		short(w, run)
	case closeAfterwards:
		w.Header().Set("Connection", "close")
		run(w)
	}
}

func hangUp(w http.ResponseWriter) {
	if c, _, err := http.NewResponseController(w).Hijack(); err == nil {
		testbed.Reset(c)
	}
}

// cut closes the connection in the middle of a response.
func cut(w http.ResponseWriter, run func(http.ResponseWriter)) {
	rec := httptest.NewRecorder()
	run(rec)
	for k, v := range rec.Header() {
		w.Header()[k] = v
	}
	w.Header().Del("Content-Length")
	w.WriteHeader(rec.Code)
	w.Write(rec.Body.Bytes()[:rec.Body.Len()/2])
	http.NewResponseController(w).Flush()
	panic(http.ErrAbortHandler)
}

// short sends half of a response's lines.
func short(w http.ResponseWriter, run func(http.ResponseWriter)) {
	rec := httptest.NewRecorder()
	run(rec)
	maps.Copy(w.Header(), rec.Header())
	lines := strings.SplitAfter(rec.Body.String(), "\n")
	io.WriteString(w, strings.Join(lines[:len(lines)/2], ""))
}

// script assigns faults to the next requests to a path, in order. Later requests have no fault.
func (d *fakeServer) script(path string, whats ...fault) {
	d.setFault(func(p string) fault {
		if p != path || len(whats) == 0 {
			return none
		}
		what := whats[0]
		whats = whats[1:]
		return what
	})
}

func refuse(w http.ResponseWriter, status int, code, outcome string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"error": {"code": %q, "message": "by the fake", "outcome": %q}}`, code, outcome)
}
