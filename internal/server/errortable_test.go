package server

import (
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/protocol"
)

// provocation causes an error in the way that a row of the table in docs/reference/http-api.md describes.
type provocation struct {
	code string
	when string // a part of the row's last column
	// prepare returns a server, and the request to which that returns the error.
	prepare func(t *testing.T) (*testServer, badRequest)
}

type badRequest struct {
	line, body string // line is the method and the path
	headers    []string
	mentions   string // a part of the response's body, or of a header as "Name: value"
}

// withoutMajority returns the leader of two servers, after the other one has crashed.
func withoutMajority(t *testing.T, limits Limits) *testServer {
	c := startCluster(t, 2, clusterOptions{limits: limits})
	leader, follower := c.roles()
	leader.post("/v1/list", `{"value": 0}`)
	c.cutPower(follower)
	return leader.testServer
}

// openSession returns the id of the session that a body names.
func (f *testServer) openSession(body string) string {
	f.t.Helper()
	return regexp.MustCompile(`[0-9]+`).FindString(f.post("/v1/sessions", body))
}

// inSession opens a session, and returns a function that makes the body of an append in it.
func (f *testServer) inSession() func(seq int, values string) string {
	client := f.openSession(`{}`)
	return func(seq int, values string) string {
		return fmt.Sprintf(`{"client": %s, "seq": %d, "values": [%s]}`, client, seq, values)
	}
}

// zeros returns n values for a batch.
func zeros(n int) string { return "0" + strings.Repeat(",0", n-1) }

// appending returns the request that appends a body.
func appending(body string) badRequest { return badRequest{line: "POST /v1/list", body: body} }

// refusedBy returns the preparation for a request that the front end refuses by itself.
func refusedBy(o Options, r badRequest) func(*testing.T) (*testServer, badRequest) {
	return func(t *testing.T) (*testServer, badRequest) { return newTestServer(t, newFakeEngine(), o), r }
}

// refusedByEngine returns the preparation for a request that a new real engine refuses.
func refusedByEngine(r badRequest) func(*testing.T) (*testServer, badRequest) {
	return func(t *testing.T) (*testServer, badRequest) { return soleServer(t, clusterOptions{}), r }
}

// refusedByCheck returns the preparation for a request that all members must permit, while one has never run.
func refusedByCheck(line, body string) func(*testing.T) (*testServer, badRequest) {
	return func(t *testing.T) (*testServer, badRequest) {
		f := soleServer(t, clusterOptions{})
		f.post("/v1/list", `{"value": 0}`) // a trim that drops nothing always succeeds
		f.post("/v1/members", `{"add": "127.0.0.1:1"}`)
		return f, badRequest{line: line, body: body, mentions: "has never reported its version"}
	}
}

var bothTokens = Options{Token: "user", AdminToken: "admin"}

var provocations = []provocation{
	{"bad_request", "place of the error", refusedBy(Options{}, badRequest{line: "POST /v1/list", body: `{"value": [1 2]}`, mentions: "at byte 13"})},
	{"unauthorized", "missing", refusedBy(bothTokens, badRequest{line: "GET /v1/list"})},
	{"unauthorized", "wrong", refusedBy(bothTokens, badRequest{line: "GET /v1/list", headers: []string{"Authorization: Bearer other"}})},
	{"forbidden", "admin token", refusedBy(bothTokens, badRequest{line: "POST /v1/trim", body: `{"before": 0}`, headers: []string{"Authorization: Bearer user"}})},
	{"forbidden", "read token", refusedBy(Options{ReadToken: "reader"}, badRequest{line: "GET /v1/backup", headers: []string{"Authorization: Bearer reader"}})},
	{"forbidden", "web page", refusedBy(Options{}, badRequest{line: "POST /v1/list", body: `{"value": 1}`, headers: []string{"Origin: http://page.example"}})},
	{"not_found", "path", refusedBy(Options{}, badRequest{line: "GET /v1/nothing"})},
	{"not_found", "entry", refusedBy(Options{}, badRequest{line: "GET /v1/list/0"})},
	{"method_not_allowed", "`Allow`", refusedBy(Options{}, badRequest{line: "DELETE /v1/list", mentions: "Allow: GET, HEAD, POST"})},
	{"out_of_turn", "gap", func(t *testing.T) (*testServer, badRequest) {
		f := soleServer(t, clusterOptions{})
		return f, appending(f.inSession()(2, "1"))
	}},
	{"conflict", "another value", func(t *testing.T) (*testServer, badRequest) {
		f := soleServer(t, clusterOptions{})
		body := f.inSession()
		f.post("/v1/list", body(1, "1"))
		return f, appending(body(1, "2"))
	}},
	{"conflict", "members", refusedByEngine(badRequest{line: "POST /v1/members", body: `{"remove": 1}`})},
	{"conflict", "leader", refusedByEngine(badRequest{line: "POST /v1/leader", body: `{"to": 9}`})},
	{"conflict", "beyond the end", refusedByEngine(badRequest{line: "POST /v1/trim", body: `{"before": 1}`})},
	{"conflict", "first trim", refusedByCheck("POST /v1/trim", `{"before": 1}`)},
	{"conflict", "policy", refusedByCheck("POST /v1/retention", `{"max_entries": 1}`)},
	{"conflict", "atomic append", refusedByCheck("POST /v1/list", `{"values": [1, 2], "atomic": true}`)},
	{"other_cluster", "another cluster", refusedBy(Options{}, badRequest{line: "GET /v1/list", headers: []string{"Paxos-Cluster: 0123456789abcdef"}})},
	{"session_expired", "does not know the session", refusedByEngine(appending(`{"client": 99, "seq": 1, "value": 1}`))},
	{"forgotten", "long ago", func(t *testing.T) (*testServer, badRequest) {
		f := soleServer(t, clusterOptions{})
		body := f.inSession()
		f.post("/v1/list", body(1, "0"))
		f.post("/v1/list", body(2, zeros(protocol.SessionWindow)))
		return f, appending(body(1, "0"))
	}},
	{"trimmed", "first retained index", func(t *testing.T) (*testServer, badRequest) {
		f := soleServer(t, clusterOptions{})
		f.post("/v1/list", `{"values": [1, 2]}`)
		f.post("/v1/trim", `{"before": 1}`)
		return f, badRequest{line: "GET /v1/list/0", mentions: `"first":1`}
	}},
	{"trimmed", "large values", func(t *testing.T) (*testServer, badRequest) {
		f := soleServer(t, clusterOptions{limits: Limits{ValueBytes: MaxValueBytes}})
		retried := f.inSession()(1, "0")
		f.post("/v1/list", retried)
		f.post("/v1/list", `{"value": "`+strings.Repeat("x", protocol.MaxPayload)+`"}`)
		f.post("/v1/list", `{"values": [`+zeros(protocol.ChunkEntries)+`]}`)
		f.post("/v1/trim", fmt.Sprintf(`{"before": %d}`, protocol.ChunkEntries+2))
		// The leader drops a chunk with the data of a large value some time after the trim.
		eventually(t, func() bool { return f.server.engine.View().Front().Floor > 0 })
		return f, appending(retried)
	}},
	{"condition_failed", "`if_length`", refusedByEngine(badRequest{line: "POST /v1/list", body: `{"value": 1, "if_length": 5}`, mentions: `"length":0`})},
	{"too_large", "value", refusedBy(Options{}, appending(`{"value": "`+strings.Repeat("x", protocol.MaxPayload)+`"}`))},
	{"too_large", "body", refusedBy(Options{Limits: Limits{BodyBytes: 10}}, appending(`{"value": 1}`))},
	{"unsupported_media_type", "`Content-Type`", refusedBy(Options{}, badRequest{line: "POST /v1/values", body: "1", mentions: "text/plain"})},
	{"busy", "`Retry-After`", func(t *testing.T) (*testServer, badRequest) {
		f := withoutMajority(t, Limits{Appends: 1})
		waiting := f.dial()
		waiting.send(postOf(`{"value": 1}`))
		eventually(t, func() bool { return f.server.appends.used.Load() == 1 })
		return f, badRequest{line: "POST /v1/list", body: `{"value": 2}`, mentions: "Retry-After: 1"}
	}},
	{"busy", "log shippers", func(t *testing.T) (*testServer, badRequest) {
		f := withoutMajority(t, Limits{Appends: 1})
		f.dial().send(postOf(`{"value": 1}`))
		eventually(t, func() bool { return f.server.appends.used.Load() == 1 })
		return f, badRequest{line: "POST /v1/values", body: "2", headers: []string{asText}, mentions: "Retry-After: 1"}
	}},
	{"internal", "", func(t *testing.T) (*testServer, badRequest) {
		fault := errors.New("surprise") // no request causes this in a correct engine
		return newTestServer(t, failing(&fault), Options{}), appending(`{"value": 1}`)
	}},
	{"timeout", "no majority in time", func(t *testing.T) (*testServer, badRequest) {
		return withoutMajority(t, Limits{}), badRequest{line: "POST /v1/list?timeout=1s", body: `{"value": 1}`}
	}},
	{"unavailable", "no leader for a read", func(t *testing.T) (*testServer, badRequest) {
		return withoutMajority(t, Limits{}), badRequest{line: "GET /v1/list?timeout=50ms", mentions: "Retry-After: 1"}
	}},
	{"unavailable", "cut off", func(t *testing.T) (*testServer, badRequest) {
		f := withoutMajority(t, Limits{})
		eventually(t, func() bool { return f.server.cutOff() != nil })
		return f, appending(`{"value": 1}`)
	}},
	{"unavailable", "stopping", func(t *testing.T) (*testServer, badRequest) {
		s := startCluster(t, 1, clusterOptions{}).servers[0]
		must(t, s.node.Stop())
		return s.testServer, appending(`{"value": 1}`)
	}},
	{"unavailable", "too many connections", func(t *testing.T) (*testServer, badRequest) {
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{Connections: 1}})
		f.watchBody("?from=0")
		return f, badRequest{line: "GET /v1/list", mentions: "too many connections"}
	}},
	{"damaged", "damaged part", func(t *testing.T) (*testServer, badRequest) {
		e := newFakeEngine()
		fill(t, e, 2*protocol.ChunkEntries)
		return newTestServer(t, e, Options{Engine: withoutFirstChunk{e}}), badRequest{line: "GET /v1/list/0"}
	}},
	{"no_space", "nearly full", func(t *testing.T) (*testServer, badRequest) {
		f := soleServer(t, clusterOptions{engine: engine.Options{ReserveBytes: math.MaxInt64 / 4}})
		eventually(t, func() bool { return strings.Contains(f.get("/v1/status"), `"full":true`) })
		return f, appending(`{"value": 1}`)
	}},
}

// errorRow matches a row of the table of errors: the status, the code, the first word of the outcome, and when.
var errorRow = regexp.MustCompile("^\\| ([0-9]{3}) \\| `(\\w+)` \\| (\\w+)[^|]*\\|(.*)\\|$")

func TestEachErrorInTheManualCanBeProvoked(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/http-api.md")
	must(t, err)
	_, table, _ := strings.Cut(string(page), "| status | code | outcome | when |\n| --- | --- | --- | --- |\n")
	table, _, _ = strings.Cut(table, "\n\n")
	used := make([]bool, len(provocations))
	for line := range strings.Lines(table) {
		row := errorRow.FindStringSubmatch(strings.TrimSpace(line))
		if row == nil {
			t.Fatalf("malformed row: %s", line)
		}
		status, _ := strconv.Atoi(row[1]) // it has three digits
		code, outcome, when := row[2], row[3], row[4]
		provoked := false
		for i, p := range provocations {
			if p.code == code && strings.Contains(when, p.when) {
				used[i], provoked = true, true
				t.Run(code+"/"+p.when, func(t *testing.T) {
					testbed.Test(t, func(t *testing.T) { p.check(t, status, outcome) })
				})
			}
		}
		if !provoked {
			t.Errorf("no provocation for the row %s", line)
		}
	}
	if i := slices.Index(used, false); i >= 0 {
		t.Errorf("no row for %s has the words %q", provocations[i].code, provocations[i].when)
	}
}

func (p provocation) check(t *testing.T, status int, outcome string) {
	f, r := p.prepare(t)
	method, path, _ := strings.Cut(r.line, " ")
	got, header, answer := f.call(method, path, r.body, r.headers...)
	checkFailure(t, r.line, got, header, answer, status, p.code, outcome, "")
	var response strings.Builder
	must(t, header.Write(&response))
	if response.WriteString(answer); !strings.Contains(response.String(), r.mentions) {
		t.Errorf("the response lacks %q:\n%s", r.mentions, &response)
	}
}
