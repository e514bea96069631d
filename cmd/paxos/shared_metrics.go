package main

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/internal/httpx/exporter"
	"paxos/node"
	"paxos/node/metrics"
)

// monitoring holds the settings of the metrics endpoint.
type monitoring struct {
	address string // host:port after resolve; empty: disabled
	pprof   bool
}

func (m *monitoring) register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&m.address, "metrics", "", "serve /metrics (for Prometheus) and /healthz at `ADDRESS`: HOST:PORT, or PORT on 127.0.0.1 (also "+envMetrics+"; default: off)")
	cmd.Flags().BoolVar(&m.pprof, "pprof", false, "also serve Go profiles at /debug/pprof; requires --metrics")
}

// resolve reads the address from the flag or the environment. All its errors are usage errors.
func (m *monitoring) resolve(cmd *cobra.Command) (err error) {
	if cmd.Flags().Lookup("metrics") == nil {
		return nil
	}
	text := flagOrEnv(cmd, "metrics", envMetrics, "")
	switch {
	case text == "" && m.pprof:
		return errors.New("--pprof requires --metrics, which sets the address")
	case text == "":
		return nil
	}
	if m.address, err = exporter.ParseAddress(text); err != nil {
		return fmt.Errorf("--metrics (%s): %w", envMetrics, err)
	}
	if m.pprof {
		runtime.MemProfileRate = 512 << 10 // bytes between two samples; costs half a percent of CPU time
	}
	return nil
}

// listen opens the address. Without one it returns nil, which is a
// valid Exporter that does nothing.
func (m monitoring) listen() (*exporter.Exporter, error) {
	if m.address == "" {
		return nil, nil
	}
	e, err := exporter.Listen(m.address)
	if err != nil {
		return nil, fail(networkExitCode(err), fmt.Errorf("--metrics (%s): %w", envMetrics, err))
	}
	return e, nil
}

// serve serves the metrics of the process that gets the returned probe. It returns nil if e is nil.
func (m monitoring) serve(e *exporter.Exporter, log hclog.Logger) *node.Probe {
	if e == nil {
		return nil
	}
	probe := new(node.Probe)
	source := metrics.Source(probe.Figures)
	e.Serve(exporter.Options{
		Page: metrics.Page(metrics.NewRegistry(source, programVersion())), Health: source.Health,
		Profiles: m.pprof, Log: log,
	})
	return probe
}
