// Package exporter implements the listener behind --metrics: /metrics for
// Prometheus, /healthz and, if enabled, Go's profiles at /debug/pprof.
//
// [Listen] binds the address before the process does anything else, so that a port conflict
// is reported immediately. [Exporter.Serve] starts to answer requests, and [Exporter.Close]
// stops. Connections, the time and size of a request, and the time of a response are limited.
package exporter
