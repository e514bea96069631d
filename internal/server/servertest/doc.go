// Package servertest provides an engine for tests of what uses a list server: its HTTP
// API, its clients, its commands.
//
// [Engine] is a cluster of one member that decides immediately and keeps nothing on
// disk. Its list is the real one (list.State), with real views, sessions and encoded
// chunks. Its fields and methods inject failures.
package servertest
