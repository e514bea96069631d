// Package terminal shows progress on a terminal. If stderr is a file or a pipe, it prints nothing.
// It also formats numbers, values and commands for people.
package terminal
