package process

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"paxos/internal/sys/system"
)

// stopPatience is the time limit for a clean shutdown,
// far above what it takes, to allow for busy machines.
const stopPatience = time.Minute

// Spec describes a process to start.
type Spec struct {
	Name   string   // name in errors, like "acceptor 1"
	Binary string   // the program; empty: the running one
	Args   []string // its arguments
	Env    []string // variables beyond the inherited ones, as NAME=VALUE
	// Store is the directory of the process's store, if it has one.
	// Init is added to Args at every start at which the store is not complete.
	Store string
	Init  []string
	// Within, if not empty, is a command that executes the one appended
	// to it under the same process ID, like `ip netns exec NAME`.
	Within []string
	// MemoryLimit, if not 0, limits the private writable memory of the process (RLIMIT_DATA), in bytes.
	MemoryLimit uint64
	// NewNetwork starts the process in its own, empty network namespace, which requires root.
	NewNetwork bool
	// NewMounts starts the process in its own copy of the mount namespace, which requires root.
	NewMounts bool
	Log       string // file to which stderr is appended
	Output    string // file for stdout, truncated at each start; empty: discarded
	Input     bool   // create a pipe to stdin; otherwise stdin is empty
	Task      bool   // the process may exit by itself with code 0
}

// Process is one start of a program.
type Process struct {
	Spec
	// Stdin is the pipe requested by Spec.Input. The caller must close it after the last byte.
	Stdin io.WriteCloser

	began    time.Time
	command  *exec.Cmd // nil if it is simulated
	signal   func(os.Signal) error
	expected atomic.Bool   // the exit is expected
	done     chan struct{} // closed when the process has ended
	err      error         // result of Wait; valid once done is closed
	code     int           // likewise
}

// openOutputs opens the files for stdout and stderr.
func (s Spec) openOutputs() (stdout, stderr *os.File, err error) {
	if stderr, err = os.OpenFile(s.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, system.FileMode); err != nil {
		return nil, nil, err
	}
	if stdout, err = os.Create(cmp.Or(s.Output, os.DevNull)); err != nil {
		return nil, nil, errors.Join(err, stderr.Close())
	}
	return stdout, stderr, nil
}

// arguments returns those of the next start.
func (s Spec) arguments() []string {
	// The file `identity` is written last: a store without it has never voted.
	if _, err := os.Stat(filepath.Join(s.Store, "identity")); errors.Is(err, os.ErrNotExist) {
		return slices.Concat(s.Args, s.Init)
	}
	return s.Args
}

func start(s Spec, jobs chan<- func()) (*Process, error) {
	limit, err := s.limitMemory()
	if err != nil {
		return nil, err
	}
	line := slices.Concat(s.Within, limit, []string{s.Binary}, s.arguments())
	command := exec.Command(line[0], line[1:]...)
	command.Env = append(os.Environ(), s.Env...)
	p := &Process{Spec: s, command: command, done: make(chan struct{})}
	attributes, err := s.attributes()
	if err != nil {
		return nil, err
	}
	command.SysProcAttr = attributes
	stdout, stderr, err := s.openOutputs()
	if err != nil {
		return nil, err
	}
	defer stderr.Close() // the child has its own
	defer stdout.Close()
	command.Stdout, command.Stderr = stdout, stderr
	if s.Input {
		if p.Stdin, err = command.StdinPipe(); err != nil {
			return nil, err
		}
	}
	p.began = time.Now().Truncate(time.Microsecond) // the precision of the log
	started := make(chan error)
	jobs <- func() { started <- command.Start() }
	if err := <-started; err != nil {
		return nil, err
	}
	p.signal = command.Process.Signal
	go func() {
		p.err = command.Wait()
		p.code = command.ProcessState.ExitCode()
		close(p.done)
	}()
	return p, nil
}

func (p *Process) String() string { return p.Name }

// Pid returns the process ID.
func (p *Process) Pid() int { return p.command.Process.Pid }

// Began returns the start time, with the precision of the log.
func (p *Process) Began() time.Time { return p.began }

// Kill sends SIGKILL and waits until the process has ended.
func (p *Process) Kill() {
	p.expected.Store(true)
	_ = p.signal(os.Kill) // fails only if the process has ended
	<-p.done
}

// KillTogether sends SIGKILL to those processes that still run. When it returns, none of them continues after its
// current system call. await waits until they have ended.
func KillTogether(processes ...*Process) (await func()) {
	running := slices.DeleteFunc(slices.Clone(processes), (*Process).Ended) // an earlier exit stays unexpected
	// SIGSTOP keeps the last ones from reacting to the closed connections of the first.
	for _, signal := range []os.Signal{signalStop, os.Kill} {
		for _, p := range running {
			p.expected.Store(true)
			_ = p.signal(signal) // fails only if the process has ended
		}
	}
	return func() {
		for _, p := range running {
			<-p.done
		}
	}
}

// Pause stops the process with SIGSTOP until Resume. It returns when all threads have stopped.
func (p *Process) Pause() error {
	if err := p.signal(signalStop); err != nil {
		return fmt.Errorf("pause %s: %w", p, err)
	}
	if err := waitStopped(p.Pid()); err != nil {
		return fmt.Errorf("pause %s: %w", p, err)
	}
	return nil
}

// Resume continues a paused process.
func (p *Process) Resume() error { return p.signal(signalContinue) }

// Hangup sends SIGHUP, on which servers reload their
// files. It has no effect once the process has ended.
func (p *Process) Hangup() { _ = p.signal(syscall.SIGHUP) }

// terminate sends SIGTERM, but only once: a second one ends a process before it has cleaned up.
func (p *Process) terminate() {
	if p.expected.Swap(true) {
		return
	}
	_ = p.signal(syscall.SIGTERM) // fails only if the process has ended
	_ = p.Resume()                // a paused process does not handle signals
}

// ExpectExit marks an exit by itself, past or future, as expected.
func (p *Process) ExpectExit() { p.expected.Store(true) }

// Stop ends the process with SIGTERM, or with SIGKILL after
// stopPatience. It returns an error if the shutdown was not clean.
func (p *Process) Stop() error {
	p.terminate()
	select {
	case <-p.done:
	case <-time.After(stopPatience):
		p.Kill()
		return fmt.Errorf("%s did not stop within %s of SIGTERM and was killed%s", p, stopPatience, p.LogTail())
	}
	return p.Err()
}

// Done is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Ended reports whether the process has ended.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// Err waits for the end of the process. It returns nil if the exit
// code was 0, and otherwise ErrMemoryLimit or an error that quotes the end of the log.
func (p *Process) Err() error {
	<-p.done
	if p.err == nil {
		return nil
	}
	if p.reachedMemoryLimit() {
		return fmt.Errorf("%s: %w", p, ErrMemoryLimit)
	}
	return fmt.Errorf("%s: %w%s", p, p.err, p.LogTail())
}

// ExitCode waits for the end of the process and returns its exit code, or -1 after a signal.
func (p *Process) ExitCode() int {
	<-p.done
	return p.code
}

// Unexpected returns an error if the process ended without a request to stop.
func (p *Process) Unexpected() error {
	switch {
	case !p.Ended() || p.expected.Load():
		return nil
	case p.err == nil && p.Task:
		return nil // a completed task
	case p.err == nil:
		return fmt.Errorf("%s ended by itself%s", p, p.LogTail())
	}
	return p.Err()
}

// LogTail returns the end of the process's log, as the end of an error message.
func (p *Process) LogTail() string {
	const most = 2000 // bytes
	text, err := readEnd(p.Log, most)
	if err != nil || len(text) == 0 {
		return ""
	}
	return fmt.Sprintf("; the end of %s:\n%s", p.Log, bytes.TrimSpace(text))
}

// readEnd returns the complete lines in the last bytes of a file, which may be large.
func readEnd(path string, most int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	from := max(0, info.Size()-most)
	text, err := io.ReadAll(io.NewSectionReader(f, from, most))
	if end := bytes.IndexByte(text, '\n'); from > 0 && end >= 0 {
		text = text[end+1:]
	}
	return text, err
}
