package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

const signalStop, signalContinue = syscall.SIGSTOP, syscall.SIGCONT

func (s Spec) attributes() (*syscall.SysProcAttr, error) {
	a := &syscall.SysProcAttr{
		Setpgid:   true,            // ctrl-C must reach only this process, which stops its children
		Pdeathsig: syscall.SIGKILL, // the children must not outlive this process
	}
	if s.NewNetwork {
		a.Cloneflags = syscall.CLONE_NEWNET
	}
	if s.NewMounts {
		a.Unshareflags = syscall.CLONE_NEWNS
	}
	return a, nil
}

// waitStopped waits until all threads of a child have stopped.
func waitStopped(pid int) error {
	for {
		if err := unix.Waitid(unix.P_PID, pid, nil, unix.WSTOPPED|unix.WNOWAIT, nil); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// Namespaces returns an error if this process cannot create network
// and mount namespaces. Root can, except in some containers.
func Namespaces() error {
	cmd := exec.Command("true")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("it needs root, and the right to make namespaces: %w", err)
	}
	return nil
}

// Isolate makes a command that has not started run in network, mount and
// PID namespaces of its own. The calling thread must live as long as the command.
func Isolate(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWPID | syscall.CLONE_NEWNS,
		Pdeathsig:  syscall.SIGKILL,
	}
	return nil
}

// EnterNetwork moves the current thread into the network namespace with the given path.
func EnterNetwork(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("enter a network namespace: %w", err)
	}
	defer f.Close()
	if err := unix.Setns(int(f.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter a network namespace: %w", err)
	}
	return nil
}
