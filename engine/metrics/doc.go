// Package metrics collects Prometheus metrics of an engine: those of its node, which list servers
// export too, and those of its state machine. [NewCollector] returns a
// collector for the caller's own registry. docs/reference/metrics.md and docs/library/production.md
// describe the metrics.
//
// The package is separate from package engine, so that a program without metrics does
// not contain the code of Prometheus, which would be a fifth of a small program.
package metrics
