package servers

import (
	"slices"
	"testing"
)

func TestAServerTakesFlagsFromTheEnvironment(t *testing.T) {
	t.Setenv("PAXOS_CLUSTER", "servers")
	t.Setenv("PAXOS_DATA_DIR", "data")
	t.Setenv("PAXOS_LISTEN", "") // like a missing one
	t.Setenv("PAXOS_NODE", "n1")
	t.Setenv("PAXOS_RESERVE", "7")
	cmd := NewServer(nil)
	ok(t, cmd.ParseFlags([]string{"--node", "n2"}))
	ok(t, cmd.PreRunE(cmd, nil))
	ok(t, cmd.ValidateRequiredFlags())
	for flag, want := range map[string]string{"cluster": "servers", "data-dir": "data", "listen": "", "node": "n2", "reserve": "7"} {
		if got := cmd.Flags().Lookup(flag).Value.String(); got != want {
			t.Errorf("--%s is %q, want %q", flag, got, want)
		}
	}
	if cmd.Flags().Changed("listen") || !cmd.Flags().Changed("reserve") {
		t.Error("a variable must count as a given flag, and an empty one must not")
	}
}

func TestUnknownVariablesAreFound(t *testing.T) {
	t.Setenv("PAXOS_DATA", "x")
	t.Setenv("PAXOS_DATA_DIR", "x")
	t.Setenv("PAXOS_KEY_FILE", "x")
	unknown := unknownVariables(NewServer(nil))
	for name, want := range map[string]bool{"PAXOS_DATA": true, "PAXOS_DATA_DIR": false, "PAXOS_KEY_FILE": false} {
		if slices.Contains(unknown, name) != want {
			t.Errorf("%s: unknown is %v, want %v", name, !want, want)
		}
	}
}
