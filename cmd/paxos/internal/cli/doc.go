// Package cli holds what the groups of commands share, and the commands that describe the program
// itself: version, man, completion and the help topics.
//
// A command wraps its function in [Action], gives its errors an exit code with [Fail], and lists
// these codes for --help with [ExitsTo].
//
//   - exit.go: exit codes and the errors that they belong to;
//   - help.go: the layout of --help;
//   - spellings.go, mistakes.go: other ways to write a command line, and the errors for a wrong one;
//   - output.go, log.go: reports as text and in JSON, and the log;
//   - process.go: signals, memory, and addresses that are not up yet;
//   - environment.go: the variables that override a config file;
//   - list_flags.go, credentials.go: flags and client of the commands that query list servers;
//   - numbers.go: how all flags read numbers;
//   - entries.go: how list and export read a list that is trimmed;
//   - limits.go, max_value.go, metrics.go, scrub.go: flags that several commands have.
//
// exporter.go implements the listener behind --metrics: /metrics for
// Prometheus, /healthz and, if enabled, Go's profiles at /debug/pprof.
//
// [ListenForMetrics] binds the address before the process does anything else, so that a port conflict
// is reported immediately. [Exporter.Serve] starts to answer requests, and [Exporter.Close]
// stops. Connections, the time and size of a request, and the time of a response are limited.
package cli
