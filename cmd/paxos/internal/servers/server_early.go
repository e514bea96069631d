package servers

import (
	"net/http"
	"sync"
	"time"
)

// earlyWait is how long a request waits for a server that starts.
const earlyWait = 10 * time.Second

// earlyRequests handles the requests that arrive while a server detects its line. It refuses
// most of them, but lets a POST wait for the server: a proxy does not send that elsewhere.
type earlyRequests struct {
	refuse  http.Handler
	started chan struct{} // closed when server is set
	server  http.Handler
	once    sync.Once
}

func (e *earlyRequests) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handler := e.refuse
	if r.Method == http.MethodPost {
		select {
		case <-e.started:
			handler = e.server
		case <-time.After(earlyWait):
		}
	}
	handler.ServeHTTP(w, r)
}

// passTo passes the waiting requests to the server. It does nothing if e is nil.
func (e *earlyRequests) passTo(server http.Handler) {
	if e == nil {
		return
	}
	e.once.Do(func() {
		e.server = server
		close(e.started)
	})
}
