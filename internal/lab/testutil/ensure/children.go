package ensure

import (
	"os"
	"os/exec"
	"testing"
)

// Tied makes a command that has not started end with the test, and returns it. The command and its descendants
// are killed even if the test binary dies without its cleanups, as it does at a timeout or a panic.
func Tied(t testing.TB, cmd *exec.Cmd) *exec.Cmd {
	t.Helper()
	joinGroup(cmd, AtEnd(t, "kill", "-9", "0")) // 0 is the watcher's own process group
	return cmd
}

// AtEnd runs a command when the test ends, or when the test binary dies.
// It returns the id of the watcher that waits for this, which leads a process group.
func AtEnd(t testing.TB, command ...string) (group int) {
	t.Helper()
	const script = `trap '' INT TERM HUP; read _; "$@"` // a test may send these signals to the whole group
	watcher := exec.Command("/bin/sh", append([]string{"-c", script, "sh"}, command...)...)
	watcher.Env = []string{"PATH=" + os.Getenv("PATH")} // a test may find its own processes by a variable
	joinGroup(watcher, 0)

	// Only this process has the other end of the pipe, and the kernel closes it however the process ends.
	pipe, err := watcher.StdinPipe()
	NoError(t, err)
	NoError(t, watcher.Start())
	t.Cleanup(func() {
		_ = pipe.Close()
		_ = watcher.Wait() // the command may kill it, or find nothing left to do
	})
	return watcher.Process.Pid
}
