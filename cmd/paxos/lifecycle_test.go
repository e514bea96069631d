package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"paxos/internal/lab/ailment"
	"paxos/internal/lab/fault"
	"paxos/internal/lab/local/process"
	"paxos/internal/lab/testbed"
	"paxos/internal/lab/testutil/size"
	"paxos/internal/lab/torture"
	"paxos/internal/sys/platform"
)

var (
	firstSequence = flag.Uint64("first", 1, "seed of the first sequence of TestLifecycle")
	sequences     = flag.Uint64("sequences", 0, "number of sequences of TestLifecycle (default: by TEST_SIZE)")
)

// TestLifecycle is the search that docs/internals/torture.md describes under "The operator in simulated time".
func TestLifecycle(t *testing.T) {
	count := *sequences
	if count == 0 {
		count = size.Among[uint64](8, 12, 40)
	}
	for seed := *firstSequence; seed < *firstSequence+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if transcript, err := playSequence(t, seed); err != nil {
				writeFile(t, filepath.Join(t.ArtifactDir(), "transcript"), transcript)
				t.Errorf("seed %d: %v\n-artifacts keeps the commands and logs", seed, err)
			}
		})
	}
}

func playSequence(t *testing.T, seed uint64) (transcript string, err error) {
	var text strings.Builder
	testbed.Test(t, func(t *testing.T) {
		t.Chdir(t.TempDir())
		s := &site{Network: testbed.NetworkOf(t), t: t, program: inProcess(t), transcript: log.New(&text, "", 0), hosts: map[string]*siteHost{}}
		err = torture.Lifecycle(t.Context(), s, seed, s.logOf("operator"))
	})
	return text.String(), err
}

// site implements torture.Site with the commands of this program on a testbed.
type site struct {
	*testbed.Network
	t          *testing.T
	program    app
	transcript *log.Logger
	hosts      map[string]*siteHost // by name; complete before the first process starts
}

// siteHost is the platform of one machine.
type siteHost struct {
	machine
	address string
	resolve func(string) string
	patient ailment.Host
	resume  atomic.Pointer[func()] // ends the latest hang
}

func (h *siteHost) Listen(string) (net.Listener, error) { return h.Volume.Listen(h.address) }

func (h *siteHost) Dial(ctx context.Context, _, to string) (net.Conn, error) {
	return h.Volume.Dial(ctx, h.address, h.resolve(to))
}

func (s *site) AddMachine(name, address string, resolve func(string) string) torture.Volume {
	h := &siteHost{machine: machine{Volume: s.Mount(s.t, name)}, address: address, resolve: resolve}
	s.t.Cleanup(platform.Mount(h.Dir(), h))
	h.patient.Volume = h.Volume
	h.patient.Address = address
	for _, other := range s.hosts {
		h.patient.Peers = append(h.patient.Peers, other.address)
		other.patient.Peers = append(other.patient.Peers, address)
	}
	s.t.Cleanup(h.endHang)
	s.hosts[name] = h
	return h
}

func (s *site) Afflict(name string, r *rand.Rand) torture.Ailment {
	lowSpace := func(a ailment.Ailment) bool { return a.Kind == fault.FullDisk && !a.Fatal }
	table := ailment.Table(ailment.Reserve | ailment.Connections)
	a := table[r.IntN(len(table))]
	if r.IntN(3) == 0 { // this one has the most rules of its own
		a = table[slices.IndexFunc(table, lowSpace)]
	}
	h := s.hosts[name]
	cure := a.Inflict(&h.patient)
	if a.Kind == fault.Hang || a.Kind == fault.SlowDisk {
		h.resume.Store(&cure)
	}
	return torture.Ailment{Name: a.Name, LowSpace: lowSpace(a), Cure: cure}
}

// endHang lets the goroutines of a process end, because nothing can kill them.
func (h *siteHost) endHang() {
	if resume := h.resume.Swap(nil); resume != nil {
		(*resume)()
	}
}

func (s *site) Freeze() { synctest.Wait() }

func (s *site) Run(ctx context.Context, spec process.Spec, stdout, stderr io.Writer) int {
	if h := s.hosts[spec.Name]; h != nil {
		defer context.AfterFunc(ctx, h.endHang)()
		stderr = h.whileOn(h.patient.Log.Before(io.MultiWriter(stderr, s.logOf(spec.Name))))
	}
	return s.program.run(ctx, spec.Args, strings.NewReader(""), stdout, stderr)
}

// Kill cuts the power of a server. A command is only interrupted.
func (s *site) Kill(spec process.Spec, stop func()) {
	h := s.hosts[spec.Name]
	if h == nil {
		stop()
		return
	}
	h.kill(h.address, stop)
}

func (s *site) logOf(name string) io.Writer {
	return writerFunc(func(line []byte) (int, error) {
		s.transcript.Printf("%s: %s", name, line)
		return len(line), nil
	})
}
