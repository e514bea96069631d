package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"unsafe"

	"golang.org/x/sys/cpu"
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

// hideDirectIO makes statx fail if it asks only for STATX_DIOALIGN, in the current thread and its children.
func hideDirectIO() error {
	const (
		load    = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		ifEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		callAt  = 0 // in struct seccomp_data
	)
	maskAt := uint32(40) // the lower half of the fourth argument
	if cpu.IsBigEndian {
		maskAt += 4
	}
	filter := []unix.SockFilter{
		{Code: load, K: callAt},
		{Code: ifEqual, K: unix.SYS_STATX, Jf: 3},
		{Code: load, K: maskAt},
		{Code: ifEqual, K: unix.STATX_DIOALIGN, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EINVAL)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	if _, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0, uintptr(unsafe.Pointer(&program))); errno != 0 {
		return fmt.Errorf("hide O_DIRECT, which needs a kernel with seccomp filters: %w", errno)
	}
	return nil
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
