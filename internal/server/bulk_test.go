package server

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/node"
	"paxos/internal/sys/logger"
	"paxos/protocol"
)

const (
	asText   = "Content-Type: text/plain"
	asNDJSON = "Content-Type: application/x-ndjson"
	asGzip   = "Content-Encoding: gzip"
)

func gzipped(text string) string {
	var out strings.Builder // no write to it fails
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return out.String()
}

// numberLines returns the integers from 0 to n-1, each on a line.
func numberLines(n int) string {
	var text strings.Builder
	for i := range n {
		fmt.Fprintln(&text, i)
	}
	return text.String()
}

// mebibyte is a line of NDJSON with one short value.
var mebibyte = strings.Repeat(" ", 1<<20-2) + "1\n"

// bulkHead returns a request without its body.
func bulkHead(headers ...string) string {
	return "POST /v1/values HTTP/1.1\r\nHost: x\r\n" + strings.Join(headers, "\r\n") + "\r\n\r\n"
}

// ships expects that a body appends count values.
func (f *testServer) ships(count int, body string, headers ...string) {
	f.t.Helper()
	_, _, answer := f.call("POST", "/v1/values", body, headers...)
	f.equal(answer, fmt.Sprintf(`{"count": %d}`, count))
}

// awaitFreeMemory waits until bulk requests hold nothing.
func (f *testServer) awaitFreeMemory() {
	f.t.Helper()
	eventually(f.t, func() bool { return f.server.bodies.used.Load() == 0 && f.server.decoding.TryAcquire(decodingBytes) })
	f.server.decoding.Release(decodingBytes)
}

func TestTheHeadersOfPlainValuesDecide(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.ships(0, "", asText)
		f.ships(1, "[1,2]", `Content-Type: Text/Plain; charset="UTF-8"`)
		f.ships(1, "[1,2]", asNDJSON, "Content-Encoding: identity")
		f.ships(2, "[1,2]", "Content-Type: application/json;charset=utf-8")
		f.ships(2, gzipped("3\n4")+gzipped("5\n"), asNDJSON, asGzip)
		c := f.dial()
		c.send(bulkHead(asNDJSON, "Transfer-Encoding: chunked") + "1\r\n6\r\n3\r\n7\n8\r\n0\r\n\r\n")
		c.succeeds()
		f.equal(f.get("/v1/list?format=ndjson"), "\"[1,2]\"\n[1,2]\n1\n2\n3\n45\n67\n8")
		for _, line := range []string{`paxos_http_appended_values_total 8`, `paxos_http_request_seconds_count{code="200",endpoint="POST /v1/values"} 6`} {
			if !strings.Contains(f.get("/metrics"), line+"\n") {
				t.Errorf("the metrics lack %s", line)
			}
		}
		f.awaitFreeMemory()
	})
}

func TestTheLabelsOfOtherLibrariesAreAccepted(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		f.ships(2, "1\n\n2\n", "Content-Type: application/jsonl")
		f.ships(1, "ascii", asText+"; charset=ISO-8859-1")
		f.equal(f.get("/v1/list?format=ndjson"), "1\n2\n\"ascii\"")
	})
}

func TestOneBadLineDoesNotCostTheOthersOfALenientBatch(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		long := strings.Repeat("x", protocol.MaxPayload-2)
		body := "a\ncaf\xe9\n" + long + "y\nb\n"
		for query, want := range map[string]string{"?lenient=false": "?lenient=true", "?lenient=1": "true or false", "?lenient": "true or false"} {
			status, header, answer := f.call("POST", "/v1/values"+query, body, asText)
			checkFailure(t, query, status, header, answer, 400, "bad_request", notDone, want)
		}
		status, header, answer := f.call("POST", "/v1/list?lenient=true", `{"value": 1}`)
		checkFailure(t, "another path", status, header, answer, 400, "bad_request", notDone, "unknown query parameter")
		_, _, answer = f.call("POST", "/v1/values?timeout=5s&lenient=true", gzipped(body), asText+"; charset=iso-8859-1", asGzip)
		f.equal(answer, `{"count": 5, "changed": 2}`)
		f.equal(f.get("/v1/list?format=ndjson"), `"a"`+"\n"+`"caf\\xe9"`+"\n\""+long+"\"\n\"y\"\n\"b\"")
		f.awaitFreeMemory()
	})
}

func TestByDefaultABadLineAmongOthersIsKeptAndReported(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		var log strings.Builder
		f := newTestServer(t, newFakeEngine(), Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		for _, c := range []struct{ query, body, header, answer string }{
			{"", "a\nb", asText, `{"count": 2}`},
			{"?lenient=false", "c\nd", asText, `{"count": 2}`},
			{"?lenient=true", "e", asText, `{"count": 1, "changed": 0}`},
			{"?lenient=true", "\xe9", asText, `{"count": 1, "changed": 1}`},
			{"", "\xe8\nf\n\xe7", asText, `{"count": 3, "changed": 2}`},
			{"", "g\n\xe6", asText + "; charset=iso-8859-1", `{"count": 2, "changed": 1}`},
		} {
			_, _, answer := f.call("POST", "/v1/values"+c.query, c.body, c.header)
			f.equal(answer, c.answer)
		}
		f.equal(strings.ReplaceAll(f.get("/v1/list?format=ndjson"), "\n", " "), `"a" "b" "c" "d" "e" "\\xe9" "\\xe8" "f" "\\xe7" "g" "\\xe6"`)
		if want := "\npaxos_http_changed_lines_total 4\n"; !strings.Contains(f.get("/metrics"), want) {
			t.Errorf("the metrics lack %s", want)
		}
		logger.Flush(f.server.log)
		if lines := regexp.MustCompile(`kept bad lines as text.*`).FindAllString(log.String(), -1); len(lines) != 1 || !strings.Contains(lines[0], "changed=2") {
			t.Errorf("the log has %q", lines)
		}
	})
}

func TestRefusedBatchesAreCountedAndLoggedAtABoundedRate(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		var log strings.Builder
		f := newTestServer(t, newFakeEngine(), Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		counts := func(n int) {
			t.Helper()
			if want := fmt.Sprintln("\npaxos_http_refused_batches_total", n); !strings.Contains(f.get("/metrics"), want) {
				t.Errorf("the metrics lack %s", want)
			}
		}
		// None of these is a batch that will be refused again.
		f.ships(1, "a", asText)
		f.call("POST", "/v1/list", "{")
		leaving := f.dial()
		leaving.send(bulkHead(asText, "Content-Length: 9") + "a")
		leaving.conn.Close()
		must(t, f.server.decoding.Acquire(t.Context(), decodingBytes))
		status, _, _ := f.call("POST", "/v1/values?timeout=1s", "a", asText)
		f.equal(fmt.Sprint(status), "503")
		f.server.decoding.Release(decodingBytes)
		counts(0)

		for range 50 {
			f.call("POST", "/v1/values", "1\n}", asNDJSON)
		}
		time.Sleep(time.Second)
		f.call("POST", "/v1/values", "a", "Content-Type: text/html", "Authorization: Bearer any")
		counts(51)
		logger.Flush(f.server.log)
		lines := regexp.MustCompile(`refused a batch of values.*`).FindAllString(log.String(), -1)
		if len(lines) != 2 || !strings.Contains(lines[0], "line 2, column 1") || !strings.Contains(lines[1], "status=415") || !strings.Contains(lines[1], "others_not_logged=49") {
			t.Errorf("the log has %q", lines)
		}
	})
}

// Some shippers drop a batch after any status from 400 to 499.
func TestABusyServerAsksAShipperToRetry(t *testing.T) {
	for cause, occupy := range map[string]func(*testServer){
		"appends":  func(f *testServer) { f.server.appends.acquire(f.server.appends.limit) },
		"bodies":   func(f *testServer) { f.server.bodies.acquire(f.server.bodies.limit) },
		"decoding": func(f *testServer) { f.server.decoding.TryAcquire(decodingBytes) },
		"engine":   func(f *testServer) { f.engine.Before = func(context.Context, string) error { return node.ErrBusy } },
	} {
		testbed.Test(t, func(t *testing.T) {
			f := newTestServer(t, newFakeEngine(), Options{})
			occupy(f)
			status, header, answer := f.call("POST", "/v1/values?timeout=1s", strings.Repeat("x", 2*smallBody), asText)
			checkFailure(t, cause, status, header, answer, 503, "busy", notDone, "")
			f.equal(header.Get("Retry-After"), "1")
			if want := `paxos_http_request_seconds_count{code="503",endpoint="POST /v1/values"} 1`; !strings.Contains(f.get("/metrics"), want) {
				t.Errorf("%s: the metrics lack %s", cause, want)
			}
		})
	}
}

// A body of unknown length reserves the limit.
func TestTwoOfVectorsLargestBatchesFitAtOnce(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{})
		body := strings.Repeat(mebibyte, 11)
		senders := []*raw{f.dial(), f.dial()}
		for _, c := range senders {
			c.send(bulkHead(asNDJSON, "Transfer-Encoding: chunked") + fmt.Sprintf("%x\r\n%s\r\n", len(body), body))
		}
		time.Sleep(moment)
		for _, c := range senders {
			c.send("0\r\n\r\n")
			c.succeeds()
		}
	})
}

func TestARefusedBodyAppendsNothing(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := newTestServer(t, newFakeEngine(), Options{Token: "user", ReadToken: "reader"})
		good := numberLines(3000)
		packed := gzipped(good)
		for _, c := range []struct {
			body, header  string
			status        int
			code, message string
		}{
			{good + "{", asNDJSON, 400, "bad_request", "line 3001"},
			{strings.Repeat("x", protocol.MaxPayload), asText, 413, "too_large", "line 1"},
			{good, asGzip, 400, "bad_request", "gzip"},
			{packed, asNDJSON, 400, "bad_request", asGzip},
			{"", asGzip, 400, "bad_request", "gzip"},
			{packed[:len(packed)-1], asGzip, 400, "bad_request", "gzip"},
			{packed[:len(packed)-1] + "x", asGzip, 400, "bad_request", "checksum"},
			{packed + "1\n", asGzip, 400, "bad_request", "gzip"},
			{"1", "Content-Type: application/x-www-form-urlencoded", 415, "unsupported_media_type", "application/x-ndjson"},
			{"caf\xe9", asText + "; charset=iso-8859-1", 415, "unsupported_media_type", "line 1, column 4"},
			{"a\n\xc3\xa9", asText + "; charset=iso-8859-1", 415, "unsupported_media_type", "line 2, column 1"},
			{"1", asText + "; charset=utf-16", 415, "unsupported_media_type", "UTF-8"},
			{"1", asText + "; charset", 415, "unsupported_media_type", "Content-Type"},
			{"1", "Content-Encoding: zstd", 415, "unsupported_media_type", "use gzip"},
			{"1", "Timeout: soon", 400, "bad_request", "timeout"},
			{"1", "Authorization: Bearer other", 401, "unauthorized", "token"},
			{"1", "Authorization: Bearer reader", 403, "forbidden", "only reads"},
			{"1", "Paxos-Cluster: 0123456789abcdef", 409, "other_cluster", ""},
		} {
			status, header, answer := f.call("POST", "/v1/values", c.body, asText, "Authorization: Bearer user", "Origin: http://page.example", c.header)
			checkFailure(t, c.header, status, header, answer, c.status, c.code, notDone, c.message)
			f.equal(header.Get("Access-Control-Allow-Origin"), "*")
		}
		f.server.SetToken("")
		f.server.SetReadToken("")
		c := f.dial()
		c.send(bulkHead(asText, "Transfer-Encoding: chunked") + "2\r\na\n\r\nbroken\r\n")
		c.fails("a broken chunk", 400, "bad_request", "read the request body")
		f.equal(f.get("/v1/list?format=ndjson"), "")
		f.awaitFreeMemory()
	})
}

func TestTheLimitOfPlainValuesCountsDecompressedBytes(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const lines = maxBulkBytes >> 20
		f := newTestServer(t, newFakeEngine(), Options{})
		f.ships(lines, strings.Repeat(mebibyte, lines), asNDJSON)
		c := f.dial()
		c.send(bulkHead(asText, fmt.Sprint("Content-Length: ", maxBulkBytes+1)))
		c.fails("one byte more", 413, "too_large", "smaller batches")

		largest := strings.Repeat(gzipped(mebibyte), lines)
		f.ships(lines, largest, asNDJSON, asGzip)
		bomb := largest + gzipped("1")
		used := allocated(func() {
			status, header, answer := f.call("POST", "/v1/values", bomb, asNDJSON, asGzip)
			checkFailure(t, "one byte more", status, header, answer, 413, "too_large", notDone, "decompression")
		})
		if used > maxBulkBytes/2 {
			t.Errorf("the refusal allocated %d bytes", used)
		}
	})
}

func TestAfterTheFirstPartEveryErrorIsUnknown(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		check := func(cause error, goodParts int) {
			e := newFakeEngine()
			left := goodParts
			e.Before = func(context.Context, string) error {
				if left--; left == -1 {
					return cause
				}
				return nil
			}
			f := newTestServer(t, e, Options{})
			want := failureOf(cause)
			if want.Code == "busy" {
				want.status = 503
			}
			if goodParts > 0 || want.Outcome != notDone {
				want = failureOf(fmt.Errorf("%w: at least %d of 3000 values were appended: %s", node.ErrUnknown, goodParts*maxBatch, want.Message))
			}
			status, header, answer := f.call("POST", "/v1/values", numberLines(3000), asNDJSON)
			checkFailure(t, cause.Error(), status, header, answer, want.status, want.Code, want.Outcome, want.Message)
			f.equal(f.get("/v1/list?format=ndjson"), strings.TrimSpace(numberLines(goodParts*maxBatch)))
			f.awaitFreeMemory()
		}
		for goodParts := range 2 {
			check(errors.New("surprise"), goodParts)
			for _, e := range engineErrors {
				check(e.err, goodParts)
			}
		}
	})
}

func TestTheErrorForALostMajorityKeepsTheCountOfPlainValues(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := withoutMajority(t, Limits{})
		f.server.peerStatus = func() []PeerStatus { return []PeerStatus{{ID: 1}, {ID: 2}} } // none is connected
		status, header, answer := f.call("POST", "/v1/values?timeout=1s", "a\nb\n", asText)
		for _, want := range []string{"at least 0 of 2 values", "does not answer"} {
			checkFailure(t, want, status, header, answer, 503, "timeout", unknown, want)
		}
		status, header, answer = f.call("POST", "/v1/values?timeout=1s", "a\n", asText)
		checkFailure(t, "one value", status, header, answer, 503, "timeout", unknown, "the value may have been appended")
	})
}

func TestEachPartIsBoundedAndGetsTheWholeTimeout(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const wait = time.Second
		e := newFakeEngine()
		parts := 0
		e.Before = func(context.Context, string) error {
			parts++
			time.Sleep(wait - moment)
			return nil
		}
		f := newTestServer(t, e, Options{Limits: Limits{Wait: wait}})
		must(t, f.server.decoding.Acquire(t.Context(), decodingBytes))
		status, header, answer := f.call("POST", "/v1/values", "a", asText)
		checkFailure(t, "without memory", status, header, answer, 503, "busy", notDone, "")

		time.AfterFunc(wait/2, func() { f.server.decoding.Release(decodingBytes) })
		f.ships(2*maxBatch, numberLines(2*maxBatch), asText)
		f.ships(150, strings.Repeat(strings.Repeat("x", partBytes/100)+"\n", 150), asText)
		if parts != 4 {
			t.Errorf("%d parts, want two for each body", parts)
		}
	})
}

func TestACrowdOfCompressedBodiesWaitsWithoutMemory(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const senders = 40
		e := &heldEngine{fakeEngine: newFakeEngine(), proceed: make(chan struct{})}
		f := newTestServer(t, e.fakeEngine, Options{Engine: e})
		body := gzipped(mebibyte)
		before := liveBytes()
		var crowd sync.WaitGroup
		for range senders {
			crowd.Go(func() { f.ships(1, body, asNDJSON, asGzip) })
		}
		time.Sleep(time.Second)
		if used := liveBytes() - before; used > decodingBytes || e.held.Load() == 0 {
			t.Errorf("%d requests are at the engine, and the crowd holds %d bytes", e.held.Load(), used)
		}
		close(e.proceed)
		crowd.Wait()
		f.awaitFreeMemory()
	})
}

func TestSmallBatchesAreAppendedAtTheSameTime(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const senders = 20
		e := &heldEngine{fakeEngine: newFakeEngine(), proceed: make(chan struct{})}
		f := newTestServer(t, e.fakeEngine, Options{Engine: e})
		var crowd sync.WaitGroup
		for range senders {
			crowd.Go(func() { f.ships(1, strings.Repeat("x", 3*smallBody), asText) })
		}
		time.Sleep(moment)
		if held := e.held.Load(); held != senders {
			t.Errorf("%d of %d requests are at the engine", held, senders)
		}
		close(e.proceed)
		crowd.Wait()
	})
}

func TestTinyValuesTakeNoMoreMemoryThanTheirText(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		body := strings.Repeat("1\n", 1<<19)
		e := newFakeEngine()
		var during int64
		e.Before = func(context.Context, string) error {
			during = liveBytes()
			return node.ErrStopped
		}
		f := newTestServer(t, e, Options{})
		before := liveBytes()
		f.call("POST", "/v1/values", body, asNDJSON)
		if during == 0 || during-before > int64(len(body)+partMemory(len(body))) {
			t.Errorf("the live memory grew from %d to %d bytes", before, during)
		}
	})
}

func TestStalledShippersDoNotDelayOtherAppends(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		const buffer = 4 * smallBody
		f := newTestServer(t, newFakeEngine(), Options{Limits: Limits{AllBodiesBytes: 30 * buffer}})
		for range 50 {
			f.dial().send(bulkHead(asText, "Transfer-Encoding: chunked") + "fffff\r\n" + strings.Repeat("x", buffer-1))
		}
		for _, pause := range []time.Duration{moment, 50 * turnTime} { // while they wait for turns, and after all have had one
			time.Sleep(pause)
			began := time.Now()
			f.post("/v1/list", strings.Repeat(" ", 4*buffer)+`{"value": 1}`)
			f.ships(1, "a small body", asText)
			wantElapsed(t, began, 0)
		}
	})
}

func TestAFollowerTakesLongLinesWithARaisedLimit(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		leader, follower := startCluster(t, 3, clusterOptions{limits: Limits{ValueBytes: MaxValueBytes}}).roles()
		body := numberLines(1500) + `"` + strings.Repeat("x", 2*protocol.MaxPayload) + "\"\n" + numberLines(1500)
		follower.ships(3001, body, asNDJSON)
		leader.equal(leader.get("/v1/list?format=ndjson")+"\n", body)
	})
}

func TestAFullClusterRefusesPlainValues(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		f := soleServer(t, clusterOptions{engine: engine.Options{ReserveBytes: math.MaxInt64 / 4}})
		eventually(t, func() bool { return strings.Contains(f.get("/v1/status"), `"full":true`) })
		status, header, answer := f.call("POST", "/v1/values", numberLines(3000), asText)
		checkFailure(t, "full", status, header, answer, 507, "no_space", notDone, "trim")
	})
}

func TestPowerCutsLeaveAPrefixOfPlainValuesThatFitsTheAnswer(t *testing.T) {
	const count = 8 * maxBatch
	body := numberLines(count)
	for seed := range size.Pick(4, 20) {
		testbed.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			c := startCluster(t, 3, clusterOptions{})
			at := c.servers[random.IntN(len(c.servers))]
			answered := make(chan string, 1)
			go func() {
				defer close(answered)
				_, _, answer := at.call("POST", "/v1/values?timeout=2s", body, asNDJSON)
				answered <- answer
			}()
			time.Sleep(time.Duration(random.Int64N(int64(moment))))
			for _, s := range c.servers {
				if s != at && random.IntN(3) > 0 {
					c.cutPower(s)
				}
			}
			answer := <-answered
			for _, s := range c.servers {
				if s.node != nil {
					c.cutPower(s)
				}
			}
			for _, s := range c.servers {
				c.start(s)
			}
			c.awaitReady()

			list := at.get("/v1/list?format=ndjson")
			length := len(strings.Fields(list))
			t.Logf("seed %d: %d values after %s", seed, length, answer)
			switch {
			case !strings.HasPrefix(body, list):
				t.Error("the list is not a prefix of the body")
			case strings.Contains(answer, `"count"`) && length < count:
				t.Error("acknowledged values are lost")
			case strings.Contains(answer, notDone) && length > 0:
				t.Error("refused values were appended")
			}
		})
	}
}
