//go:build !nolinux

package system

import (
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// waiting is a Waker that waits for one end of a connection.
type waiting struct {
	Waker
	fds  []PollFd
	peer int
}

func newWaiting(t *testing.T, idle int) *waiting {
	t.Helper()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	w := &waiting{peer: pair[1]}
	if err := w.Open(); err != nil {
		t.Fatal(err)
	}
	w.idle = idle
	w.fds = []PollFd{w.Poll(), {Fd: int32(pair[0]), Events: Readable}}
	t.Cleanup(func() {
		for _, err := range []error{w.Close(), Close(pair[0]), Close(pair[1])} {
			if err != nil {
				t.Error(err)
			}
		}
	})
	return w
}

// waitUntil calls Wait, and calls end when Wait blocks. It returns the result of Wait, and how it blocked.
func (w *waiting) waitUntil(t *testing.T, end func()) (woken bool, state string) {
	t.Helper()
	result := make(chan bool)
	go func() {
		woken, err := w.Wait(w.fds)
		if err != nil {
			t.Error(err)
		}
		result <- woken
	}()
	stacks := make([]byte, 1<<20)
	for tries := 0; state == "" && tries < 10_000; tries++ {
		time.Sleep(time.Millisecond)
		for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
			for _, s := range []string{"IO wait", "syscall"} {
				if strings.Contains(stack, "(*Waker).Wait") && strings.Contains(stack, "["+s) {
					state = s
				}
			}
		}
	}
	end()
	return <-result, state
}

func TestEachEventEndsAWaitOfABusyOrIdleNode(t *testing.T) {
	events := map[string]struct {
		cause           func(*waiting)
		woken, readable bool
	}{
		"data":      {cause: func(w *waiting) { _, _ = Write(w.peer, []byte{1}) }, readable: true},
		"hang-up":   {cause: func(w *waiting) { _ = Shutdown(w.peer) }, readable: true},
		"Wake":      {cause: (*waiting).Wake, woken: true},
		"Interrupt": {cause: (*waiting).Interrupt},
	}
	for idle, want := range []string{"syscall", "IO wait"} {
		for name, e := range events {
			t.Run(want+"/"+name, func(t *testing.T) {
				w := newWaiting(t, idle)
				woken, state := w.waitUntil(t, func() { e.cause(w) })
				if readable := w.fds[1].Revents != 0; woken != e.woken || readable != e.readable || state != want {
					t.Errorf("woken %v, readable %v, state %q", woken, readable, state)
				}
				info, err := os.ReadFile(fmt.Sprintf("/proc/self/fdinfo/%d", w.poller.epoll))
				if err != nil || strings.Contains(string(info), "tfd:") {
					t.Errorf("the poller still watches descriptors: %s (%v)", info, err)
				}
			})
		}
	}
}

func TestANodeIsIdleFromALongWaitUntilManyShortOnes(t *testing.T) {
	w := newWaiting(t, 0)
	for range 2 { // the alarm ends both kinds of wait
		w.WakeAt(time.Now().Add(10 * longWait))
		if woken, err := w.Wait(w.fds); !woken || err != nil || !w.alarm.IsZero() {
			t.Fatalf("woken %v, error %v, alarm %v", woken, err, w.alarm)
		}
	}
	w.waitUntil(t, func() { time.Sleep(longWait); w.Interrupt() })
	// The deadline of the alarm has passed, and must not end this wait.
	if _, state := w.waitUntil(t, w.Interrupt); state != "IO wait" {
		t.Errorf("after a long wait, the state is %q", state)
	}
	_, _ = Write(w.peer, []byte{1})
	for tries := 0; w.idle > 0; tries++ { // a pause of the machine makes a wait long
		if _, err := w.Wait(w.fds); err != nil || w.fds[1].Revents == 0 || tries == 100*idleWaits {
			t.Fatalf("after %d waits for data that is there: error %v, events %d", tries, err, w.fds[1].Revents)
		}
	}
}

func TestAWaitBlocksItsThreadIfThePollerRefusesADescriptor(t *testing.T) {
	w := newWaiting(t, 1)
	if err := unix.EpollCtl(w.poller.epoll, unix.EPOLL_CTL_ADD, int(w.fds[1].Fd), &unix.EpollEvent{}); err != nil {
		t.Fatal(err)
	}
	if _, state := w.waitUntil(t, func() { _, _ = Write(w.peer, []byte{1}) }); state != "syscall" || w.fds[1].Revents == 0 {
		t.Errorf("state %q, events %d", state, w.fds[1].Revents)
	}
}

func TestAComputationIsPreemptedAfterAnIdleWaitWithoutAnAlarm(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	w := newWaiting(t, idleWaits)
	// A timer of the kernel ends the wait, because one of the runtime would wake its monitor thread.
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC)
	if err != nil {
		t.Fatal(err)
	}
	defer Close(timer)
	if err := unix.TimerfdSettime(timer, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(10 * longWait))}, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Wait([]PollFd{w.Poll(), {Fd: int32(timer), Events: Readable}}); err != nil {
		t.Fatal(err)
	}
	var ran atomic.Bool
	go ran.Store(true)
	for end := time.Now().Add(20 * time.Second); !ran.Load(); {
		if time.Now().After(end) {
			t.Fatal("another goroutine never got the processor")
		}
	}
}

func TestRawCallsReturnTheErrorOfTheKernel(t *testing.T) {
	w := newWaiting(t, 0)
	if _, err := Read(w.peer, make([]byte, 1)); err != unix.EAGAIN {
		t.Errorf("a read without data: %v", err)
	}
	_ = Shutdown(w.peer)
	if _, err := Write(w.peer, []byte{1}); err != unix.EPIPE {
		t.Errorf("a write after the end: %v", err)
	}
}
