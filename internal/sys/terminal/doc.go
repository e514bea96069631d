// Package terminal shows progress on a terminal. If stderr is a file or a pipe, it prints nothing.
package terminal
