package cli

import (
	"errors"
	"fmt"
	"runtime"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/cobra"

	"paxos/internal/node/meter"
	"paxos/internal/node/metrics"
	"paxos/internal/sys/platform"
)

// Monitoring holds the settings of the metrics endpoint.
type Monitoring struct {
	Address string // host:port after resolve; empty: disabled
	Pprof   bool

	version string            // of the program
	network platform.Platform // of the command
}

// Register adds --metrics and --pprof to cmd.
func (m *Monitoring) Register(cmd *cobra.Command) {
	cmd.Flags().StringVar(&m.Address, "metrics", "", "serve /metrics (for Prometheus) and /healthz at `ADDRESS`: HOST:PORT, or PORT on 127.0.0.1 (also "+EnvMetrics+"; default: off)")
	cmd.Flags().BoolVar(&m.Pprof, "pprof", false, "also serve Go profiles at /debug/pprof; requires --metrics")
}

// Resolve reads the address from the flag or the environment. All its errors are usage errors.
func (m *Monitoring) Resolve(cmd *cobra.Command) (err error) {
	if cmd.Flags().Lookup("metrics") == nil {
		return nil
	}
	m.version = cmd.Root().Version
	m.network = PlatformOf(cmd.Context())
	text := FlagOrEnv(cmd, "metrics", EnvMetrics, "")
	switch {
	case text == "" && m.Pprof:
		return errors.New("--pprof requires --metrics, which sets the address")
	case text == "":
		return nil
	}
	if m.Address, err = parseMetricsAddress(text); err != nil {
		return fmt.Errorf("--metrics (%s): %w", EnvMetrics, err)
	}
	if m.Pprof {
		runtime.MemProfileRate = 512 << 10 // bytes between two samples; costs half a percent of CPU time
	}
	return nil
}

// Listen opens the address. Without one it returns nil, which is a
// valid Exporter that does nothing.
func (m Monitoring) Listen() (*Exporter, error) {
	if m.Address == "" {
		return nil, nil
	}
	e, err := ListenForMetrics(m.network, m.Address)
	if err != nil {
		return nil, Fail(NetworkExitCode(err), fmt.Errorf("--metrics (%s): %w", EnvMetrics, err))
	}
	return e, nil
}

// Serve serves the metrics of the process that gets the returned probe. It returns nil if e is nil.
func (m Monitoring) Serve(e *Exporter, log hclog.Logger) *meter.Probe {
	if e == nil {
		return nil
	}
	probe := new(meter.Probe)
	source := metrics.Source(probe.Figures)
	e.Serve(ExporterOptions{
		Page: metrics.Page(metrics.NewRegistry(source, m.version)), Health: source.Health,
		Profiles: m.Pprof, Log: log,
	})
	return probe
}
