package server

import (
	"fmt"
	"net/http"
	"strings"

	"paxos/internal/sys/httpx"
)

// An EventSource reconnects by itself, but only after a response with status 200, and
// it sends nothing but the last id that it has received. See the HTML standard, section 9.2.

// mediaEvents is the media type of server-sent events.
const mediaEvents = "text/event-stream"

// acceptsEvents reports whether a request names server-sent events as its format.
func acceptsEvents(r *http.Request) bool { return qualities(r.Header["Accept"])[mediaEvents] > 0 }

// isEventSource reports whether a request comes from a browser's EventSource, or from a library that imitates it.
func isEventSource(r *http.Request) bool {
	return acceptsEvents(r) && (httpx.FromBrowser(r) || bypassesCaches(r))
}

// bypassesCaches reports whether a request has the header that the standard makes an EventSource send. A plain fetch lacks it.
func bypassesCaches(r *http.Request) bool { return r.Header.Get("Cache-Control") == "no-cache" }

// postponed reports whether f is a temporary failure of a watch, which an EventSource would take for a permanent one.
func (x *exchange) postponed(f *failure) bool {
	temporary := f.status == http.StatusServiceUnavailable || f.status == http.StatusTooManyRequests
	return temporary && x.r.Method == http.MethodGet && x.r.URL.Path == pathWatch && isEventSource(x.r)
}

// retryLater answers with a stream that has no event, so that the client reconnects after a second.
func (x *exchange) retryLater(f *failure) {
	x.w.Header()["Connection"] = connectionClose // a load balancer can choose another server for the next one
	x.start(http.StatusOK, typeEvents)
	_ = x.send(fmt.Appendf(nil, ": %s\nretry: 1000\n\n", strings.Join(strings.Fields(f.Error()), " "))) // on error, the client has disconnected
}

// markPosition sends an id without a value, which the client sends back when it reconnects. next is
// the index of the next value. An EventSource cannot set headers, so its id also names the cluster and its founding.
func (x *exchange) markPosition(next uint64) error {
	mark := fmt.Appendf(nil, "id: %d", int64(next)-1)
	if isEventSource(x.r) {
		mark = append(append(mark, '@'), x.s.cluster[0]...)
		if founding := x.s.founding(); founding != nil {
			mark = append(append(mark, '.'), founding[0]...)
		}
	}
	// Versions 3 and 4 of npm's eventsource keep only the id of an event, and an event needs a data field. The name hides
	// this event from onmessage, and a field without a colon does not match a search for "data:". A simpler parser
	// could still take it for a value, so only a client with all the headers of a standard EventSource gets it.
	if httpx.FromBrowser(x.r) && bypassesCaches(x.r) {
		mark = fmt.Appendf(nil, "event: position\n%s\ndata", mark)
	}
	return x.send(append(mark, "\n\n"...))
}

// resumeAfter returns the index of the value that follows an id, which is that of an event or of markPosition.
func (s *Server) resumeAfter(id string) (uint64, error) {
	id, cluster, _ := strings.Cut(id, "@")
	cluster, founding, _ := strings.Cut(cluster, ".")
	if err := s.checkCluster(cluster, founding); err != nil || id == "-1" {
		return 0, err
	}
	last, err := parseIndex("Last-Event-ID", id)
	return last + 1, err
}
