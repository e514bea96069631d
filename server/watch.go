package server

import (
	"net/http"
	"net/url"
	"time"
)

// watch handles GET /v1/watch. It sends the entries from an index on, including future ones.
func (x *exchange) watch() error {
	q, err := x.query("from")
	if err != nil {
		return err
	}
	from, err := x.watchFrom(q)
	if err != nil {
		return err
	}
	if first := x.s.engine.View().Front().First; from < first {
		return trimmed(from, first)
	}
	if !x.s.watches.acquire(1) {
		return busy("too many clients watch the list: the limit is %d", x.s.limits.Watches)
	}
	defer x.s.watches.release(1)
	x.w.Header()["Paxos-Consistency"] = []string{"local"}
	x.start(http.StatusOK, typeEvents)
	if x.r.Method == http.MethodHead {
		return nil
	}
	if err := x.flush(); err != nil { // the headers confirm the watch, even if no entry follows
		return err
	}
	return x.follow(from)
}

// watchFrom returns the index to start at: the one after Last-Event-ID,
// else the query parameter from, else the end of the list.
func (x *exchange) watchFrom(q url.Values) (uint64, error) {
	if id := x.r.Header.Get("Last-Event-Id"); id != "" {
		last, err := parseIndex("Last-Event-ID", id)
		return last + 1, err
	}
	return index(q, "from", x.s.engine.View().Values())
}

// maxEvents is the number of entries that are sent between two checks for a shutdown.
const maxEvents = 16 << 10

// follow sends entries until the client disconnects or the server stops. If a trim overtakes
// it, the error aborts the connection, and the client learns the reason when it reconnects.
func (x *exchange) follow(from uint64) error {
	alive := time.NewTicker(x.s.limits.Alive)
	defer alive.Stop()
	for {
		changed := x.s.engine.Changed() // before the View, so that no later entry is missed
		if end := x.s.engine.View().Values(); from < end {
			to := min(end, from+maxEvents)
			if err := x.stream(from, to, style{contentType: typeEvents, after: "\n\n", event: true}); err != nil {
				return err
			}
			if err := x.flush(); err != nil {
				return err
			}
			from = to
			alive.Reset(x.s.limits.Alive)
			if to < end && !isClosed(x.s.stopping) {
				continue
			}
		}
		select {
		case <-changed:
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
		case <-x.s.engine.Failed():
			return nil
		}
	}
}

// flush sends the data that net/http has buffered, within the deadline of the last send.
func (x *exchange) flush() error { return http.NewResponseController(x.w).Flush() }
