package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"paxos/engine"
	"paxos/internal/discovery"
	"paxos/internal/node/meter"
	"paxos/internal/node/metrics"
)

// NewCollector returns a collector for the metrics of an engine's node and
// of its state machine. version is the version of the caller's program. If Options.Name is
// set, it is the label "group" of all metrics. So the collectors of several engines fit one
// registry, provided that all of them have a name.
//
// After the engine has ended, the collector reports a node that neither leads nor votes. It does not follow
// a new Start: unregister it, and register a new one, as in the example.
func NewCollector(e *engine.Engine, version string) prometheus.Collector {
	source := func() (engine.Figures, bool) {
		f, known := e.Figures()
		f.Links = peerLinks(f.Links, e.Peers())
		return f, known
	}
	c := collector{e, metrics.NewCollector(source, version)}
	if e.Group() == "" {
		return c
	}
	return prometheus.WrapCollectorWith(prometheus.Labels{"group": e.Group()}, c)
}

// peerLinks combines the measured links with the state of the connections.
func peerLinks(measured []meter.Link, peers []engine.PeerStatus) (all []meter.Link) {
	for _, p := range peers {
		all = append(all, discovery.Link(measured, p.ID, p.Connected, int64(p.QueuedBytes)))
	}
	return all
}

// collector adds the metrics of the state machine to those of the node.
type collector struct {
	engine *engine.Engine
	node   prometheus.Collector
}

// figure is a metric of the state machine.
type figure struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	of   func(*engine.MachineFigures) uint64
}

func newFigure(name, help string, kind prometheus.ValueType, of func(*engine.MachineFigures) uint64) figure {
	return figure{prometheus.NewDesc(name, help, nil, nil), kind, of}
}

var figures = []figure{
	newFigure("paxos_machine_applied_commands", "Commands that the state machine has applied or restored from an image.", prometheus.GaugeValue,
		func(f *engine.MachineFigures) uint64 { return f.Applied }),
	newFigure("paxos_machine_behind_commands", "Commands in the list that the state machine has not applied yet.", prometheus.GaugeValue,
		func(f *engine.MachineFigures) uint64 { return f.Behind }),
	newFigure("paxos_machine_waiting_commands", "Commands waiting for their result on this node.", prometheus.GaugeValue,
		func(f *engine.MachineFigures) uint64 { return f.Waiting }),
	newFigure("paxos_machine_images_total", "Images of the state machine written.", prometheus.CounterValue,
		func(f *engine.MachineFigures) uint64 { return f.Images }),
	newFigure("paxos_machine_image_failures_total", "Images not written because Snapshot returned an error.", prometheus.CounterValue,
		func(f *engine.MachineFigures) uint64 { return f.ImageFailures }),
	newFigure("paxos_machine_restores_total", "Images restored into the state machine.", prometheus.CounterValue,
		func(f *engine.MachineFigures) uint64 { return f.Restores }),
	newFigure("paxos_machine_image_bytes", "Bytes of the newest image, before compression.", prometheus.GaugeValue,
		func(f *engine.MachineFigures) uint64 { return f.ImageBytes }),
	newFigure("paxos_machine_image_commands", "Commands that the newest image covers.", prometheus.GaugeValue,
		func(f *engine.MachineFigures) uint64 { return f.ImageCommands }),
}

// Describe implements prometheus.Collector.
func (c collector) Describe(out chan<- *prometheus.Desc) {
	c.node.Describe(out)
	for _, f := range figures {
		out <- f.desc
	}
}

// Collect implements prometheus.Collector.
func (c collector) Collect(out chan<- prometheus.Metric) {
	c.node.Collect(out)
	now, ok := c.engine.MachineFigures()
	if !ok {
		return
	}
	for _, f := range figures {
		out <- prometheus.MustNewConstMetric(f.desc, f.kind, float64(f.of(&now)))
	}
}
