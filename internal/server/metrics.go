package server

import (
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"paxos/internal/node/metrics"
)

// httpMetrics are the metrics of this package, and the page with all metrics.
type httpMetrics struct {
	page     http.Handler
	requests *prometheus.HistogramVec
	appends  prometheus.Counter
	reads    prometheus.Counter
	barriers prometheus.Counter

	refusedBatches prometheus.Counter
	changedLines   prometheus.Counter
}

func newMeters(s *Server, reloadFailing func() bool) *httpMetrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m := &httpMetrics{
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "paxos_http_request_seconds", Help: "Duration of requests, by endpoint and status code.",
			Buckets: prometheus.ExponentialBuckets(0.00025, 4, 9), // 250 us to 16 s
		}, []string{"endpoint", "code"}),
		appends:  counter("paxos_http_appended_values_total", "Values appended and acknowledged."),
		reads:    counter("paxos_http_read_values_total", "Values read, including by watchers."),
		barriers: counter("paxos_http_linearizable_reads_total", "Requests for a linearizable read."),

		refusedBatches: counter("paxos_http_refused_batches_total", "Requests to /v1/values with a status from 400 to 499. A log shipper drops such a batch, or is stuck."),
		changedLines:   counter("paxos_http_changed_lines_total", "Lines and elements that /v1/values kept as text, because they could not be values."),
	}
	registry := metrics.NewRegistry(s.figures, s.version)
	registry.MustRegister(m.requests, m.appends, m.reads, m.barriers, m.refusedBatches, m.changedLines, peerCollector{s})
	gauge := func(name, help string, value func() float64) { // read at each scrape
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value))
	}
	gauge("paxos_http_connections", "Open connections, excluding those of peers.", func() float64 { return float64(s.conns.Count()) })
	gauge("paxos_http_appends_waiting", "Pending append requests.", func() float64 { return float64(s.appends.used.Load()) })
	gauge("paxos_http_watchers", "Clients that watch the list.", func() float64 { return float64(s.watches.used.Load()) })
	gauge("paxos_http_body_bytes", "Bytes of large request bodies in memory.", func() float64 { return float64(s.bodies.used.Load()) })
	gauge("paxos_reload_failing", "1 while a file with tokens or certificates is refused, and its old contents stay in use.", func() float64 {
		if reloadFailing != nil && reloadFailing() {
			return 1
		}
		return 0
	})
	m.page = metrics.Page(registry)
	return m
}

func (m *httpMetrics) observe(rt *route, code int, took time.Duration) {
	o := rt.took
	if code != http.StatusOK {
		o = m.requests.WithLabelValues(rt.name, strconv.Itoa(code))
	}
	o.Observe(took.Seconds())
}

// metricsPage handles GET /metrics.
func (x *exchange) metricsPage() error {
	_ = http.NewResponseController(x.w).SetWriteDeadline(time.Now().Add(x.s.limits.WriteTime))
	x.code = http.StatusOK
	x.s.metrics.page.ServeHTTP(x.w, x.r)
	return nil
}

// MetricsPage returns a handler for a separate metrics listener. It
// serves the same page as GET /metrics, but does not require a token.
func (s *Server) MetricsPage() http.Handler { return s.metrics.page }

var (
	descConnected = prometheus.NewDesc("paxos_peer_connected", "1 if the peer is connected, 0 if not.", []string{"peer"}, nil)
	descQueued    = prometheus.NewDesc("paxos_peer_queued_bytes", "Bytes queued for the peer.", []string{"peer"}, nil)
	descShed      = prometheus.NewDesc("paxos_peer_shed_total", "Messages to the peer dropped because its queue was full.", []string{"peer"}, nil)
)

// peerCollector collects the metrics of the connections to the peers.
type peerCollector struct{ s *Server }

// Describe implements prometheus.Collector.
func (c peerCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descConnected, descQueued, descShed} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (c peerCollector) Collect(out chan<- prometheus.Metric) {
	for _, p := range c.s.peerStatus() {
		id := p.ID.String()
		connected := 0.0
		if p.Connected {
			connected = 1
		}
		out <- prometheus.MustNewConstMetric(descConnected, prometheus.GaugeValue, connected, id)
		out <- prometheus.MustNewConstMetric(descQueued, prometheus.GaugeValue, float64(p.QueuedBytes), id)
		out <- prometheus.MustNewConstMetric(descShed, prometheus.CounterValue, float64(p.Shed), id)
	}
}
