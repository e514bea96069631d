package metrics_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"paxos/engine"
	"paxos/engine/metrics"
)

// The metrics of an engine join those that the program registers itself.
func ExampleNewCollector() {
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	// With Mount, the engine does not listen. A cluster of one needs no connections.
	e, err := engine.Start(ctx, engine.Options{Dir: dir, Self: "127.0.0.1:7000", Mount: true, Init: true})
	if err != nil {
		log.Fatal(err)
	}
	defer e.Stop()

	registry := prometheus.NewRegistry() // or prometheus.DefaultRegisterer
	registry.MustRegister(metrics.NewCollector(e, "v1.2.3"))

	families, err := registry.Gather()
	if err != nil {
		log.Fatal(err)
	}
	for _, family := range families {
		if family.GetName() == "paxos_members" {
			fmt.Println(family.GetName(), family.GetMetric()[0].GetGauge().GetValue())
		}
	}
	// Output: paxos_members 1
}

// A collector belongs to one engine. A program that starts its node again replaces the collector.
func ExampleNewCollector_restart() {
	dir, err := os.MkdirTemp("", "engine")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	registry := prometheus.NewRegistry()
	var collector prometheus.Collector
	for _, first := range []bool{true, false} {
		e, err := engine.Start(context.Background(), engine.Options{Dir: dir, Self: "127.0.0.1:7000", Mount: true, Init: first})
		if err != nil {
			log.Fatal(err)
		}
		if collector != nil { // only after Start has succeeded: until then, it reports the end
			registry.Unregister(collector)
		}
		collector = metrics.NewCollector(e, "v1.2.3")
		registry.MustRegister(collector)

		printCondition := func() {
			families, _ := registry.Gather()
			for _, family := range families {
				if family.GetName() == "paxos_condition" {
					fmt.Println("stopped:", family.GetMetric()[0].GetLabel()[0].GetValue() == "stopped")
				}
			}
		}
		printCondition()
		if err := e.Stop(); err != nil {
			log.Fatal(err)
		}
		printCondition()
	}
	// Output:
	// stopped: false
	// stopped: true
	// stopped: false
	// stopped: true
}
