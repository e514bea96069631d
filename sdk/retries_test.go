//go:build integration

package sdk

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"paxos/internal/lab/testutil/needs"
)

// These scenarios check docs/servers/clients.md.

func aSlowLinkCarriesEachValueOnce(w *world) {
	const count, size = 300, 1000 // 3 s on this link, which is longer than an attempt may be silent
	link := w.throughWire()
	link.rate.Store(100_000)
	load := appends(slices.Repeat([]string{`"` + strings.Repeat("x", size) + `"`}, count)...)
	for i, r := range []request{load, load.atomically()} {
		w.gets(r, strings.Join(numbers(i*count, (i+1)*count), " "))
		if sent := link.sent.Swap(0); sent > count*size*3/2 {
			w.Errorf("atomic: %t: %d bytes were sent for %d bytes of values", r.Atomic, sent, count*size)
		}
		if posts := link.posts.Load(); !r.Atomic && posts < 5 {
			w.Errorf("only %d requests were sent: the batches are too large for the link", posts)
		}
	}
}

func deadIdleConnectionsAreNotTriedInTurn(w *world) {
	link := w.throughWire()
	w.gets(appends("1"), "0")
	link.uplink.Lock() // so that the reads overlap, and each needs a connection
	go func() {
		defer link.uplink.Unlock()
		_ = w.Wait(w.Context(), "as many connections as a browser opens", func() bool { return link.connections.Load() >= 6 }) // or the reads fail
	}()
	var readers [][]request
	for start := range 16 { // a browser would queue equal requests
		readers = append(readers, []request{reads(start, 0).within(patience)})
	}
	w.call(together(readers...))
	link.forget()
	w.gets(appends("2"), "1")
	if lost := link.lostPosts.Load(); lost > 2 {
		w.Errorf("%d attempts used dead connections", lost)
	}
	w.listIs("1 2")
}

func aShortDeadlineReachesTheSecondServer(w *world) {
	w.throughWire()
	w.gets(appends("1"), "0") // a runtime loads its HTTP client at the first request, which on a busy machine takes much of the deadline
	frozen := w.listen("127.0.0.1:0").Addr().String()
	for _, r := range []request{appends("1"), length, reads(0, 0), trims(0)} {
		second := w.newWire()
		w.open([]string{frozen, second.address}, token)
		// Whether the answer comes in time depends on the machine.
		if got := w.call(r.within(2 * time.Second)); second.sent.Load() == 0 {
			w.Errorf("%s: the second server was not asked: %s", r.Op, got.Message)
		}
	}
}

// A quick failure at one server must not make the client forget how long the other one needs.
func aShortDeadlineStillWaitsForASlowServer(w *world) {
	slow := w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if r.Method != http.MethodOptions {
				time.Sleep(1500 * time.Millisecond) // more than a third of the deadline
			}
			proxy.ServeHTTP(out, r)
		})
	})
	failing := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer failing.Close()
	w.open(append(slow, failing.Listener.Addr().String()), token)
	w.gets(length.within(4400*time.Millisecond), "0")
}

// The loop of a conditional writer: its quick reads must not make it forget that appends are slow.
func quickReadsDoNotHurrySlowAppends(w *world) {
	var attempts atomic.Int64
	w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		return http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				if r.URL.Path == "/v1/list" {
					attempts.Add(1)
				}
				time.Sleep(700 * time.Millisecond)
			}
			proxy.ServeHTTP(out, r)
		})
	})
	w.gets(appends("1"), "0")
	w.gets(length, "1")
	attempts.Store(0)
	// Whether the answer comes in time depends on the machine.
	if w.call(appends("2").within(time.Second)); attempts.Load() > 1 {
		w.Errorf("the append took %d attempts, of which none had enough time", attempts.Load())
	}
}

func eachAddressOfANameIsTried(w *world) {
	needs.Linux(w, "several loopback addresses")
	host, port, err := net.SplitHostPort(w.Address(1))
	must(w, err)
	const refusing, frozen = "127.0.0.2", "127.0.0.3"
	w.listen(net.JoinHostPort(frozen, port))
	w.gets(request{Op: "open", Servers: []string{"list.test:" + port}, Hosts: []string{refusing, frozen, host}, Token: token}, "")
	w.gets(appends("1"), "0")
	w.gets(reads(0, 0), "0=1")
}

func aCutResponseTeachesNothing(w *world) {
	values := numbers(100, 125) // each number has several digits, so that a cut would change it
	w.gets(appends(values...), strings.Join(numbers(0, 25), " "))
	w.gets(trims(23), "23")
	retained := entries(23, values[23:])
	link := w.newWire()
	for _, step := range []struct {
		cut     cut
		request request
		want    string
	}{
		{cut{"HTTP/1.1 200", -1}, length, "25"},
		{cut{"Paxos-Cluster: ", 4}, length, "25"},
		{cut{"Paxos-Founding: ", 4}, length, "25"},
		{cut{`"length": `, 1}, length, "25"},
		{cut{"Paxos-Cluster: ", 4}, reads("first", 0), retained},
		{cut{"Paxos-First: ", 1}, reads("first", 0), retained},
		{cut{"Paxos-Length: ", 1}, reads("first", 0), retained},
		{cut{"123\n", 2}, reads("first", 0), retained},
		{cut{"Paxos-Founding: ", 4}, watched(2), retained},
		{cut{"data: ", 2}, watched(2), retained},
		{cut{"Paxos-Cluster: ", 4}, reads(0, 0), "trimmed 23"},
		{cut{`"code":"trimmed"`, 0}, reads(0, 0), "trimmed 23"},
		{cut{"Paxos-Cluster: ", 4}, appends("1").ifLength(0), "condition failed 25"},
		{cut{`"code":"condition_failed"`, 0}, appends("1").ifLength(0), "condition failed 25"},
	} {
		w.Logf("%s is cut at %q", step.request.Op, step.cut.text)
		w.open([]string{link.address}, token)
		w.gets(watches(23), "") // it sends nothing before its first entry is wanted
		link.cut.Store(&step.cut)
		w.gets(step.request, step.want)
		if link.cut.Load() != nil {
			w.Fatal("no response was cut")
		}
		w.gets(length, "25")
	}
}
