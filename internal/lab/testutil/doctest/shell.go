//go:build integration

package doctest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"paxos/internal/lab/local/process"
)

// Shell is a bash process that runs the blocks of a page one after another. It works in a
// copy of the source that is mounted at the path of the original, so that builds use the
// build cache. Its network is a loopback interface with multicast. It sees only its own
// processes, all of which end with it. It requires root and the programs bash, ip and mount.
type Shell struct {
	cmd     *exec.Cmd
	dir     string         // scripts of the blocks and their output
	blocks  io.WriteCloser // paths of scripts to run, one per line
	done    chan string    // one line per successful script; closed when the shell ends
	scripts int
}

// driver is the shell's own script. A command that fails ends it (set -e).
// It is the first process of its PID namespace, so all processes started in
// it end with it. It already runs as root, so sudo only runs its arguments.
const driver = `set -e
mount --make-rprivate /
mount -t proc proc /proc
mount --bind "$DOCTEST_COPY" "$DOCTEST_ROOT"
ip link set lo up
ip route add 224.0.0.0/4 dev lo
cd "$DOCTEST_ROOT"
sudo() { "$@"; }
unset DOCTEST_COPY DOCTEST_ROOT
while IFS= read -r -u 4 doctest_script; do
	. "$doctest_script" >"$doctest_script.out" 2>"$doctest_script.err" </dev/null
	echo done >&3
done
`

// NewShell starts a shell. root is the directory of the source. binary is
// the program paxos, which the shell finds as bin/paxos and in its PATH. dir
// is an empty directory for all files of the shell. The calling goroutine's
// thread must live as long as the shell: call runtime.LockOSThread before.
func NewShell(root, binary, dir string) (*Shell, error) {
	s := &Shell{dir: dir, done: make(chan string)}
	if err := s.copyFiles(root, binary); err != nil {
		return nil, fmt.Errorf("make a copy of the source: %w", err)
	}
	answers, answer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer answer.Close()
	scripts, blocks, err := os.Pipe()
	if err != nil {
		return nil, errors.Join(err, answers.Close())
	}
	defer scripts.Close()
	s.blocks = blocks
	s.cmd = exec.Command("bash", "--norc", "-c", driver)
	s.cmd.Dir = dir
	s.cmd.Env = environment(root, dir)
	s.cmd.ExtraFiles = []*os.File{answer, scripts} // file descriptors 3 and 4
	if err := process.Isolate(s.cmd); err != nil {
		return nil, fmt.Errorf("start a shell in namespaces of its own: %w", err)
	}
	log, err := os.Create(filepath.Join(dir, "driver.err"))
	if err != nil {
		return nil, err
	}
	defer log.Close()
	s.cmd.Stderr = log
	if err := s.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start a shell in namespaces of its own: %w", err)
	}
	go s.readAnswers(answers)
	return s, nil
}

func (s *Shell) readAnswers(answers *os.File) {
	defer answers.Close()
	lines := bufio.NewScanner(answers)
	for lines.Scan() {
		s.done <- lines.Text()
	}
	close(s.done)
}

// copyFiles copies the source, adds the program, and
// creates the directories that the environment names.
func (s *Shell) copyFiles(root, binary string) error {
	copied := filepath.Join(s.dir, "copy")
	if err := copySource(root, copied); err != nil {
		return err
	}
	for _, name := range []string{"copy/bin", "home", "tmp", "scripts"} {
		if err := os.MkdirAll(filepath.Join(s.dir, name), 0o755); err != nil {
			return err
		}
	}
	return copyFile(binary, filepath.Join(copied, "bin", "paxos"))
}

// leftOut are the paths that a fresh clone does not have, and the Git history.
var leftOut = map[string]bool{".git": true, "bin": true, "paxos-torture": true, "harness/out": true}

func copySource(root, to string) error {
	return fs.WalkDir(os.DirFS(root), ".", func(name string, e fs.DirEntry, err error) error { // root may be a link
		if err != nil {
			return err
		}
		switch {
		case leftOut[name] && e.IsDir():
			return filepath.SkipDir
		case e.IsDir():
			return os.MkdirAll(filepath.Join(to, name), 0o755)
		case e.Type().IsRegular() && !leftOut[name]: // .git is a file in a worktree
			return copyFile(filepath.Join(root, name), filepath.Join(to, name))
		}
		return nil
	})
}

func copyFile(from, to string) error {
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, text, info.Mode().Perm())
}

// environment returns the environment of a user who has just installed Go, but
// with the tests' caches and flags. With other flags, a page would compile everything again.
func environment(root, dir string) []string {
	env := []string{
		"DOCTEST_ROOT=" + root, "DOCTEST_COPY=" + filepath.Join(dir, "copy"),
		"PATH=" + filepath.Join(root, "bin") + ":" + os.Getenv("PATH"),
		"HOME=" + filepath.Join(dir, "home"), "TMPDIR=" + filepath.Join(dir, "tmp"),
		"LC_ALL=C", "TZ=UTC", "TERM=dumb", "USER=root", "no_proxy=*", "GOTOOLCHAIN=local", "GOPROXY=off",
		"GOSUMDB=off", // modules come from the cache, where they are verified; a new module would ask the network again
	}
	names := []string{"GOCACHE", "GOMODCACHE", "GOPATH", "GOFLAGS", "CGO_ENABLED"}
	out, err := exec.Command("go", append([]string{"env"}, names...)...).Output()
	if values := strings.Split(string(out), "\n"); err == nil && len(values) >= len(names) {
		for i, name := range names {
			env = append(env, name+"="+values[i])
		}
	}
	return env
}

// Run runs a script in the state that the previous ones left: files, variables,
// working directory and background processes. It returns the output of the
// script; out contains both streams if together is set. The error reports that
// a command failed, which ends the shell, or that ctx ended first.
func (s *Shell) Run(ctx context.Context, script string, together bool) (out, errOut string, err error) {
	s.scripts++
	path := filepath.Join(s.dir, "scripts", fmt.Sprintf("%03d", s.scripts))
	if together {
		script = "exec 2>&1\n" + script
	}
	if err := os.WriteFile(path, []byte(script+"\n"), 0o644); err != nil {
		return "", "", err
	}
	if _, err := io.WriteString(s.blocks, path+"\n"); err != nil {
		return "", "", fmt.Errorf("the shell has ended: %w%s", err, s.lastWords())
	}
	select {
	case _, ok := <-s.done:
		if !ok {
			err = errors.New("a command failed" + s.lastWords())
		}
	case <-ctx.Done():
		err = fmt.Errorf("it does not end: %w", ctx.Err())
	}
	stdout, outErr := os.ReadFile(path + ".out")
	stderr, errErr := os.ReadFile(path + ".err")
	return string(stdout), string(stderr), errors.Join(err, outErr, errErr)
}

// lastWords returns what the shell wrote to stderr outside of the scripts.
func (s *Shell) lastWords() string {
	text, err := os.ReadFile(filepath.Join(s.dir, "driver.err"))
	if err != nil || len(text) == 0 {
		return ""
	}
	return "; the shell said: " + strings.TrimSpace(string(text))
}

// Close ends the shell and everything that was started in it.
func (s *Shell) Close() {
	_ = s.cmd.Process.Kill() // fails only if the shell has ended
	_ = s.cmd.Wait()         // "killed" is expected
	_ = s.blocks.Close()
	for range s.done {
	}
}

// Patience is the time limit for one block, far above
// what any block needs, to allow for busy machines.
const Patience = 4 * time.Minute
