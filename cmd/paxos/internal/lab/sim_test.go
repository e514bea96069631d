package lab

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"paxos/engine"
	"paxos/internal/lab/sim"
)

func TestTheSimulatorAcceptsTheNamesOfNemeses(t *testing.T) {
	var o sim.Options
	f := simRunFlags{faults: []string{"kill", "disk-full", "pause"}}
	if err := f.chooseFaults(&o); err != nil || !slices.Equal(o.Faults, []string{"crash", "full-disk", "pause"}) {
		t.Errorf("%q, %v", o.Faults, err)
	}
}

func TestAFailingRunReportsHowToRepeatIt(t *testing.T) {
	failed := &sim.Result{Seed: 7, Failure: &sim.Failure{Check: "agreement", Message: "two values", Event: 12}}
	o := sim.Options{Seed: 7, Steps: 500}
	var out strings.Builder
	if writeSimText(&out, failed); !strings.Contains(out.String(), "agreement: two values (event 12") {
		t.Error(out.String())
	}
	out.Reset()
	var r SimJSON
	if writeSimJSON(&out, o, failed); json.Unmarshal([]byte(out.String()), &r) != nil ||
		r.Failure == nil || r.Failure.Repeat != "go run ./cmd/paxos sim --seed 7 --steps 500" {
		t.Error(out.String())
	}
}

func TestARunWithAPlantedBugIsRepeatedWithThatBug(t *testing.T) {
	t.Setenv(envPlanted, "lowest-vote-wins")
	got := repeatCommand(sim.Options{Seed: 7})
	if !strings.HasPrefix(got, "PAXOS_PLANTED=lowest-vote-wins ") || !strings.Contains(got, os.Args[0]) || !strings.HasSuffix(got, " sim --seed 7") {
		t.Error(got)
	}
}

type closedPipe struct{}

func (closedPipe) Write([]byte) (int, error) { return 0, syscall.EPIPE }

func TestAFailedSeedIsAnErrorWithoutAReader(t *testing.T) {
	cmd := NewSim()
	cmd.SetContext(t.Context())
	cmd.SetOut(closedPipe{})
	cmd.SetErr(io.Discard)
	failing := sim.Options{Machine: &sim.Machine{
		New:     func() engine.Machine { return struct{ engine.Machine }{} }, // each call panics
		Command: func(*rand.Rand) []byte { return []byte("command") },
	}}
	f := simFlags{json: true}
	if err := f.runMany(cmd, failing, 1, 1); err == nil {
		t.Error("the failure is not reported")
	}
}
