// Package server implements the HTTP API of a list server. docs/reference/http-api.md describes
// the API, docs/openapi.yaml is its machine-readable form.
//
// # From a connection to a response
//
//	server.go     Server, its options and limits, start and shutdown
//	routes.go     the endpoints; errors for unknown paths and methods
//	exchange.go   one request and its response: body, deadlines, errors
//	founding.go   refuses clients of another cluster with the same id
//	tokens.go     which token a request needs; revoke.go ends it if that token is removed
//	audit.go      the log lines of administrative requests
//	body.go       request bodies, limited in size, total memory and time, and their JSON
//	append.go     requests that append to the list; legacy.go has the old one
//	bulk.go       the request that appends plain values; decoder.go finds them in its body
//	read.go       requests that read the list; watch.go has the one that follows it
//	events.go     the events of the newest values, which all watchers share
//	pacer.go      the turns of watches and long responses, which give way to appends; yield.go ends a turn
//	large.go      values that are longer than an entry
//	retention.go  requests that trim the list, and the error for a trimmed value
//	status.go     status and health of this server; members.go has the members
//	links.go      the links to the peers, and their effect on readiness
//	page.go       the page for browsers
//	metrics.go    the metrics of this package
//	errors.go     the status, code, message and outcome of each error
//
// Requests are executed by an [Engine]: an engine.List, or a list in memory in some tests.
//
// # Resource limits
//
// Memory does not grow with the list or the number of clients, even malicious ones (rule
// 8): see [Limits]. A read of the list is sent in pieces of 64 KiB. Each piece is built
// from its own View, which is released before the piece is written to the network. So a
// slow reader holds one buffer and nothing else, and is disconnected if it does not
// receive a piece in time. The length of a response is fixed at its start. Indexes never
// change their meaning, so they remain valid from one View to the next, unless a trim
// has passed them. The response then fails, and never skips a value.
//
// # Outcomes
//
// Every error reports whether the command was executed: "unknown" if the cluster may
// have received it, "not_done" only if that is impossible. If a list cannot be sent
// completely, the connection is aborted, so that the client does not take a part for the
// complete list.
package server
