package main

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testbed"
)

// simulate runs a test in simulated time, in parallel with others. Its commands and servers use a simulated network.
// The test may call neither t.Run nor t.Parallel. One that changes the working folder or the umask calls testbed.Test instead.
func simulate(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	t.Parallel()
	testbed.Test(t, test)
}

// machine is the volume of one simulated server.
type machine struct {
	*testbed.Volume
	off atomic.Bool // its power is cut
}

// kill cuts the power of the server at an address until stop has returned.
func (m *machine) kill(address string, stop func()) {
	m.off.Store(true)
	defer m.off.Store(false)
	m.CutPower(address, stop)
}

// whileOn drops the lines with which a server ends after a cut, because a killed process writes none.
func (m *machine) whileOn(log io.Writer) io.Writer {
	return writerFunc(func(line []byte) (int, error) {
		if m.off.Load() {
			return len(line), nil
		}
		return log.Write(line)
	})
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// simulation implements servers.Simulation with the command "server".
type simulation struct {
	*testbed.Network
	t       *testing.T
	program app

	mu       sync.Mutex
	machines map[string]*machine // by the folder of the store
}

func newSimulation(t *testing.T) *simulation {
	return &simulation{Network: testbed.NetworkOf(t), t: t, program: inProcess(t), machines: map[string]*machine{}}
}

func (s *simulation) machineOf(spec process.Spec) *machine {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.machines[spec.Store] == nil {
		s.machines[spec.Store] = &machine{Volume: s.Mount(s.t, spec.Store)}
	}
	return s.machines[spec.Store]
}

func (s *simulation) Run(ctx context.Context, spec process.Spec, stdout, stderr io.Writer) int {
	return s.program.run(ctx, spec.Args, strings.NewReader(""), stdout, s.machineOf(spec).whileOn(stderr))
}

func (s *simulation) Kill(spec process.Spec, stop func()) {
	address := spec.Args[slices.Index(spec.Args, "--node")+1]
	s.machineOf(spec).kill(address, stop)
}
