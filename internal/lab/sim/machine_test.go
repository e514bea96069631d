package sim

import (
	"testing"

	"paxos/engine"
)

// echo is a machine without a state.
type echo struct{ engine.Machine }

func (echo) Apply(command []byte) any { return string(command) }

// The end of a run applies the history again, and a list reuses the memory of its commands.
func TestTheHistoryKeepsItsOwnCopyOfACommand(t *testing.T) {
	m := &Machine{New: func() engine.Machine { return echo{} }}
	w := &world{options: Options{Machine: m}, checker: &checker{machine: newMachineModel(m)}}
	command := []byte("first")
	(&subject{Machine: m.New(), h: &host{w: w}}).apply(0, command)
	clear(command)
	if got := w.checker.machine.history()[0].Command; string(got) != "first" {
		t.Errorf("the history has %q", got)
	}
}
