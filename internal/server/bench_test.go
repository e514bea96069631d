package server

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/internal/node"
)

// instant is an engine that responds immediately.
type instant struct {
	*fakeEngine
	placed [maxBatch]node.Placed
}

func (e *instant) Append(_ context.Context, payloads [][]byte) ([]node.Placed, error) {
	return e.placed[:len(payloads)], nil
}

// roundTrips sends the same request b.N times in total, over
// keep-alive connections, with as little overhead as possible.
func roundTrips(b *testing.B, addr, request string) {
	b.Helper()
	b.ReportAllocs()
	b.SetParallelism(16)
	b.ResetTimer()
	b.RunParallel(func(pb *testing.PB) {
		conn, err := net.Dial("tcp4", addr)
		if err != nil {
			b.Error(err)
			return
		}
		defer func() { _ = conn.Close() }()
		in, out := bufio.NewReader(conn), []byte(request)
		for pb.Next() {
			if _, err := conn.Write(out); err != nil {
				b.Error(err)
				return
			}
			if err := skipAnswer(in); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

// skipAnswer reads a response, which must be a 200 with a Content-Length.
func skipAnswer(in *bufio.Reader) error {
	length := -1
	for first := true; ; first = false {
		line, err := in.ReadSlice('\n')
		if err != nil {
			return err
		}
		if first && !strings.HasPrefix(string(line), "HTTP/1.1 200") {
			return fmt.Errorf("answer %s", line)
		}
		if len(line) == 2 {
			break
		}
		if n, ok := strings.CutPrefix(string(line), "Content-Length: "); ok {
			if _, err := fmt.Sscan(n, &length); err != nil {
				return err
			}
		}
	}
	_, err := in.Discard(length)
	return err
}

func postOf(body string) string {
	return fmt.Sprintf("POST /v1/list HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

var oneValue = `{"value": "` + strings.Repeat("x", 62) + `"}`

// BenchmarkEmptyHandler measures the cost of net/http itself. It sends the same
// request to a handler that reads the body and writes a response of the usual size.
func BenchmarkEmptyHandler(b *testing.B) {
	answer := []byte(`{"index": 0, "instance": 0}` + "\n")
	hs := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body [128]byte
		_, _ = io.ReadFull(r.Body, body[:r.ContentLength])
		w.Header()["Content-Type"] = typeJSON
		_, _ = w.Write(answer)
	}))
	defer hs.Close()
	roundTrips(b, hs.Listener.Addr().String(), postOf(oneValue))
}

func BenchmarkAppend(b *testing.B) {
	f := newTestServer(b, nil, Options{Engine: &instant{fakeEngine: newFakeEngine()}})
	values := func(n, bytes int) string {
		v := `"` + strings.Repeat("x", bytes-2) + `"`
		return `{"values":[` + strings.Repeat(v+",", n-1) + v + `]}`
	}
	for name, body := range map[string]string{
		"one": oneValue, "100 of 64 bytes": values(100, 64), "472 of 1 KiB": values(472, 1024), // the last like the Go client under load
	} {
		b.Run(name, func(b *testing.B) { roundTrips(b, f.addr, postOf(body)) })
	}
}

func BenchmarkEntry(b *testing.B) {
	e := newFakeEngine()
	fill(b, e, 10_000)
	f := newTestServer(b, e, Options{})
	for name, index := range map[string]int{"memory": 9999, "chunk": 5000} {
		b.Run(name, func(b *testing.B) {
			roundTrips(b, f.addr, fmt.Sprintf("GET /v1/list/%d HTTP/1.1\r\nHost: x\r\n\r\n", index))
		})
	}
}

// BenchmarkWholeList reads a list of a million integers
// in one response. Nearly all of them are in chunks.
func BenchmarkWholeList(b *testing.B) {
	e := newFakeEngine()
	fill(b, e, 1_000_000)
	f := newTestServer(b, e, Options{})
	b.ReportAllocs()
	for b.Loop() {
		resp, err := f.client.Get("http://" + f.addr + "/v1/list")
		must(b, err)
		n, err := io.Copy(io.Discard, resp.Body)
		must(b, err)
		_ = resp.Body.Close()
		b.SetBytes(n)
	}
}
