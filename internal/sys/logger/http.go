package logger

import (
	"log"
	"strings"

	"github.com/hashicorp/go-hclog"
)

// ForHTTP returns the ErrorLog of an http.Server. A panic in a handler, which net/http recovers from, is
// logged as an error. All other lines are for debugging, because any client can cause them.
func ForHTTP(to hclog.Logger) *log.Logger { return log.New(httpLines{to}, "", 0) }

type httpLines struct{ log hclog.Logger }

func (h httpLines) Write(p []byte) (int, error) {
	line := strings.TrimSpace(string(p))
	if strings.HasPrefix(line, "http: panic serving ") {
		h.log.Error("a request caused a panic", "error", line)
	} else {
		h.log.Debug(line)
	}
	return len(p), nil
}
