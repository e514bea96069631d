// Package frontend is the front end of a list server: it queues the commands and linearizable
// reads of the server's own clients until they have their answers.
//
//   - [Frontend] is pure: it has no goroutine and no clock. The event loop steps it.
//   - [Call] is what a client waits for. It is the only part that another goroutine touches.
//   - [Proposal] is a call with one payload whose memory is reused, for programs that embed the
//     engine. An [Admission] lets their callers wait where others are refused.
//
// unsent.go marks the error of a request that has not left its process.
//
// The outcome of some errors is unknown because an earlier copy of the request may have taken
// effect. With this mark, a client that has sent no earlier copy knows that nothing was done.
package frontend
