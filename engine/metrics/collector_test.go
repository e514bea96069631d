package metrics

import (
	"context"
	"io"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"paxos/engine"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/node/metrics"
)

// must ends the test if an error is not nil.
var must = ensure.NoError

// idle is a state machine without state.
type idle struct{}

func (idle) Apply([]byte) any { return nil }

func (idle) Snapshot(io.Writer) error { return nil }

func (idle) Restore(io.Reader) error { return nil }

// start returns a node that has applied one command.
func start(t *testing.T, machine engine.Machine) *engine.Engine {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	e, err := engine.Start(ctx, engine.Options{Dir: t.TempDir(), Self: "127.0.0.1:7000", Mount: true, Init: true, Machine: machine})
	must(t, err)
	t.Cleanup(func() { _ = e.Stop() })
	if _, err := e.Propose(ctx, []byte("a")); err != nil {
		t.Fatal(err)
	}
	return e
}

// gathered returns the values of a node's gauges after one command.
func gathered(t *testing.T, machine engine.Machine) map[string]float64 {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(NewCollector(start(t, machine), "v1"))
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

func TestAnEngineThatHasEndedNeitherLeadsNorVotes(t *testing.T) {
	for name, end := range map[string]func(*testing.T, *engine.Engine){
		"stopped": func(t *testing.T, e *engine.Engine) { must(t, e.Stop()) },
		"failed":  func(t *testing.T, e *engine.Engine) { e.Begin([]byte("exit")) },
	} {
		t.Run(name, func(t *testing.T) {
			testbed.Test(t, func(t *testing.T) {
				e := start(t, exiting{})
				time.Sleep(time.Second) // until the first heartbeat
				wantSeries(t, e, "paxos_leads 1", "paxos_is_voter 1", `paxos_condition{condition="ok"} 1`)
				end(t, e)
				<-e.Done()
				wantSeries(t, e, "paxos_leads 0", "paxos_leader_id 0", "paxos_is_voter 0", `paxos_condition{condition="`+name+`"} 1`,
					"paxos_node_info{", "paxos_members 1", "paxos_voters 1", "paxos_loop_unanswered_seconds 0")
				if f, known := e.Figures(); !known || f.Length == 0 {
					t.Errorf("the figures are %+v, %t", f, known)
				}
			})
		})
	}
}

// exiting is a machine that ends its engine at the command "exit".
type exiting struct{ idle }

func (exiting) Apply(command []byte) any {
	if string(command) == "exit" {
		runtime.Goexit()
	}
	return nil
}

// wantSeries checks that a scrape has lines that begin with each of the texts.
func wantSeries(t *testing.T, e *engine.Engine, want ...string) {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(NewCollector(e, "v1"))
	page := httptest.NewRecorder()
	metrics.Page(registry).ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, line := range want {
		if !strings.Contains(page.Body.String(), "\n"+line) {
			t.Errorf("the scrape lacks %s", line)
		}
	}
}
