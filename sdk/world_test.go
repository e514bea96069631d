//go:build integration

package sdk

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/ensure"
	"paxos/protocol"
)

// patience limits waits that normally end much sooner.
const patience = time.Minute

const (
	token     = "secret"
	readToken = "dashboard"
)

var must = ensure.NoError

// world is a cluster of real servers that require a token, and a client in some language.
type world struct {
	*testing.T
	*servers.Cluster
	language  string
	binary    string
	authority string // a PEM file, if the servers use TLS
	driver    driver
}

// kit is what all worlds share.
type kit struct {
	binary string
	certificates
}

func newWorld(t *testing.T, tools kit, s scenario, l language) *world {
	w := &world{T: t, language: l.name, binary: tools.binary}
	o := servers.Options{Dir: t.TempDir(), Count: s.servers, Binary: tools.binary, Token: token, Args: []string{"--reserve", "0"}}
	for flag, text := range map[string]string{"token-file": token, "read-token-file": readToken} {
		file := filepath.Join(o.Dir, flag)
		must(t, os.WriteFile(file, []byte(text+"\n"), 0o600))
		o.Args = append(o.Args, "--"+flag, file)
	}
	if s.tls {
		w.authority = tools.authority
		o.Args = append(o.Args, "--tls-cert", tools.cert, "--tls-key", tools.key, "--peer-ca", w.authority)
		o.TLS = trusting(t, w.authority)
	}
	w.driver = l.start(t, w.authority)
	var err error
	w.Cluster, err = servers.New(o)
	must(t, err)
	t.Cleanup(w.Close)
	must(t, w.StartAll())
	w.leader()
	w.open(w.Addresses(), token)
	return w
}

// environment tells a program how to reach the first server.
func (w *world) environment() []string {
	return append(os.Environ(), "LIST_SERVER="+w.Address(1), "LIST_TOKEN="+token, "LIST_AUTHORITY="+w.authority)
}

// leader waits until all servers that run are ready, and returns the leader.
func (w *world) leader() int {
	ctx, cancel := context.WithTimeout(w.Context(), patience)
	defer cancel()
	for i := 1; i <= w.Count(); i++ {
		must(w, w.Wait(ctx, "a server to be ready", func() bool { return !w.Running(i) || w.Ready(ctx, i) }))
	}
	leader, err := w.WaitLeader(ctx)
	must(w, err)
	return leader
}

// send sends a request to the first server, without the client.
func (w *world) send(method, path, body string) (string, error) {
	r, err := http.NewRequestWithContext(w.Context(), method, w.URL(1, path), strings.NewReader(body))
	if err != nil {
		return "", err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	response, err := w.Client().Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s %s: %s", method, path, text)
	}
	return string(text), err
}

func (w *world) post(path, body string) {
	w.Helper()
	_, err := w.send(http.MethodPost, path, body)
	must(w, err)
}

// list returns the values of the list.
func (w *world) list() []string {
	w.Helper()
	text, err := w.send(http.MethodGet, "/v1/list?format=ndjson", "")
	must(w, err)
	return strings.Fields(text)
}

func (w *world) listIs(want string) {
	w.Helper()
	if got := strings.Join(w.list(), " "); got != want {
		w.Fatalf("the list is %.300s, want %.300s", got, want)
	}
}

// evict opens so many sessions that the list drops all earlier ones.
func (w *world) evict() error {
	var opening errgroup.Group
	opening.SetLimit(32)
	for range protocol.MaxSessions {
		opening.Go(func() error {
			_, err := w.send(http.MethodPost, "/v1/sessions", "{}")
			return err
		})
	}
	return opening.Wait()
}

// restore replaces the cluster of one server by a new one from a backup, at the same address.
func (w *world) restore(backup string) {
	file := filepath.Join(w.Dir(), "backup")
	must(w, os.WriteFile(file, []byte(backup), 0o600))
	w.Process(1).Kill()
	must(w, os.RemoveAll(w.DataDir(1)))
	restore := exec.Command(w.binary, "restore", file, w.DataDir(1), "--node", w.Address(1), "--new-cluster", "--cluster-name", "restored", "--yes")
	if out, err := restore.CombinedOutput(); err != nil {
		w.Fatalf("%v\n%s", err, out)
	}
	must(w, w.Start(1, "--cluster-name", "restored"))
	w.leader()
}

// lossy is a network between a client and the servers that can lose the responses to POST requests.
type lossy struct {
	mu   sync.Mutex
	path string
	left int    // responses to lose
	then func() // runs before the client notices a loss
}

// lose loses the next n responses for a path.
func (l *lossy) lose(n int, path string, then func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.left, l.path, l.then = n, path, then
}

// awaitLoss holds a retry back until what follows a loss has ended, even if the client did not wait for that.
func (l *lossy) awaitLoss() {
	l.mu.Lock()
	defer l.mu.Unlock()
}

func (l *lossy) pass(response *http.Response) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r := response.Request; l.left == 0 || r.Method != http.MethodPost || r.URL.Path != l.path {
		return nil
	}
	l.left--
	if l.then != nil {
		l.then()
	}
	return io.ErrUnexpectedEOF
}

// throughLossyNetwork makes the client reach the servers through a lossy network. All planned losses must happen.
func (w *world) throughLossyNetwork() *lossy {
	l := new(lossy)
	w.Cleanup(func() {
		if l.left > 0 && !w.Failed() {
			w.Errorf("%d responses were not lost", l.left)
		}
	})
	w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		proxy.ModifyResponse = l.pass
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			l.awaitLoss()
			proxy.ServeHTTP(out, r)
		})
	})
	return l
}

// through makes the client reach each server through a handler with a proxy. If the proxy fails, it breaks the connection.
func (w *world) through(handler func(*httputil.ReverseProxy) http.Handler) (addresses []string) {
	for _, address := range w.Addresses() {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
		proxy.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
		proxy.ErrorLog = log.New(io.Discard, "", 0)
		front := httptest.NewServer(handler(proxy))
		w.Cleanup(func() {
			front.CloseClientConnections() // Close would wait for a watch
			front.Close()
		})
		addresses = append(addresses, front.Listener.Addr().String())
	}
	w.open(addresses, token)
	return addresses
}

// throughStorm makes the client reach the servers through a network that refuses, loses
// and delays appends at random. The result waits until the late ones have arrived.
func (w *world) throughStorm() (settle func()) {
	var late sync.RWMutex // held for reading by each request
	w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			late.RLock()
			defer late.RUnlock()
			switch fault := rand.N(6); {
			case r.Method != http.MethodPost || r.URL.Path != "/v1/list" || fault > 2:
				proxy.ServeHTTP(out, r)
			case fault == 0:
				out.Header().Set("Access-Control-Allow-Origin", "*")
				http.Error(out, `{"error": {"code": "unavailable", "message": "storm", "outcome": "not_done"}}`, http.StatusServiceUnavailable)
			default:
				body, _ := io.ReadAll(r.Body) // a part of it is refused by the server
				if conn, _, err := http.NewResponseController(out).Hijack(); err == nil {
					conn.Close()
				}
				if fault == 1 { // it arrives after the client has seen it fail
					time.Sleep(rand.N(20 * time.Millisecond))
					_, _ = w.send(http.MethodPost, "/v1/list?timeout=1s", string(body))
				}
			}
		})
	})
	return func() {
		late.Lock()
		defer late.Unlock()
	}
}

// open replaces the client.
func (w *world) open(addresses []string, token string) {
	w.Helper()
	w.gets(request{Op: "open", Servers: addresses, Token: token, Authority: w.authority}, "")
}

func (w *world) call(r request) result {
	r.Timeout = cmp.Or(r.Timeout, patience.Milliseconds())
	return w.driver(r)
}

// gets expects a result: numbers or entries, or the class of an error and its number, with spaces between them.
func (w *world) gets(r request, want string) result {
	w.Helper()
	got := w.call(r)
	if got.String() != want {
		w.Fatalf("%s %.100s: got %.300s (%s), want %.300s", r.Op, fmt.Sprint(r.Values), got, got.Message, want)
	}
	return got
}

func (r result) String() string {
	parts := append([]string{r.Class}, r.Entries...)
	for _, n := range r.Numbers {
		parts = append(parts, fmt.Sprint(n))
	}
	return strings.TrimSpace(strings.Join(parts, " "))
}

func appends(values ...string) request {
	return request{Op: "append", Values: values, Timeout: patience.Milliseconds()}
}

func (r request) atomically() request {
	r.Atomic = true
	return r
}

func (r request) ifLength(n uint64) request {
	r.IfLength = &n
	return r
}

func (r request) after(cursor string) request {
	r.After = cursor
	return r
}

func (r request) within(d time.Duration) request {
	r.Timeout = d.Milliseconds()
	return r
}

var length = request{Op: "length"}

func reads(start any, count int) request  { return request{Op: "read", Start: start, Count: count} }
func watches(start any) request           { return request{Op: "watch", Start: start} }
func watched(count int) request           { return request{Op: "next", Count: count} }
func trims(before int) request            { return request{Op: "trim", Start: before} }
func together(lanes ...[]request) request { return request{Op: "together", Lanes: lanes} }
