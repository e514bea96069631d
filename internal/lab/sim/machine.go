package sim

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"time"

	"paxos/engine"
)

// Machine is a caller's state machine, which is tested in place of the simulator's
// own. The cluster then consists of engine nodes (ShapeImages).
//
// Every command that a node applies must return the same result as the model. A
// node must restore the same state that was written.
type Machine struct {
	// New returns an empty machine. Each start of a node calls it, except that an
	// engine.Durable is often used again, as if its disk had survived.
	New func() engine.Machine
	// Command returns the next command of a client, of at most MaxCommand bytes. It
	// must depend only on r.
	Command func(r *rand.Rand) []byte
	// Model returns an empty model; if nil, New is used. A model is simpler than the
	// machine, and obviously correct. Only its Apply method is called, or ApplyAt or ApplyBatch.
	Model func() engine.Machine
	// Format formats a result for comparisons and messages; if nil, fmt's %+v is used.
	Format func(result any) string
	// State, if not nil, returns the complete state of a machine as text. It must not
	// depend on the order of a map.
	State func(engine.Machine) string
	// FakeClock makes package enginetest also apply commands while time.Now shows another date, in
	// a bubble of package testing/synctest. That finds a machine that reads the clock, however coarsely.
	// Leave it off if Apply starts goroutines, or passes channels or timers to other ones.
	FakeClock bool
}

// MaxCommand is the maximum size of a Machine's command, in bytes.
const MaxCommand = 2 << 10

func (m *Machine) format(result any) string {
	if m.Format != nil {
		return m.Format(result)
	}
	return fmt.Sprintf("%+v", result)
}

// command returns a submitter's command with the given number.
func (w *world) command(author, number uint32) []byte {
	c := w.options.Machine.Command(w.random("command", uint64(author), uint64(number)))
	if len(c) > MaxCommand {
		w.fail(checkMachine, "Command returned %d bytes: at most %d are possible", len(c), MaxCommand)
	}
	return c
}

// Applied is an applied command of a caller's machine, and the model's result.
type Applied struct {
	Command []byte
	Result  string
}

// machineModel holds the checker's model, and the machines' known states.
type machineModel struct {
	model   engine.Machine
	applied []Applied         // by index in the list
	states  map[uint64]string // as written to images, by number of commands
}

func newMachineModel(m *Machine) *machineModel {
	if m == nil {
		return nil
	}
	r := &machineModel{states: map[uint64]string{}}
	if m.Model != nil {
		r.model = m.Model()
	} else {
		r.model = m.New()
	}
	return r
}

// history returns the applied commands.
func (r *machineModel) history() []Applied {
	if r == nil {
		return nil
	}
	return r.applied
}

// subject is a caller's machine on a host.
type subject struct {
	engine.Machine
	h        *host
	spare    bool   // it is not the machine of the host, but made for a check
	restored uint64 // number of commands in the image that it was restored from; 0: none
}

func (s *subject) String() string {
	name := s.h.String()
	if s.spare {
		name = "a further server"
	}
	if s.restored == 0 {
		return name
	}
	return fmt.Sprintf("%s, restored from the snapshot after %d commands", name, s.restored)
}

// apply applies a command and checks its result.
func (s *subject) apply(index uint64, command []byte) {
	s.checkResult(index, command, s.result(index, command))
	s.checkPosition(index, command)
}

// checkResult compares the result of a command with the model's.
func (s *subject) checkResult(index uint64, command []byte, got string) {
	m, r := s.h.w.options.Machine, s.h.w.checker.machine
	if index == uint64(len(r.applied)) {
		r.applied = append(r.applied, Applied{bytes.Clone(command), m.format(applyTo(r.model, index, bytes.Clone(command)))})
	}
	if want := r.applied[index].Result; got != want {
		r.applied = r.applied[:index+1]
		s.h.w.fail(checkMachine, "%v: Apply of command %d, %q, returned %s; want %s", s, index, command, got, want)
	}
}

// checkPosition checks the position of a durable machine after a command.
func (s *subject) checkPosition(index uint64, command []byte) {
	if d, ok := durableOf(s.Machine); ok && d.Applied() != index+1 {
		s.h.w.fail(checkMachine, "%v: Applied returned %d after ApplyAt of command %d, %q", s, d.Applied(), index, command)
	}
}

// result applies a command, whose bytes are overwritten after the call, and returns the result as text.
func (s *subject) result(index uint64, command []byte) string {
	given := bytes.Clone(command)
	var result any
	s.besideView(func() { result = applyTo(s.Machine, index, given) })
	s.takeBack(index, command, given)
	return s.h.w.options.Machine.format(result)
}

// viewPatience is how long a command may take, in real time, while a view of its machine is held.
const viewPatience = 10 * time.Second

// besideView calls apply. A view is written in turns with the commands, so a command that waits for its
// Release would wait for ever. The view is then released, which also lets the test close its database.
func (s *subject) besideView(apply func()) {
	f := s.h.follower
	if s.spare || f == nil || f.snapshot == nil {
		apply()
		return
	}
	release := sync.OnceFunc(f.snapshot.Release)
	timer := time.AfterFunc(viewPatience, release)
	defer timer.Stop() // apply may panic
	apply()
	if timer.Stop() {
		return
	}
	release() // waits for the timer's call
	f.snapshot = nil
	s.h.w.fail(checkBlocked, "%v: a command has waited %v for the Release of a view from PrepareSnapshot; "+
		"with bbolt, set Options.InitialMmapSize above the size that the database will reach", s, viewPatience)
}

// takeBack overwrites the copy of a command that the machine was given.
func (s *subject) takeBack(index uint64, command, given []byte) {
	if !bytes.Equal(given, command) { // an engine passes the memory of its list
		s.h.w.fail(checkMachine, "%v: Apply modified the bytes of command %d, %q; copy them first", s, index, command)
	}
	for i := range given {
		given[i] = '#'
	}
}

// noteState checks that the state equals that of other nodes after the same
// commands, and records it for the check after a Restore.
func (s *subject) noteState(count uint64) {
	state, known := s.h.w.options.Machine.State, s.h.w.checker.machine.states
	if state == nil {
		return
	}
	mine := state(s.Machine)
	if other, found := known[count]; found && mine != other {
		s.h.w.fail(checkMachine, "%v: the state after %d commands is not that of another server:\n%s\nwant:\n%s", s, count, mine, other)
	}
	known[count] = mine
}

// prepare returns a snapshot of the state after count commands.
func (s *subject) prepare(count uint64) engine.Snapshot {
	view, err := s.Machine.(engine.Snapshotter).PrepareSnapshot()
	if err != nil {
		s.h.w.fail(checkMachine, "%v: PrepareSnapshot after %d commands failed: %v", s, count, err)
	}
	return view
}

// write writes the number of applied commands, their sum, and the machine's state.
func (s *subject) write(out io.Writer, count, sum uint64, state func(io.Writer) error) error {
	to := &watchedWriter{to: out}
	_, _ = to.Write(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, count), sum))
	if err := state(to); err != nil && to.err == nil {
		s.h.w.fail(checkMachine, "%v: the snapshot after %d commands failed: %v", s, count, err)
	}
	return to.err
}

// watchedWriter records a write error, because a machine may ignore it.
type watchedWriter struct {
	to  io.Writer
	err error
}

func (w *watchedWriter) Write(p []byte) (n int, err error) {
	if w.err == nil {
		n, w.err = w.to.Write(p)
	}
	return n, w.err
}

// restore restores the machine. It returns the number of commands in its state and their sum.
func (s *subject) restore(from io.Reader) (count, sum uint64, err error) {
	var head [stateHead]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return 0, 0, err
	}
	count, sum = binary.BigEndian.Uint64(head[:]), binary.BigEndian.Uint64(head[8:])
	w, source := s.h.w, &watchedReader{from: from}
	err = s.Restore(source)
	switch {
	case source.err != nil:
		return 0, 0, source.err
	case err != nil:
		w.fail(checkMachine, "%v: Restore of the snapshot after %d commands failed: %v", s, count, err)
	}
	if d, ok := durableOf(s.Machine); ok && d.Applied() != count && d.Applied() != 0 {
		w.fail(checkMachine, "%v: Applied returned %d after Restore of the snapshot after %d commands", s, d.Applied(), count)
	}
	if state := w.options.Machine.State; state != nil {
		if got, want := state(s.Machine), w.checker.machine.states[count]; got != want {
			w.fail(checkMachine, "%v: the state after Restore is not that of the Snapshot after %d commands:\n%s\nwant:\n%s", s, count, got, want)
		}
	}
	s.restored = count
	return count, sum, nil
}

// watchedReader records a read error other than io.EOF, because a machine may ignore it.
type watchedReader struct {
	from io.Reader
	err  error
}

func (r *watchedReader) Read(p []byte) (n int, err error) {
	if n, err = r.from.Read(p); err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}
