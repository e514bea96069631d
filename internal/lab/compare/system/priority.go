package system

import (
	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// RaisePriority lets a process that uses little CPU time run promptly while the
// processors are busy, until restore is called. Without root it has no effect.
func RaisePriority(pid int) (restore func()) {
	usual, err := unix.Getpriority(unix.PRIO_PROCESS, pid)
	if err != nil {
		return func() {}
	}
	renice(pid, -15)
	return func() { renice(pid, 20-usual) } // the system call returns 20 minus the nice value
}

// renice sets the nice value of all threads of a process, as far as that is permitted.
func renice(pid, nice int) {
	threads, _ := procfs.AllThreads(pid)
	for _, t := range threads {
		_ = unix.Setpriority(unix.PRIO_PROCESS, t.PID, nice)
	}
}
