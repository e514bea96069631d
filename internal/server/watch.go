package server

import (
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/list"
	"paxos/protocol"
)

// pathWatch is the endpoint for watches.
const pathWatch = "/v1/watch"

// watch handles GET /v1/watch. It sends the entries from an index on, including future ones.
func (x *exchange) watch() error {
	q, err := x.query("from", "timeout")
	if err != nil {
		return err
	}
	from, err := x.watchFrom(q)
	if err != nil {
		return err
	}
	if first := x.view.Front().First; from < first {
		return trimmed(from, first)
	}
	if from >= x.view.Values() { // otherwise the client first gets what this server has
		if err := x.s.outOfDate(); err != nil {
			return err
		}
	}
	if !x.s.watches.acquire(1) {
		return busy("too many clients watch the list: the limit is %d", x.s.limits.Watches)
	}
	defer x.s.watches.release(1)
	x.announceFrom(from)
	x.w.Header()["Paxos-Consistency"] = []string{"local"}
	x.w.Header()["Paxos-Alive-Ms"] = []string{strconv.FormatInt(x.s.limits.Alive.Milliseconds(), 10)}
	x.w.Header()["X-Accel-Buffering"] = []string{"no"} // nginx would hold events back until its buffer is full
	x.start(http.StatusOK, typeEvents)
	if x.r.Method == http.MethodHead {
		return nil
	}
	// A policy can overtake the first value at any moment, so that is sent from the View that has chosen it.
	if q.Get("from") == fromFirst && from < x.view.Values() {
		if from, err = x.sendEvents(from, x.view, false); err != nil {
			return err
		}
	}
	// Without an index, the same request would begin at a later one when it is repeated.
	if isEventSource(x.r) || acceptsEvents(x.r) && !hasIndex(q) {
		if err := x.markPosition(from); err != nil {
			return err
		}
	}
	x.view = list.View{}              // a watch must not keep it in memory
	if err := x.flush(); err != nil { // the headers confirm the watch, even if no entry follows
		return err
	}
	return x.follow(from)
}

// watchFrom sets x.view, and returns the index to start at: the one after
// Last-Event-ID, else the query parameter from, else the end of the list.
func (x *exchange) watchFrom(q url.Values) (uint64, error) {
	id := x.r.Header.Get("Last-Event-Id")
	if id == "" && !hasIndex(q) {
		// The ends of the list are read like its length. A server that lags would deliver old values as new ones.
		if err := x.barrier(q); err != nil {
			return 0, err
		}
	}
	x.view = x.s.engine.View()
	switch {
	case id != "":
		return x.s.resumeAfter(id)
	case hasIndex(q):
		return parseFrom(q)
	case q.Has("from"):
		return x.view.Front().First, nil
	}
	return x.view.Values(), nil
}

// follow sends entries until the client disconnects, or the server stops or is out of date. If a trim
// overtakes it, the error aborts the connection. The client learns the reason when it reconnects.
func (x *exchange) follow(from uint64) error {
	alive := time.NewTicker(x.s.limits.Alive)
	defer alive.Stop()
	// A server that is catching up is out of date, too, but its watches continue while they have values to send.
	idle := time.NewTicker(max(x.s.limits.MaxStale/5, time.Millisecond))
	defer idle.Stop()
	marks, sent := isEventSource(x.r), false
	turn := x.s.turnFor(from)
	defer func() { turn.leave() }()
	for {
		select {
		case <-turn.started:
			if view := x.s.engine.View(); from < view.Values() {
				if x.missedFounding() {
					return nil
				}
				var err error
				if from, err = x.sendEvents(from, view, marks); err != nil {
					return err
				}
				sent = true
				alive.Reset(x.s.limits.Alive)
			}
			turn = x.s.turnFor(from)
		case <-idle.C:
			if !sent && turn.signal != atOnce && x.s.outOfDate() != nil {
				return nil
			}
			sent = false
		case <-alive.C:
			if err := x.send([]byte(": alive\n\n")); err != nil {
				return err
			}
			if err := x.flush(); err != nil {
				return err
			}
		case <-x.r.Context().Done():
			return nil
		case <-x.s.stopping:
			return nil
		case <-x.s.engine.Done():
			return nil
		}
	}
}

// turnFor returns the batch of a watcher that waits for a value. It does not start before the list has that value, or changes.
func (s *Server) turnFor(index uint64) *batch {
	changed := s.engine.Changed() // before the View, so that no later entry is missed
	switch view := s.engine.View(); {
	case index >= view.Values():
		return s.followers.join(changed)
	case view.Values()-index <= protocol.ChunkEntries:
		return s.followers.join(atOnce)
	}
	return s.replays.join(atOnce)
}

// sendEvents sends a piece with the values of a view from index from on, and then, if
// mark is set, the position. It returns the index after these values.
func (x *exchange) sendEvents(from uint64, view list.View, mark bool) (next uint64, err error) {
	end := view.Values()
	text, next := x.s.events.from(from, view)
	if next > from {
		x.s.metrics.reads.Add(float64(next - from))
		err = x.send(text)
	} else {
		next, err = x.sendPiece(from, end, eventStyle)
	}
	if err == nil && mark {
		err = x.markPosition(next)
	}
	if err != nil {
		return next, err
	}
	return next, x.flush()
}

// flush sends the data that net/http has buffered, within the deadline of the last send.
func (x *exchange) flush() error { return http.NewResponseController(x.w).Flush() }
