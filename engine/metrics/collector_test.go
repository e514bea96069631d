package metrics

import (
	"context"
	"io"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

// idle is a state machine without state.
type idle struct{}

func (idle) Apply([]byte) any { return nil }

func (idle) Snapshot(io.Writer) error { return nil }

func (idle) Restore(io.Reader) error { return nil }

// gathered returns the values of a node's gauges after one command.
func gathered(t *testing.T, machine engine.Machine) map[string]float64 {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	e, err := engine.Start(ctx, engine.Options{Dir: t.TempDir(), Self: "127.0.0.1:7000", Mount: true, Init: true, Machine: machine})
	must(t, err)
	defer e.Stop()
	if _, err := e.Propose(ctx, []byte("a")); err != nil {
		t.Fatal(err)
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(NewCollector(e, "v1"))
	all, err := registry.Gather()
	must(t, err)
	values := map[string]float64{}
	for _, family := range all {
		values[family.GetName()] = family.GetMetric()[0].GetGauge().GetValue()
	}
	return values
}

func TestMetricsTellOfNodeAndMachine(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		values := gathered(t, idle{})
		if values["paxos_machine_applied_commands"] != 1 || values["paxos_list_length"] != 1 {
			t.Errorf("after one command: %v", values)
		}
	})
}

func TestWithoutAMachineMetricsTellOfTheNode(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		values := gathered(t, nil)
		if _, has := values["paxos_machine_applied_commands"]; has || values["paxos_list_length"] != 1 {
			t.Errorf("after one command: %v", values)
		}
	})
}

func TestSeveralEnginesFitOneRegistry(t *testing.T) {
	testbed.Test(t, func(t *testing.T) {
		registry := prometheus.NewPedanticRegistry()
		for _, name := range []string{"orders", "users"} {
			e, err := engine.Start(t.Context(), engine.Options{Dir: t.TempDir(), Self: "127.0.0.1:7000", Mount: true, Init: true, Machine: idle{}, Name: name})
			must(t, err)
			defer e.Stop()
			must(t, registry.Register(NewCollector(e, "v1")))
		}
		all, err := registry.Gather()
		must(t, err)
		for _, family := range all {
			if family.GetName() != "paxos_machine_applied_commands" {
				continue
			}
			if m := family.GetMetric(); len(m) != 2 || m[0].GetLabel()[0].GetValue() != "orders" || m[1].GetLabel()[0].GetValue() != "users" {
				t.Errorf("%v", m)
			}
			return
		}
		t.Error("the metric is missing")
	})
}
