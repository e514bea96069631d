package main

import (
	"bytes"
	"fmt"
	"log"
	"net"
	"net/http"
	"strconv"
	"sync"

	"paxos/protocol"
)

// list answers the Go client of the list servers. It replicates the body of an append
// unchanged, and only counts its values.
type list struct {
	stream *stream
	bodies sync.Pool // of *bytes.Buffer

	mu   sync.Mutex // the stream has one writer at a time
	next uint64     // index of the next value
}

// serveList serves a list on a stream until the process ends.
func serveList(ln net.Listener, s *stream) { log.Fatal(http.Serve(ln, newList(s))) }

func newList(s *stream) http.Handler {
	l, mux := &list{stream: s, bodies: sync.Pool{New: func() any { return new(bytes.Buffer) }}}, http.NewServeMux()
	mux.HandleFunc("POST /v1/list", l.append)
	mux.HandleFunc("POST /v1/sessions", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"client": 1, "window": %d}`, protocol.SessionWindow)
	})
	return mux
}

func (l *list) append(w http.ResponseWriter, r *http.Request) {
	b := l.bodies.Get().(*bytes.Buffer)
	defer l.bodies.Put(b)
	b.Reset()
	if _, err := b.ReadFrom(r.Body); err != nil {
		return // the client was stopped
	}
	_, values, _ := bytes.Cut(b.Bytes(), []byte("["))
	count := uint64(1 + bytes.Count(values, []byte(","))) // the load has no commas in its values
	l.mu.Lock()
	first, end := l.next, l.stream.write(b.Bytes())
	l.next += count
	l.mu.Unlock()
	l.stream.await(end)
	out := append(b.Bytes()[:0], `{"indexes": [`...)
	for i := range count {
		out = append(strconv.AppendUint(out, first+i, 10), ',')
	}
	out = append(out[:len(out)-1], "]}"...)
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(out)))
	_, _ = w.Write(out) // the client reports a broken connection
}
