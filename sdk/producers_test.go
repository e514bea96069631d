//go:build integration

package sdk

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"regexp"
	"slices"
	"strings"

	"paxos/protocol"
)

var opensSession = request{Op: "session"}

func appendsIn(session string, values ...string) request {
	return request{Op: "resume", Session: session, Values: values, Timeout: patience.Milliseconds()}
}

// openSession returns the texts of a new session, by the number of its next value.
func (w *world) openSession() func(next int) string {
	w.Helper()
	text := w.gets(opensSession, "").Session
	if !regexp.MustCompile(`^\d+:1@[0-9a-f]{16}\.[0-9a-f]{16}$`).MatchString(text) {
		w.Fatalf("the session is %q, which the other languages cannot read", text)
	}
	return func(next int) string { return strings.Replace(text, ":1@", fmt.Sprintf(":%d@", next), 1) }
}

func (w *world) getsSession(r request, want string) {
	w.Helper()
	if got := w.gets(r, "").Session; got != want {
		w.Fatalf("the next session is %q, want %q", got, want)
	}
}

func (w *world) getsRemedy(r request, class, remedy string) {
	w.Helper()
	if got := w.gets(r, class).Message; !strings.Contains(got, remedy) || strings.Contains(got, "nonce") {
		w.Fatalf("the error is %q, want the remedy %q", got, remedy)
	}
}

func aSavedSessionRepeatsNothing(w *world) {
	at := w.openSession()
	w.getsSession(appendsIn(at(1)+"\n"), at(1))
	w.getsSession(appendsIn(at(1), "1", "2"), at(3))
	w.gets(appends("0"), "2") // in the client's own session

	w.Process(1).Kill()
	must(w, w.Start(1))
	network := w.throughLossyNetwork()
	w.getsSession(appendsIn(at(1), "1", "2", "3"), at(4)) // a longer retry
	w.getsSession(appendsIn(at(1), "1"), at(2))           // a shorter one
	network.lose(3, "/v1/list", nil)
	w.getsSession(appendsIn(at(2), "2", "3", "4"), at(5))
	rivals := w.call(together(slices.Repeat([][]request{{appendsIn(at(5), "5", "6")}}, 4)...))
	for _, lane := range rivals.Lanes {
		if lane[0].Session != at(7) {
			w.Errorf("a rival got %q (%s)", lane[0].Session, lane[0].Message)
		}
	}
	w.listIs("1 2 0 3 4 5 6")

	w.gets(trims(7), "7")
	w.getsRemedy(appendsIn(at(5), "5", "6"), "unknown", "mark the first 2 as sent and continue with "+at(7))

	var long []string // together longer than a request
	for i := range protocol.SessionWindow {
		long = append(long, fmt.Sprintf(`"%01100d"`, i))
	}
	tooLarge := `"` + strings.Repeat("x", 20_000) + `"`
	w.getsRemedy(appendsIn(at(7), append(slices.Clone(long[:600]), tooLarge)...), "unknown", "--max-value")
	w.getsSession(appendsIn(at(7), long...), at(7+len(long)))
	w.listIs(strings.Join(long, " "))
}

func anUnusableSessionIsNeverRenewed(w *world) {
	const end = 3 + protocol.SessionWindow
	at := w.openSession()
	withoutCluster, cluster, _ := strings.Cut(at(1), "@")
	for _, garbled := range []string{"", at(0), at(1)[:len(at(1))-1], at(1) + "0", withoutCluster + "@", "1@" + cluster} {
		w.getsRemedy(appendsIn(garbled, "0"), "bad argument", "the whole text")
	}
	w.getsSession(appendsIn(at(1), "1", "2"), at(3))
	w.getsRemedy(appendsIn(at(1), "1", "0", "0"), "unknown", "the same values in the same order")
	w.getsRemedy(appendsIn(at(9), "0"), "unknown", "text was altered")
	w.getsRemedy(appendsIn(at(3), numbers(3, end+1)...), "bad argument", "save the session between batches")
	w.getsSession(appendsIn(at(3), numbers(3, end)...), at(end))
	w.getsRemedy(appendsIn(at(1), "0", "0"), "unknown", "mark the first 2 as sent and continue with "+at(3))

	backup, err := w.send(http.MethodGet, "/v1/backup", "")
	must(w, err)
	must(w, w.evict())
	w.getsRemedy(appendsIn(at(end), "0"), "unknown", "send the others in a new session")
	w.listIs(strings.Join(numbers(1, end), " "))

	w.restore(backup)
	w.open(w.Addresses(), token)
	for range 2 { // before and after the client has learned its cluster
		w.getsRemedy(appendsIn(at(end), "0"), "other cluster", "after a restore")
		w.gets(length, fmt.Sprint(end-1))
	}

	w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		proxy.ModifyResponse = func(r *http.Response) error {
			r.Header.Del("Paxos-Cluster")
			r.Header.Del("Paxos-Founding")
			return nil
		}
		return proxy
	})
	w.getsRemedy(opensSession, "not done", "a proxy must pass on")
}
