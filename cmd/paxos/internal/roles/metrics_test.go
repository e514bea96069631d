package roles

import (
	"testing"

	"paxos/cmd/paxos/internal/cli"
	"paxos/protocol"
)

func TestTheAddressOfMetricsComesFromFlagOrEnvironment(t *testing.T) {
	if m := resolved(t, protocol.RoleLearner).flags.monitoring; m.Address != "" {
		t.Errorf("by default it listens on %q", m.Address)
	}
	t.Setenv(cli.EnvMetrics, "9100")
	if m := resolved(t, protocol.RoleLearner).flags.monitoring; m.Address != "127.0.0.1:9100" || m.Pprof {
		t.Errorf("environment: %+v", m)
	}
	if m := resolved(t, protocol.RoleLearner, "--metrics", "n1:7", "--pprof").flags.monitoring; m.Address != "n1:7" || !m.Pprof {
		t.Errorf("flag: %+v", m)
	}
	if m := resolved(t, protocol.RoleLearner, "--metrics", "").flags.monitoring; m.Address != "" {
		t.Errorf("an empty flag, which switches it off: %+v", m)
	}
}
