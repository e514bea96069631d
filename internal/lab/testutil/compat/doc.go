// Package compat lists what users' scripts and programs rely on besides the Go API:
// commands, flags, exit codes, HTTP routes and JSON fields. They are in list.txt, one per
// line. A line leaves only with a step in the changelog. The packages that define them call [Keep] in their tests.
//
// The Go API is checked in internal/lab/manual, which runs the examples of the last release.
package compat
