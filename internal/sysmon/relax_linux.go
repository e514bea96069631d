package sysmon

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	usualSlack   = 50 * time.Microsecond // the default of Linux
	monitorSlack = 4 * time.Millisecond  // by itself, sysmon sleeps for up to 10 ms

	// envRelaxed tells the program that it was executed again.
	envRelaxed = "PAXOS_SYSMON_RELAXED"
)

// relaxed is set if the threads have inherited monitorSlack. It changes only before main begins.
var relaxed bool

// Relax executes the program again, in the same process, with a larger timer slack. What precedes
// it runs twice. Call it from an init function: that runs in the first thread, and an execution from
// another one would lose the signal that ends the process with its parent.
//
// It has no effect if the operator has chosen a timer slack, or if there is one processor, which
// goroutines can only share with the help of sysmon. If anything fails, the program continues as it is.
func Relax() {
	if os.Getenv(envRelaxed) != "" {
		os.Unsetenv(envRelaxed)
		relaxed = true
		return
	}
	if slack() != usualSlack || runtime.GOMAXPROCS(0) == 1 {
		return
	}
	if path, ok := program(); ok {
		setSlack(monitorSlack)
		_ = unix.Exec(path, os.Args, append([]string{envRelaxed + "=1"}, os.Environ()...))
		setSlack(usualSlack)
	}
}

// program returns the path of the running program. It reports false if executing that would give the
// process another name, as after a start through a link, or other arguments, as after one through ld.so.
func program() (path string, ok bool) {
	path, err := os.Executable()
	name, _ := os.ReadFile("/proc/self/comm") // at most 15 bytes
	line, _ := os.ReadFile("/proc/self/cmdline")
	base := filepath.Base(path)
	return path, err == nil && string(name) == base[:min(len(base), 15)]+"\n" && string(line) == strings.Join(os.Args, "\x00")+"\x00"
}

// RestoreThread gives the calling thread the usual slack back. Call it before each wait whose timeout
// matters, because a goroutine changes threads. Other timers may be late by monitorSlack.
func RestoreThread() {
	if relaxed {
		setSlack(usualSlack)
	}
}

// slack returns the timer slack of the calling thread, or a negative one if it is not known.
func slack() time.Duration {
	ns, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	if err != nil {
		return -1
	}
	return time.Duration(ns)
}

// setSlack sets the timer slack of the calling thread, if the system allows it.
func setSlack(d time.Duration) { _ = unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(d), 0, 0, 0) }
