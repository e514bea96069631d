// Package compat lists what users' scripts and programs rely on besides the Go API:
// commands, flags, exit codes, HTTP routes and JSON fields. They are in list.txt, one per
// line, which may only grow. The packages that define them call [Keep] in their tests.
//
// The Go API is checked by .ci/api-check, with a program that package program writes.
package compat
