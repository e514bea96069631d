//go:build unix

package ensure

import (
	"os/exec"
	"syscall"
)

// joinGroup makes a command start in a process group, or in a new one for 0.
func joinGroup(cmd *exec.Cmd, group int) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: group}
}
