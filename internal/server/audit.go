package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"paxos/internal/sys/logger"
)

// maxAudited limits each text of a client in the log. Every valid body is shorter.
const maxAudited = 400

// audited reports whether requests to the route are logged. A backup needs no admin token, but copies the whole list.
func (rt *route) audited() bool { return rt.admin || rt.path == pathBackup }

// auditStart logs a request before it is carried out, and waits for the line unless the log is a second behind.
// In that case a crash can hide the request, but the operator may need it to take the server out of service.
func (x *exchange) auditStart(rt *route) {
	fields := x.origin(rt)
	var body bytes.Buffer
	if json.Compact(&body, x.body) == nil { // white space must not push the content out of the line
		fields = append(fields, "body", fmt.Sprintf("%.*s", maxAudited, &body))
	}
	x.s.log.Info("administrative request received", fields...)
	logger.Flush(x.s.log)
}

// auditEnd logs the result of a request, which may have been refused before auditStart.
func (x *exchange) auditEnd(rt *route, err error) {
	fields := append(x.origin(rt), "status", x.code)
	if err != nil {
		fields = append(fields, "error", err)
	}
	if errors.Is(err, errRevoked) { // unlike other requests with that status, it may have had its effect
		fields = append(fields, "outcome", "unknown")
	}
	x.s.log.Info("administrative request ended", fields...)
}

// origin returns the fields of a log line that identify a request and its sender.
func (x *exchange) origin(rt *route) []any {
	fields := []any{"endpoint", rt.name, "client", x.r.RemoteAddr}
	if chain := strings.Join(x.r.Header["X-Forwarded-For"], ", "); chain != "" {
		// Proxies add to the end, and the client chooses the beginning.
		fields = append(fields, "forwarded_for", chain[max(len(chain)-maxAudited, 0):])
	}
	return fields
}
