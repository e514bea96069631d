//go:build integration

package sdk

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/chromium"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

type scenario struct {
	name    string
	servers int
	tls     bool
	except  []string // the languages whose platform does not allow it
	run     func(*world)
}

var scenarios = []scenario{
	{name: "values", servers: 1, run: valuesComeBackExactly},
	{name: "batches", servers: 1, run: longBatchesKeepTheirOrder},
	{name: "conditions", servers: 1, run: conditionsDecide},
	{name: "refusals", servers: 1, run: aRefusedValueFailsOnlyItsCall},
	{name: "kills", servers: 3, run: killsLoseAndRepeatNothing},
	{name: "frozen server", servers: 3, run: aFrozenServerIsLeft},
	{name: "lost responses", servers: 3, run: lostResponsesRepeatNothing},
	{name: "storm", servers: 1, run: everyOutcomeIsTrueInAStorm},
	{name: "eviction", servers: 1, run: anEvictedSessionContinuesOnlyIfThatIsSafe},
	{name: "deadlines", servers: 3, run: aDeadlineReportsWhetherAValueMayFollow},
	{name: "trims", servers: 1, run: noTrimmedValueIsSkipped},
	{name: "restore", servers: 1, run: aRestoreIsNoticed},
	{name: "cursors", servers: 1, run: aCursorContinuesOnlyInItsOwnList},
	{name: "saved session", servers: 1, run: aSavedSessionRepeatsNothing, except: []string{golang}}, // Go's has no text
	{name: "unusable session", servers: 1, run: anUnusableSessionIsNeverRenewed, except: []string{golang}},
	{name: "ended watch", servers: 1, run: aWaitingWatchCanBeEnded},
	{name: "slow link", servers: 1, run: aSlowLinkCarriesEachValueOnce},
	{name: "dead connections", servers: 1, run: deadIdleConnectionsAreNotTriedInTurn},
	{name: "short deadline", servers: 1, run: aShortDeadlineReachesTheSecondServer},
	{name: "slow server", servers: 1, run: aShortDeadlineStillWaitsForASlowServer},
	{name: "slow appends", servers: 1, run: quickReadsDoNotHurrySlowAppends},
	{name: "empty watches", servers: 1, run: aServerThatEndsEachWatchIsLeft},
	{name: "silent watch", servers: 1, run: aSilentWatchWithAShortTimeoutMovesOn},
	{name: "balancer", servers: 1, run: aBalancerWithAFrozenServerIsPassed},
	{name: "limit of a proxy", servers: 1, run: aProxysLimitFailsOnlyItsCall},
	{name: "lost query", servers: 1, run: anAnswerToAnotherQueryIsPassedOver},
	{name: "one name", servers: 1, run: eachAddressOfANameIsTried, except: []string{node, nodeFetch, browser}}, // the platform chooses the address
	{name: "cut responses", servers: 1, run: aCutResponseTeachesNothing},
	{name: "TLS and tokens", servers: 1, tls: true, run: onlyTheRightTokenIsServed},
	{name: "tokens", servers: 1, run: onlyTheRightTokenIsServed},
}

func TestEveryClientPassesEveryScenario(t *testing.T) {
	needs.LongRun(t)
	binary := filepath.Join(t.TempDir(), "paxos")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-w", "-o", binary, "paxos/cmd/paxos").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	tools := kit{binary, followRecipe(t)}
	var running sync.WaitGroup // scenarios mostly wait, so more run at a time than t.Parallel allows
	running.Go(func() {
		t.Run("own tests", func(t *testing.T) { runOwnTests(t, tools) })
		t.Run("outbox", func(t *testing.T) { theRelaySendsEachEventOnce(t, tools) })
		t.Run("two outboxes", func(t *testing.T) { renewCountsOnlyItsOwnEvents(t, tools) })
		for _, h := range hosts {
			t.Run("under "+h.name, func(t *testing.T) { h.keepsEachValue(t, tools) })
		}
	})
	for _, l := range languages {
		running.Go(func() {
			t.Run(l.name, func(t *testing.T) {
				if l.name == browser {
					b := chromium.Start(t, tools.authority)
					t.Run("page", func(t *testing.T) { theServersPageOpensWithTLSAndAReadToken(t, tools, b) })
					l = inTabsOf(b)
				}
				for _, s := range scenarios {
					if !slices.Contains(s.except, l.name) {
						t.Run(s.name, func(t *testing.T) { s.run(newWorld(t, tools, s, l)) })
					}
				}
			})
		})
	}
	running.Wait()
}

// runOwnTests runs the tests of what only one language has, with a real server.
func runOwnTests(t *testing.T, tools kit) {
	for _, command := range [][]string{
		{"python3", "-B", "-W", "error::ResourceWarning", "-m", "unittest", "discover", "-s", "python", "-p", "test_*.py"},
		{"node", "javascript/test/client.test.js"},
		{"node", "javascript/test/client.test.js", "fetch"},
	} {
		t.Run(command[0], func(t *testing.T) {
			needs.Interpreter(t, command[0])
			w := newWorld(t, tools, scenario{servers: 1}, languages[0])
			// The limit is for a hang. Beside all scenarios on a busy machine, such a suite takes minutes.
			ctx, cancel := context.WithTimeout(t.Context(), 10*patience)
			defer cancel()
			cmd := ensure.Tied(t, exec.CommandContext(ctx, command[0], command[1:]...))
			cmd.Env = w.environment()
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}

// entries returns values as a read from index first reports them.
func entries(first int, values []string) string {
	var all []string
	for i, v := range values {
		all = append(all, fmt.Sprintf("%d=%s", first+i, v))
	}
	return strings.Join(all, " ")
}

// numbers returns the integers in [from, to).
func numbers(from, to int) (all []string) {
	for n := from; n < to; n++ {
		all = append(all, strconv.Itoa(n))
	}
	return all
}

func valuesComeBackExactly(w *world) {
	values := []string{
		`{"user":"ada","tags":[1,2.5,true]}`, `null`, `""`, `9007199254740993`, `{"n":[-123456789012345678901234567890]}`,
		`"9007199254740993"`, `"a\"9007199254740993\\"`, `0.1234567890123456`, `"é☃😀\nid:7"`,
	}
	w.gets(reads("first", 0), "")
	for i, v := range values {
		w.gets(appends(v), strconv.Itoa(i))
	}
	w.listIs(strings.Join(values, " "))
	w.gets(reads(0, 0), entries(0, values))
	w.gets(reads(3, 2), entries(3, values[3:5]))
	w.gets(reads(100, 0), "")
	w.gets(length, strconv.Itoa(len(values)))
	w.gets(watches(0), "")
	w.gets(watched(len(values)), entries(0, values))
}

func longBatchesKeepTheirOrder(w *world) {
	values := numbers(0, 2500)
	for i := range 100 { // together longer than a request
		values = append(values, fmt.Sprintf(`"%d%s"`, i, strings.Repeat("☃", 5000)))
	}
	w.gets(appends(values...), strings.Join(numbers(0, len(values)), " "))
	w.gets(reads(0, 0), entries(0, values))
}

func conditionsDecide(w *world) {
	w.gets(appends("1", "2").atomically(), "0 1")
	w.gets(appends("3").ifLength(0), "condition failed 2")
	w.gets(appends("4", "5").ifLength(1), "condition failed 2")
	w.gets(appends("6").ifLength(2), "2")
	rivals := w.call(together(slices.Repeat([][]request{{appends("7").ifLength(3)}}, 8)...))
	if got := fmt.Sprint(rivals.Lanes); strings.Count(got, "[3]") != 1 || strings.Count(got, "condition failed 4") != 7 {
		w.Errorf("rivals got %s", got)
	}
	w.gets(appends("8"), "4")
	w.listIs("1 2 6 7 8")
}

func aRefusedValueFailsOnlyItsCall(w *world) {
	text := func(bytes int) string { return `"` + strings.Repeat("x", bytes) + `"` }
	good := slices.Repeat([]request{appends("1")}, 5)
	got := w.call(together(good, []request{appends("1"), appends(text(20_000))}, good, good))
	if all := fmt.Sprint(got.Lanes); got.Lanes[1][1].Code != "too_large" || strings.Count(all, "not done") != 1 {
		w.Errorf("got %s", all)
	}
	w.gets(appends("2", text(20_000)).atomically(), "not done")
	w.gets(appends(text(1_100_000)), "not done") // the server does not read the body
	w.gets(appends("3"), "16")
}

func killsLoseAndRepeatNothing(w *world) {
	w.gets(appends("0"), "0")
	w.gets(watches(0), "")
	w.gets(watched(1), "0=0")
	want := []string{"0"}
	for _, victim := range []int{w.leader(), 1, 2, 3} {
		const lanes, steps = 8, 25
		load := make([][]request, lanes)
		for n := range lanes * steps {
			load[n/steps] = append(load[n/steps], appends(strconv.Itoa(len(want)+n)))
		}
		var killing sync.WaitGroup
		killing.Go(func() {
			ctx, cancel := context.WithTimeout(w.Context(), patience)
			defer cancel()
			for s := (servers.Status{}); ctx.Err() == nil && s.Length < uint64(len(want)+lanes); {
				s, _ = w.Status(ctx, victim) // without a pause, so that the kill meets the load
			}
			w.Process(victim).Kill()
		})
		got := w.call(together(load...))
		killing.Wait()
		want = append(want, make([]string, lanes*steps)...)
		for i, lane := range got.Lanes {
			for j, step := range lane {
				if step.Class != "" || int(step.Numbers[0]) >= len(want) || j > 0 && step.Numbers[0] < lane[j-1].Numbers[0] {
					w.Fatalf("thread %d got %s (%s)", i, lane, step.Message)
				}
				want[step.Numbers[0]] = load[i][j].Values[0]
			}
		}
		first := len(want) - lanes*steps
		w.gets(watched(lanes*steps), entries(first, want[first:]))
		must(w, w.Start(victim))
		w.leader()
	}
	w.listIs(strings.Join(want, " "))
}

func aFrozenServerIsLeft(w *world) {
	leader := w.leader()
	addresses := w.Addresses()
	w.open(append(addresses[leader-1:], addresses[:leader-1]...), token)
	w.gets(appends("1"), "0")
	w.gets(watches(0), "")
	w.gets(watched(1), "0=1")
	must(w, w.Process(leader).Pause())
	w.gets(appends("2"), "1")
	w.gets(watched(1), "1=2")
	must(w, w.Process(leader).Resume()) // it finds the first attempt in its socket
	w.leader()
	w.gets(appends("3"), "2")
	w.listIs("1 2 3")
}

func lostResponsesRepeatNothing(w *world) {
	network := w.throughLossyNetwork()
	for _, step := range []struct {
		path    string
		request request
		want    string
	}{
		{"/v1/sessions", appends("1"), "0"},
		{"/v1/list", appends("1"), "1"},
		{"/v1/list", appends("2", "3"), "2 3"},
		{"/v1/list", appends("4", "5").ifLength(4), "4 5"}, // not failed by its own first attempt
		{"/v1/list", appends("6").ifLength(0), "condition failed 6"},
		{"/v1/list", appends("7", "8").atomically(), "6 7"},
		{"/v1/trim", trims(1), "1"},
	} {
		network.lose(4, step.path, nil)
		w.gets(step.request, step.want)
	}
	w.listIs("1 2 3 4 5 7 8")
}

// Impatient callers share requests with patient ones. One thread waits long, so that some appends succeed on any machine.
func everyOutcomeIsTrueInAStorm(w *world) {
	settle := w.throughStorm()
	const lanes, steps = 6, 40
	load := make([][]request, lanes)
	for n := range lanes * steps {
		r := appends(strconv.Itoa(n))
		if lane := n / steps; lane > 0 || n%4 > 0 {
			r = r.within(time.Duration(2+n%7*lane*3) * time.Millisecond)
		}
		load[n/steps] = append(load[n/steps], r)
	}
	got := w.call(together(load...))
	settle()
	list := w.list()
	if unique := slices.Compact(slices.Sorted(slices.Values(list))); len(unique) < len(list) || len(list) < steps/4 {
		w.Fatalf("the list has %d values, of which %d differ", len(list), len(unique))
	}
	for i, lane := range got.Lanes {
		for j, step := range lane {
			r := load[i][j]
			at := slices.Index(list, r.Values[0])
			if step.Class == "" && at != int(step.Numbers[0]) || step.Class == "not done" && at >= 0 ||
				step.Class != "" && r.Timeout == patience.Milliseconds() {
				w.Errorf("value %s is at %d, but its call returned %s (%s)", r.Values[0], at, step, step.Message)
			}
		}
	}
}

func anEvictedSessionContinuesOnlyIfThatIsSafe(w *world) {
	w.gets(appends("1"), "0")
	w.gets(appends("2").ifLength(1), "1")
	must(w, w.evict())
	if w.language == browser {
		time.Sleep(time.Second) // it counts as idle after that
	}
	w.gets(appends("3"), "2")
	w.gets(appends("4").ifLength(3), "3")

	network := w.throughLossyNetwork()
	for _, r := range []request{appends("5"), appends("6", "7").atomically()} {
		network.lose(1, "/v1/list", func() {
			if err := w.evict(); err != nil {
				w.Error(err)
			}
		})
		w.gets(r, "unknown")
	}
	w.gets(appends("8"), "7")
	w.listIs("1 2 3 4 5 6 7 8")
}

func aDeadlineReportsWhetherAValueMayFollow(w *world) {
	w.gets(appends("1"), "0")
	for i := 1; i <= w.Count(); i++ {
		must(w, w.Process(i).Pause())
	}
	possible := []string{"1 3 5"}
	switch got := w.call(appends("2").within(2 * time.Second)); {
	case got.Class == "unknown":
		possible = append(possible, "1 2 3 5", "1 3 2 5", "1 3 5 2")
	case got.Class != "not done" || w.language != browser: // which may have been idle, and then asks for its session first
		w.Fatalf("got %s (%s)", got, got.Message)
	}
	w.gets(length.within(100*time.Millisecond), "not done")
	for i := 1; i <= w.Count(); i++ {
		must(w, w.Process(i).Resume())
	}
	if got := w.call(appends("3")); got.Class != "" {
		w.Fatal(got.Message)
	}

	for i := 1; i <= w.Count(); i++ {
		w.Process(i).Kill()
	}
	w.open(w.Addresses(), token)
	w.gets(appends("4").within(200*time.Millisecond), "not done")
	must(w, w.StartAll())
	if got := w.call(appends("5")); got.Class != "" {
		w.Fatal(got.Message)
	}
	w.leader()
	if got := strings.Join(w.list(), " "); !slices.Contains(possible, got) {
		w.Errorf("the list is %s", got)
	}
}

func noTrimmedValueIsSkipped(w *world) {
	w.gets(appends("0", "1", "2", "3"), "0 1 2 3")
	w.gets(trims(2), "2")
	w.gets(trims(5), "not done")
	w.gets(reads(1, 0), "trimmed 2")
	w.gets(reads("first", 0), "2=2 3=3")
	w.gets(watches(0), "")
	w.gets(watched(1), "trimmed 2")
	w.gets(watches("first"), "")
	w.gets(watched(2), "2=2 3=3")
	w.post("/v1/retention", `{"max_entries": 1}`)
	w.gets(appends("4", "5", "6").atomically(), "4 5 6")
	w.gets(watched(1), "trimmed 6")

	// A watch that has begun on an empty list must not begin again at a later first value.
	w.gets(trims(7), "7")
	var once sync.Once
	w.through(func(proxy *httputil.ReverseProxy) http.Handler {
		proxy.ModifyResponse = func(r *http.Response) (err error) {
			if r.Request.Method == http.MethodGet {
				once.Do(func() { _, err = w.send(http.MethodPost, "/v1/list", `{"values": [7, 8, 9], "atomic": true}`) })
			}
			return err
		}
		return proxy
	})
	w.gets(watches("first"), "")
	w.gets(watched(1), "trimmed 9")
}

func aRestoreIsNoticed(w *world) {
	w.gets(appends("1"), "0")
	backup, err := w.send(http.MethodGet, "/v1/backup", "")
	must(w, err)
	w.gets(appends("2"), "1")
	w.gets(watches(1), "")
	w.gets(watched(1), "1=2")
	w.restore(backup)
	w.post("/v1/list", `{"values": [8, 9]}`)
	for _, r := range []request{appends("3"), appends("3").ifLength(3), reads(2, 0), length, trims(1), watched(1)} {
		w.gets(r, "other cluster")
	}
	w.open(w.Addresses(), token)
	w.gets(appends("4"), "3")
	w.listIs("1 8 9 4")
}

func onlyTheRightTokenIsServed(w *world) {
	w.gets(appends("1"), "0")
	w.gets(appends("2"), "1")
	w.gets(watches(1), "")
	w.gets(watched(1), "1=2")
	w.open(w.Addresses(), "guess")
	for _, r := range []request{appends("3"), reads(0, 0), trims(1)} {
		if got := w.gets(r, "not done"); got.Code != "unauthorized" {
			w.Errorf("%s: %s", r.Op, got.Message)
		}
	}
	w.open(w.Addresses(), readToken)
	w.gets(reads(0, 0), "0=1 1=2")
	w.gets(watches(1), "")
	w.gets(watched(1), "1=2")
	for _, r := range []request{appends("3"), trims(1)} {
		if got := w.gets(r, "not done"); got.Code != "forbidden" {
			w.Errorf("%s: %s", r.Op, got.Message)
		}
	}
	// The certificate is only for the address. A browser does not tell a page why it has refused one.
	if w.authority != "" && w.language != browser {
		w.open([]string{strings.Replace(w.Address(1), "127.0.0.1", "localhost", 1)}, token)
		if got := w.gets(appends("3"), "not done"); !strings.Contains(got.Message, "cert") {
			w.Error(got.Message)
		}
	}
	w.listIs("1 2")
}
