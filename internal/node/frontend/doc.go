// Package frontend is the front end of a list server: it queues the commands and linearizable
// reads of the server's own clients until they have their answers.
//
//   - [Frontend] is pure: it has no goroutine and no clock. The event loop steps it.
//   - [Call] is what a client waits for. It is the only part that another goroutine touches.
//   - [Proposal] is a call with one payload whose memory is reused, for programs that embed the
//     engine. An [Admission] lets their callers wait where others are refused.
package frontend
