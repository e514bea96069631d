//go:build unix && !linux

package process

import "syscall"

const signalStop, signalContinue = syscall.SIGSTOP, syscall.SIGCONT

// attributes differ from those on Linux: if this process is killed, its children keep running.
func (s Spec) attributes() (*syscall.SysProcAttr, error) {
	if s.NewNetwork || s.NewMounts {
		return nil, errNamespaces
	}
	return &syscall.SysProcAttr{Setpgid: true}, nil // ctrl-C must reach only this process, which stops its children
}

// waitStopped does not wait: only Linux reports a stopped child without reaping an ended one.
func waitStopped(int) error { return nil }
