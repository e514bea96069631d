package metrics

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"paxos/internal/core/health"
	"paxos/internal/node"
)

// Source returns the figures of a process, or false while there are none. It
// must be safe for concurrent use, as those of meter.Probe and node.Server are.
type Source func() (node.Figures, bool)

// NewRegistry returns a registry with the metrics of a process: those of
// source, the program's version, and the standard Go and process metrics.
func NewRegistry(source Source, version string) *prometheus.Registry {
	r := prometheus.NewRegistry()
	r.MustRegister(
		collector{source, version},
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return r
}

// NewCollector returns a collector with only the metrics of source
// and the program's version, for a program that has its own registry.
func NewCollector(source Source, version string) prometheus.Collector {
	return collector{source, version}
}

// scrapes is the maximum number of concurrent scrapes.
const scrapes = 4

// Page returns the handler for scrapes. Scrapes above the maximum number get status 503.
func Page(r *prometheus.Registry) http.Handler {
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{MaxRequestsInFlight: scrapes})
}

// Health returns why the process is unhealthy, or nil. It is for /healthz, so it reports only what
// a restart may end: a stuck event loop, or a disk that hangs.
func (source Source) Health() error {
	f, known := source()
	switch condition, _ := f.Judge(health.MaxStale); {
	case !known:
		return errors.New("it has not opened its store yet")
	case condition == health.Stuck:
		return fmt.Errorf("no answer for %v: %s", f.Unanswered.Round(time.Second), condition.Problem())
	case health.NeedsRestart(condition):
		return errors.New(condition.Problem())
	}
	return nil
}
