package harness

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/lab/testutil/ensure"
	"paxos/internal/lab/testutil/needs"
)

const classicConfig = `clients   239.0.0.1 5000
proposers 239.0.0.1 6000
acceptors 239.0.0.1 7000
learners  239.0.0.1 8000
`

// commandTimeout is far above the time that any run needs, to allow for busy machines.
const commandTimeout = 5 * time.Minute

// patience is the timeout for a single event, far above the time that it takes
// on an idle machine.
const patience = time.Minute

// workspace is a folder with a copy of the project folder, a config file, and an
// environment in which the project's scripts start the fake binary.
type workspace struct {
	t       *testing.T
	dir     string // folder of this workspace
	project string // the copy of paxos/
	conf    string // the config file
	tmp     string // TMPDIR, with the folders of runs
	env     []string

	ended chan struct{}   // closed when the script in the background has ended; nil without one
	said  strings.Builder // output of that script; read it only after ended is closed
}

var must = ensure.NoError

// newWorkspace lets the test run beside others: each has its own folders and ports, and mostly waits.
func newWorkspace(t *testing.T) *workspace {
	t.Helper()
	needs.Linux(t, "the scripts use /proc")
	t.Parallel()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	p := &workspace{t: t, dir: dir, project: filepath.Join(dir, "project"), conf: filepath.Join(dir, "paxos.conf"),
		tmp: filepath.Join(dir, "tmp")}
	must(t, withoutForks(func() error { return os.CopyFS(p.project, os.DirFS("paxos")) }))
	// Remove a binary that was built in the original folder.
	must(t, os.RemoveAll(filepath.Join(p.project, "paxos")))
	must(t, os.Mkdir(p.tmp, 0o700))
	p.write("paxos.conf", classicConfig)
	p.env = append(withoutOurs(os.Environ()), "TMPDIR="+p.tmp, "CONF="+p.conf, "PROJECT="+p.project)
	return p
}

// withoutForks writes scripts while no other test starts a process. The child would inherit the
// open file, and until its exec the script could not be run ("text file busy").
func withoutForks(write func() error) error {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	return write()
}

// withoutOurs removes the variables that the scripts read.
func withoutOurs(env []string) []string {
	return slices.DeleteFunc(env, func(v string) bool {
		return strings.HasPrefix(v, "PAXOS_") || strings.HasPrefix(v, "HARNESS_") || strings.HasPrefix(v, "TMPDIR=")
	})
}

// newFakeWorkspace returns a workspace that uses the fake binary.
func newFakeWorkspace(t *testing.T) *workspace {
	t.Helper()
	p := newWorkspace(t)
	self, err := os.Executable()
	must(t, err)
	p.env = append(p.env, "PAXOS_BIN="+self, fakeDirEnv+"="+p.dir,
		"GORACE=atexit_sleep_ms=0") // saves a second per process with -race
	t.Cleanup(func() { p.killAll() })
	return p
}

// killAll kills the processes that a failed test has left, by their recorded process IDs.
func (p *workspace) killAll() {
	for _, s := range readStarts(p.t, p.dir) {
		cmdline, err := os.ReadFile(filepath.Join("/proc", strconv.Itoa(s.Pid), "cmdline"))
		if err == nil && strings.Contains(string(cmdline), p.conf) {
			if process, err := os.FindProcess(s.Pid); err == nil {
				_ = process.Kill()
			}
		}
	}
}

func (p *workspace) write(name, content string) string {
	p.t.Helper()
	file := filepath.Join(p.dir, name)
	must(p.t, withoutForks(func() error { return os.WriteFile(file, []byte(content), 0o755) }))
	return file
}

// script writes a bash script file and returns its path.
func (p *workspace) script(name, lines string) string {
	p.t.Helper()
	return p.write(name, "#!/usr/bin/env bash\ncd \"$PROJECT\"\n"+lines)
}

// command returns a command in the environment of this workspace. It is killed after commandTimeout.
func (p *workspace) command(name string, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(p.t.Context(), commandTimeout)
	p.t.Cleanup(cancel)
	cmd := ensure.Tied(p.t, exec.CommandContext(ctx, name, args...))
	cmd.Dir, cmd.Env = p.dir, slices.Clone(p.env)
	cmd.WaitDelay = 10 * time.Second
	return cmd
}

// run runs a command and returns its output.
func (p *workspace) run(name string, args ...string) string {
	p.t.Helper()
	out, err := p.command(name, args...).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", filepath.Base(name), err, out)
	}
	return string(out)
}

// background starts a script that reads a line before it ends. finish closes its
// input and waits for it.
func (p *workspace) background(name, lines string) (finish func()) {
	p.t.Helper()
	cmd := p.command(p.script(name, lines))
	cmd.Stdout, cmd.Stderr = &p.said, &p.said
	stdin, err := cmd.StdinPipe()
	must(p.t, err)
	must(p.t, cmd.Start())
	p.ended = make(chan struct{})
	go func() {
		defer close(p.ended)
		err = cmd.Wait()
	}()
	return func() {
		p.t.Helper()
		_ = stdin.Close()
		if <-p.ended; err != nil {
			p.t.Fatalf("%s: %v\n%s", name, err, &p.said)
		}
	}
}

// waitStarts waits for count starts of the fake binary. It fails if the script
// in the background ends before.
func (p *workspace) waitStarts(count int) []start {
	p.t.Helper()
	for end := time.Now().Add(patience); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if starts := readStarts(p.t, p.dir); len(starts) >= count {
			return starts
		}
		select {
		case <-p.ended:
			p.t.Fatalf("the script ended before %d roles were started: %s", count, &p.said)
		default:
		}
	}
	p.t.Fatalf("%d roles were started, want %d", len(readStarts(p.t, p.dir)), count)
	return nil
}

// runFolders returns the existing folders of runs.
func (p *workspace) runFolders() []string {
	p.t.Helper()
	folders, err := filepath.Glob(filepath.Join(p.tmp, "paxos-*", "run-*"))
	must(p.t, err)
	return folders
}
