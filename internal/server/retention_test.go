package server

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testbed"
	"paxos/internal/node"
	"paxos/list"
)

// gone expects the failure for a read below first.
func (f *testServer) gone(path string, first uint64, headers ...string) {
	f.t.Helper()
	code, header, answer := f.call("GET", path, "", headers...)
	checkFailure(f.t, path, code, header, answer, 410, "trimmed", notDone, fmt.Sprintf("begins at index %d", first))
	if !strings.Contains(answer, fmt.Sprintf(`"first":%d}`, first)) {
		f.t.Errorf("%s: %s lacks first %d", path, answer, first)
	}
}

func TestATrimIsExactAndKeepsTheIndexes(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.post("/v1/list", `{"values": [0, 1, 2, 3, 4]}`)
		f.equal(f.post("/v1/trim", `{"before": 3}`), `{"first": 3}`)
		f.equal(f.get("/v1/list"), `{"from": 3, "values": [3,4], "next": 5, "length": 5, "applied": 3, "first": 3}`)
		f.equal(f.get("/v1/list?limit=1&format=ndjson"), `3`)
		f.equal(f.get("/v1/list/length"), `{"length": 5, "applied": 3, "first": 3}`)
		f.equal(f.get("/v1/list/3"), `{"index": 3, "value": 3}`)
		f.equal(f.get("/v1/list?at=4,3,5"), `{"values": [4,3,null], "length": 5, "applied": 3, "first": 3}`)
		if _, header, _ := f.call("HEAD", "/v1/list?format=ndjson", ""); header.Get("Paxos-First") != "3" {
			t.Errorf("the headers are %v", header)
		}
		if status := f.get("/v1/status"); !strings.Contains(status, `"first":3,`) {
			t.Errorf("the status is %s", status)
		}
		if metrics := f.get("/metrics"); !strings.Contains(metrics, "\npaxos_list_first_index 3\n") {
			t.Error("the metrics lack the first index")
		}
		for _, path := range []string{"/v1/list?from=2", "/v1/list?from=0&limit=0", "/v1/list?from=2&format=ndjson&consistency=local", "/v1/list/2", "/v1/list?at=4,2", "/v1/watch?from=2"} {
			f.gone(path, 3)
		}
		f.gone("/v1/watch?from=4", 3, "Last-Event-ID: 1")

		f.equal(f.post("/v1/trim", `{"before": 1}`), `{"first": 3}`)
		f.fails("POST", "/v1/trim", `{"before": 6}`, 409, "conflict", notDone, "the length is 5")
		f.equal(f.post("/v1/trim", `{"before": 5}`), `{"first": 5}`)
		f.equal(f.get("/v1/list"), `{"from": 5, "values": [], "next": 5, "length": 5, "applied": 5, "first": 5}`)
		f.equal(f.post("/proposer/client-request", `{"client_id": 1, "command_id": 1, "payload": 5}`), `{"state": [5]}`)
	})
}

func TestAPostReplacesTheWholePolicy(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		fill(t, f.engine, 5)
		f.equal(f.get("/v1/retention"), `{"max_bytes":0,"max_entries":0,"max_age_seconds":0,"first":0}`)
		const policy = `"max_bytes":1000,"max_entries":2,"max_age_seconds":60`
		f.equal(f.post("/v1/retention", `{`+policy+`}`), `{`+policy+`,"first":3}`)
		f.equal(f.get("/v1/retention?consistency=local"), `{`+policy+`,"first":3}`)
		if status := f.get("/v1/status"); !strings.Contains(status, `"retention":{`+policy+`}`) {
			t.Errorf("the status is %s", status)
		}
		f.equal(f.post("/v1/retention", `{"max_bytes": 7, "max_entries": 0}`), `{"max_bytes":7,"max_entries":0,"max_age_seconds":0,"first":3}`)
		f.equal(f.post("/v1/retention", `{}`), `{"max_bytes":0,"max_entries":0,"max_age_seconds":0,"first":3}`)
	})
}

func TestAPolicyThatWasReadCanBePostedBack(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		fill(t, f.engine, 5)
		for _, policy := range []string{`{}`, `{"max_bytes": 18446744073709551615, "max_entries": 2, "max_age_seconds": 60}`} {
			f.post("/v1/retention", policy)
			read := f.get("/v1/retention")
			f.equal(f.post("/v1/retention", read), read)
		}
		const want = `{"max_bytes":0,"max_entries":9,"max_age_seconds":0,"first":3}`
		f.equal(f.post("/v1/retention", `{"max_entries": 9, "first": 5}`), want)
		f.fails("POST", "/v1/retention", `{"first": 4}`, 400, "bad_request", notDone, "/v1/trim")
		f.equal(f.get("/v1/retention"), want)
	})
}

func TestBadTrimsAndPoliciesAreRefused(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.fails("POST", "/v1/trim", `{}`, 400, "bad_request", notDone, `expected "before"`)
		for _, body := range []string{``, `{"before": -1}`, `{"before": "1"}`, `{"before": 1.5}`, `{"first": 1}`, `{"before": 0, "before": 0}`} {
			f.fails("POST", "/v1/trim", body, 400, "bad_request", notDone, "")
		}
		for _, body := range []string{``, `{"max_bytes": "10GiB"}`, `{"max_entries": -1}`, `{"max_age": 1}`, `{"max_bytes": 1, "first": "0"}`, `{"max_age_seconds": 3153600001}`} {
			f.fails("POST", "/v1/retention", body, 400, "bad_request", notDone, "")
		}
	})
}

func TestRefusalsNameTheWayOut(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		engine := newFakeEngine()
		engine.Before = func(_ context.Context, method string) error {
			if method == "Append" {
				return node.ErrFull
			}
			return fmt.Errorf("%w: upgrade member 3", node.ErrUnsupported)
		}
		f := newTestServer(t, engine, Options{})
		f.fails("POST", "/v1/list", `{"value": 1}`, 507, "no_space", notDone, "paxos trim")
		f.fails("POST", "/v1/trim", `{"before": 0}`, 409, "conflict", notDone, "upgrade member 3")
		f.fails("POST", "/v1/retention", `{}`, 409, "conflict", notDone, "upgrade member 3")
	})
}

// trimmingWriter trims the whole list when the first part of a response is written.
type trimmingWriter struct {
	*httptest.ResponseRecorder
	engine *fakeEngine
}

func (w trimmingWriter) Write(b []byte) (int, error) {
	_, _ = w.engine.Trim(context.Background(), w.engine.View().Values()) // the test fails if it has no effect
	return w.ResponseRecorder.Write(b)
}

func TestAResponseThatIsOvertakenIsAborted(t *testing.T) {
	for _, r := range []*http.Request{
		httptest.NewRequest("GET", "http://localhost/v1/list", nil),
		httptest.NewRequest("GET", "http://localhost/v1/list?from=0&format=ndjson", nil),
		httptest.NewRequest("GET", "http://localhost/v1/watch?from=0", nil),
		httptest.NewRequest("POST", "http://localhost/proposer/client-request", strings.NewReader(`{"client_id": 1, "command_id": 1, "payload": 5}`)),
	} {
		engine := newFakeEngine()
		fill(t, engine, 30_000)
		w := trimmingWriter{httptest.NewRecorder(), engine}
		func() {
			defer func() {
				if got := recover(); got != http.ErrAbortHandler || w.Code != 200 || strings.Contains(w.Body.String(), "29999") {
					t.Errorf("%s ended with %v and status %d after %d bytes", r.URL, got, w.Code, w.Body.Len())
				}
			}()
			New(Options{Engine: engine}).Handler().ServeHTTP(w, r)
		}()
	}
}

func TestAWatchNeverSkipsWhatAPolicyTrims(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.post("/v1/retention", `{"max_entries": 1}`)
		watch, err := f.client.Get("http://" + f.addr + "/v1/watch")
		must(t, err)
		defer watch.Body.Close()
		f.post("/v1/list", `{"value": 0}`)
		in := bufio.NewReader(watch.Body)
		if line, err := in.ReadString('\n'); line != "id: 0\n" {
			t.Fatalf("%q, %v", line, err)
		}
		f.post("/v1/list", `{"values": [1, 2]}`)
		if rest, err := io.ReadAll(in); string(rest) != "data: 0\n\n" || err == nil {
			t.Errorf("the watch continues with %q, %v", rest, err)
		}
		f.gone("/v1/watch", 2, "Last-Event-ID: 0")
	})
}

// eagerEngine trims one more value after each View.
type eagerEngine struct{ *fakeEngine }

func (e eagerEngine) View() list.View {
	v := e.fakeEngine.View()
	_, _ = e.Trim(context.Background(), v.Front().First+1) // fails only at the end of the list
	return v
}

func TestAReadWithoutFromIsNotOvertakenBeforeItBegins(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		engine := newFakeEngine()
		fill(t, engine, 10)
		f := newTestServer(t, engine, Options{Engine: eagerEngine{engine}})
		var got struct {
			From, First int
			Values      []int
		}
		must(t, json.Unmarshal([]byte(f.get("/v1/list?limit=2")), &got))
		if got.From != got.First || !slices.Equal(got.Values, []int{got.From, got.From + 1}) {
			t.Errorf("got %+v", got)
		}
	})
}

// overtakingEngine trims each value as soon as it is appended.
type overtakingEngine struct{ *fakeEngine }

func (e overtakingEngine) Append(ctx context.Context, payloads [][]byte) ([]node.Placed, error) {
	placed, err := e.fakeEngine.Append(ctx, payloads)
	if err == nil {
		_, err = e.Trim(ctx, e.View().Values())
	}
	return placed, err
}

func TestTheOldEndpointSucceedsIfItsOwnValueIsTrimmed(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, nil, Options{Engine: overtakingEngine{newFakeEngine()}})
		f.equal(f.post("/proposer/client-request", `{"client_id": 1, "command_id": 1, "payload": 5}`), `{"state": []}`)
	})
}

// droppingEngine has dropped all chunks, although its View retains their values.
type droppingEngine struct{ *fakeEngine }

func (droppingEngine) Chunk(uint64) ([]byte, error) { return nil, nil }

func TestARetainedValueIsNeverReportedAsTrimmed(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		engine := newFakeEngine()
		fill(t, engine, 3000)
		f := newTestServer(t, engine, Options{Engine: droppingEngine{engine}})
		f.fails("GET", "/v1/list/5", "", 503, "unavailable", notDone, "value 5")
	})
}

func TestOnlyTheAdminTokenTrimsAndChangesTheCluster(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		changes := []string{"/v1/trim", "/v1/retention", "/v1/members", "/v1/leader"}
		const admitted = http.StatusBadRequest // the unknown parameter ends each request
		for _, c := range []struct {
			options      Options
			sent         string
			usual, admin int
		}{
			{Options{Token: "user", AdminToken: "admin"}, "admin", admitted, admitted},
			{Options{Token: "user", AdminToken: "admin"}, "user", admitted, 403},
			{Options{Token: "user", AdminToken: "admin"}, "wrong", 401, 401},
			{Options{Token: "user", AdminToken: "admin"}, "", 401, 401},
			{Options{AdminToken: "admin"}, "", admitted, 401},
			{Options{AdminToken: "admin"}, "admin", admitted, admitted},
			{Options{Token: "user"}, "user", admitted, admitted},
		} {
			f := newTestServer(t, newFakeEngine(), c.options)
			for _, rt := range routes {
				if rt.open || !strings.HasPrefix(rt.path, "/v1/") {
					continue
				}
				want := c.usual
				if rt.method == "POST" && slices.Contains(changes, rt.path) {
					want = c.admin
				}
				path := strings.Replace(rt.path, "{index}", "0", 1) + "?unknown=1"
				if code, _, answer := f.call(rt.method, path, "", asText, "Authorization: Bearer "+c.sent); code != want {
					t.Errorf("tokens %q and %q, sent %q: %s %s: %d %s; want %d", c.options.Token, c.options.AdminToken, c.sent, rt.method, path, code, answer, want)
				}
			}
		}
	})
}
