//go:build !unix

package ensure

import (
	"errors"
	"os/exec"
)

// joinGroup keeps a command from starting: this system has no process groups.
func joinGroup(cmd *exec.Cmd, _ int) { cmd.Err = errors.ErrUnsupported }
