package listclient

import (
	"bufio"
	"net/http"
	"strings"
	"testing"
)

// answered returns what a client's stream yields, if the server responds
// to the first request with text and then closes the connection.
func answered(t *testing.T, text string, read func(*stream, *sender) *Error) (entries []Entry, err *Error) {
	t.Helper()
	c, failed := New(Config{Servers: []string{"127.0.0.1:1"}, Transport: roundTripFunc(func(r *http.Request) (*http.Response, error) {
		return http.ReadResponse(bufio.NewReader(strings.NewReader(text)), r)
	})})
	if failed != nil {
		t.Fatal(failed)
	}
	defer c.Close()
	s := &stream{c: c, next: 3, yield: func(e Entry, _ error) bool {
		entries = append(entries, e)
		return len(entries) < 100
	}}
	err = read(s, c.newSender(t.Context(), nil))
	return entries, err
}

// wantDue checks that the entries begin with the requested one and have no gap.
func wantDue(t *testing.T, text string, entries []Entry) {
	t.Helper()
	for n, e := range entries {
		if e.Index != uint64(3+n) {
			t.Fatalf("%q: entry %d has the index %d", text, n, e.Index)
		}
	}
}

const streamHead = "HTTP/1.1 200 OK\r\nContent-Type: application/x-ndjson\r\nPaxos-Length: 5\r\n\r\n"

// FuzzEvents checks that a watch yields entries without a gap, whatever events a server sends.
func FuzzEvents(f *testing.F) {
	f.Add(streamHead + "id: 3\ndata: 1\n\nid: 4\ndata: \"x\"\n\n")
	f.Add(streamHead + ": a comment\n\nid:3\ndata:1\n\ndata: 2\n\n")
	f.Add(streamHead + "id: 4\ndata: 1\n\n")
	f.Add(streamHead + "data: {\n\nid: 99999999999999999999\n")
	f.Add("HTTP/1.1 503 No\r\nContent-Length: 2\r\n\r\n{}")
	f.Fuzz(func(t *testing.T, text string) {
		entries, err := answered(t, text, (*stream).watch)
		if wantDue(t, text, entries); err == nil {
			t.Fatalf("%q: a watch ended without an error", text)
		}
		if strings.HasPrefix(text, streamHead+"id: 3\ndata: 1\n\n") && len(entries) == 0 {
			t.Fatalf("%q: nothing was read: %v", text, err)
		}
	})
}

// FuzzLines does the same for a list sent as lines.
// A truncated list must not be accepted as complete.
func FuzzLines(f *testing.F) {
	f.Add(streamHead + "1\n\"x\"\n")
	f.Add(streamHead + "1\n")
	f.Add(streamHead + "1\n{}\n3")
	f.Add(streamHead + "\n\n")
	f.Add("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nContent-Type: application/x-ndjson\r\nPaxos-Length: 4\r\n\r\n2\r\n1\n\r\n0\r\n\r\n")
	f.Fuzz(func(t *testing.T, text string) {
		entries, err := answered(t, text, func(s *stream, l *sender) *Error { return s.list(l, "", nil) })
		wantDue(t, text, entries)
		if strings.HasPrefix(text, streamHead) && err == nil && len(entries) < 2 {
			t.Fatalf("%q: %d entries were accepted as the complete list", text, len(entries))
		}
	})
}
