package listclient

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"iter"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"paxos/internal/sys/system"
)

// stream is a list or a watch that continues at another server if it is interrupted.
type stream struct {
	c     *Client
	only  *server // nil: any
	next  uint64  // index of the next entry, or FromFirst
	ids   listIDs // of the cursor, if there is one
	yield func(Entry, error) bool

	worked   bool // the attempt has received an entry or a keep-alive
	watching bool // a server has accepted the attempt as a watch
}

// errLeft ends an attempt after the caller has left the loop.
var errLeft = &Error{Code: codeCancelled, Message: "the caller left the loop", Outcome: NotDone}

// run yields entries with as many attempts as necessary, until one of them reaches the end.
// It yields an error if a retry cannot help. Each attempt starts with the entry at next.
func (s *stream) run(ctx context.Context, attempt func(l *sender) *Error) {
	ctx, cancel := s.c.within(ctx)
	defer cancel()
	tries, since := 0, time.Now()
	var last *Error
	excused := false // a watch has broken off without progress, and none has followed
	l := s.c.newSender(ctx, s.only)
	for {
		s.worked = false
		s.watching = false
		err := attempt(l)
		if err == nil || err == errLeft {
			return
		}
		if err == errEnd { // too early, so the next attempt must take another path
			err = l.failed(broken(l.server, "read the next line", io.EOF))
		}
		if s.worked || s.watching {
			last = nil
		}
		// This process may have been paused while the watch was idle, so one such wait does not count.
		if s.worked || s.watching && !excused {
			excused = !s.worked
			tries = 0
			since = time.Now()
		} else if tries == 0 {
			since = l.retriesFrom()
		}
		tries++
		switch {
		case ctx.Err() != nil:
			err = s.c.interrupted(ctx, NotDone, last)
		case !err.finalAfter(tries) && time.Since(since) < s.c.cfg.GiveUp:
			last = err
			if system.Sleep(ctx, pauseBefore(tries)) == nil {
				continue
			}
			err = s.c.interrupted(ctx, NotDone, last)
		}
		s.yield(Entry{}, s.c.servers.reason(err, since).with(NotDone))
		return
	}
}

// lines reads the body of a response line by line.
type lines struct {
	sender *sender
	in     *bufio.Reader
}

// next returns a line without its end, valid until the next
// call. At the end of a complete body it returns errEnd.
func (b *lines) next() ([]byte, *Error) {
	line, err := b.in.ReadSlice('\n')
	if err == bufio.ErrBufferFull { // a large value
		line = bytes.Clone(line)
	}
	for err == bufio.ErrBufferFull && len(line) < MaxValueBytes+readBuffer {
		var more []byte
		more, err = b.in.ReadSlice('\n')
		line = append(line, more...)
	}
	switch {
	case err == nil:
		return line[:len(line)-1], nil
	case err == io.EOF && len(line) == 0:
		return nil, errEnd
	case err == bufio.ErrBufferFull:
		return nil, b.sender.reject("line too long")
	}
	return nil, b.sender.failed(broken(b.sender.server, "read the next line", err))
}

// errEnd is returned by lines.next at the end of the body.
var errEnd = &Error{Code: codeBroken, Message: "the response ended", Outcome: NotDone, Err: io.EOF}

// List yields the entries of the list from an index to the end, in constant memory. It is
// linearizable: it yields at least everything that was acknowledged to any client before
// the loop began. If it is interrupted, it continues at another server. An error is yielded
// at most once, as the last element. If from is beyond the end, List yields nothing.
//
// List never skips an entry: if the next one was trimmed, the error is of
// class ErrTrimmed. With FromFirst it begins at the first retained entry.
func (c *Client) List(ctx context.Context, from uint64) iter.Seq2[Entry, error] {
	return c.list(ctx, nil, from, "", nil)
}

// list is List at one server, or at any if only is nil. fresh, if not
// nil, is set before the first entry and when another server takes over.
func (c *Client) list(ctx context.Context, only *server, from uint64, query string, fresh *Freshness) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		s := &stream{c: c, only: only, next: from, yield: yield}
		s.run(ctx, func(l *sender) *Error { return s.list(l, query, fresh) })
	}
}

func (s *stream) list(l *sender, query string, fresh *Freshness) *Error {
	from := "from=" + strconv.FormatUint(s.next, 10) + "&"
	if s.next == FromFirst {
		from = ""
	}
	// Without an Accept header, the format of the response shows whether the query has arrived.
	r := &request{method: http.MethodGet, ids: s.ids, path: "/v1/list?" + from + "format=ndjson" + query}
	answer, err := l.open(r)
	if err != nil {
		return err
	}
	defer answer.close()
	next := s.next
	if next == FromFirst {
		next, _ = strconv.ParseUint(answer.Header.Get("Paxos-First"), 10, 64) // 0 if a proxy has dropped it
	}
	if !strings.HasPrefix(answer.Header.Get("Content-Type"), "application/x-ndjson") || !beginsAt(answer.Header, next) {
		return l.reject(otherQuery)
	}
	s.next = next
	if fresh != nil {
		*fresh = freshness(answer.Header)
	}
	length, _ := strconv.ParseUint(answer.Header.Get("Paxos-Length"), 10, 64)
	in := lines{l, bufio.NewReaderSize(answer, readBuffer)}
	for {
		line, err := in.next()
		switch {
		case err == errEnd && s.next >= length:
			return nil
		case err != nil:
			return err
		}
		if err := s.pass(l, line); err != nil {
			return err
		}
	}
}

// otherQuery is the message for a response that has other entries, or another format, than the request named.
const otherQuery = "the response does not match the request; a proxy must pass on the query string"

// beginsAt reports whether the entries of a response begin at an index. A proxy may have dropped that header.
func beginsAt(h http.Header, index uint64) bool {
	from := h.Get("Paxos-From")
	return from == "" || from == strconv.FormatUint(index, 10)
}

// pass yields the next entry.
func (s *stream) pass(l *sender, text []byte) *Error {
	e := Entry{Index: s.next}
	if err := e.Value.UnmarshalJSON(text); err != nil { // Parse would copy the text twice more
		return l.reject("an entry: " + err.Error())
	}
	s.next, s.worked = s.next+1, true
	if !s.yield(e, nil) {
		return errLeft
	}
	return nil
}

// FromEnd makes Watch start with the first entry that is appended after the call.
const FromEnd = math.MaxUint64

// FromFirst makes List and Watch start with the first entry that was not trimmed.
const FromFirst = math.MaxUint64 - 1

// Watch yields the entries from an index (or FromFirst or FromEnd), existing and future
// ones, each once and in order, until ctx ends. If it is interrupted, it
// continues at another server, also if its server is cut off from the others. The last
// element is an error: that of ctx, or one that reports that no server was up to date for
// Config.GiveUp, or one of class ErrTrimmed or ErrOtherCluster.
func (c *Client) Watch(ctx context.Context, from uint64) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		if from == FromEnd {
			length, err := c.Length(ctx)
			if err != nil {
				yield(Entry{}, err)
				return
			}
			from = length
		}
		s := &stream{c: c, next: from, yield: yield}
		s.run(ctx, s.watch)
	}
}

// unannouncedSilence suits servers that do not announce their keep-alives. They send one every 15 s.
const unannouncedSilence = 35 * time.Second

// watchSilence returns how long a watch with these response headers may receive nothing.
func (c *Client) watchSilence(h http.Header) time.Duration {
	if c.cfg.WatchSilence > 0 {
		return c.cfg.WatchSilence
	}
	millis, err := strconv.ParseUint(h.Get("Paxos-Alive-Ms"), 10, 32)
	if err != nil {
		return unannouncedSilence
	}
	return time.Duration(millis)*time.Millisecond + c.timeout()
}

// watch reads server-sent events. The id of an event is an index, and its data an entry.
func (s *stream) watch(l *sender) *Error {
	if s.next == FromFirst {
		// A policy may move the first index faster than a client can ask for it, so a read chooses it.
		if err := s.list(l, "&consistency=local", nil); err != nil {
			return err
		}
	}
	r := &request{method: http.MethodGet, ids: s.ids, accept: "text/event-stream", path: "/v1/watch?from=" + strconv.FormatUint(s.next, 10)}
	answer, err := l.open(r)
	if err != nil {
		return err
	}
	defer answer.close()
	if !beginsAt(answer.Header, s.next) {
		return l.reject(otherQuery)
	}
	s.watching = true
	answer.patience = s.c.watchSilence(answer.Header)
	in := lines{l, bufio.NewReaderSize(answer, readBuffer)}
	id, data := s.next, []byte(nil)
	for {
		line, err := in.next()
		if err != nil {
			return err
		}
		name, field, _ := bytes.Cut(line, []byte(":"))
		field = bytes.TrimPrefix(field, []byte(" "))
		switch {
		case len(line) == 0 && data != nil:
			if id != s.next {
				return l.reject("event without an id")
			}
			if err := s.pass(l, data); err != nil {
				return err
			}
			data = nil
		case len(line) > 0 && len(name) == 0: // a comment
			s.worked = true
		case string(name) == "id":
			if id, _ = strconv.ParseUint(string(field), 10, 64); id != s.next {
				return l.reject("event out of order")
			}
		case string(name) == "data":
			data = append(data[:0], field...)
		}
	}
}
