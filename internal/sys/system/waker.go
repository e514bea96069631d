package system

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// longWait is the time after which the runtime takes the processor from a thread that blocks.
	longWait = 10 * time.Millisecond
	// idleWaits is for how many waits after a long one the node counts as idle: more than a round of heartbeats causes.
	idleWaits = 16
	// exactBelow is the timeout below which the timers of the runtime are too coarse.
	exactBelow = 2 * time.Millisecond
)

// Waker implements Wake and WakeAt of a transport whose Receive waits in poll(2). Wake and Interrupt
// store their reason and then load Waiting. Wait does this in the opposite order, so at least one of
// them sees the other, and a system call is needed only while Wait is running.
type Waker struct {
	Waiting     atomic.Bool // Wait is running
	parked      atomic.Bool // Park is running
	woken       atomic.Bool // Wake was called since the last call of Handled
	interrupted atomic.Bool // Interrupt was called since Wait last returned
	alarm       time.Time   // zero: none

	poller poller
	idle   int // how many more waits use the poller

	unpark chan struct{} // holds a value if Park must return
	timer  *time.Timer   // of Park

	mu          sync.Mutex
	open        bool
	read, write int // descriptors of an event: see [system.Event]
}

// Open creates the event.
func (w *Waker) Open() (err error) {
	w.read, w.write, err = Event()
	if err != nil {
		return fmt.Errorf("creating the wake-up event: %w", err)
	}
	if err := w.poller.open(); err != nil {
		return errors.Join(fmt.Errorf("creating the poller: %w", err), w.closeEvent())
	}
	w.open = true
	w.unpark = make(chan struct{}, 1)
	w.timer = time.NewTimer(math.MaxInt64)
	return nil
}

// Poll returns the entry of the event for poll(2).
func (w *Waker) Poll() PollFd {
	return PollFd{Fd: int32(w.read), Events: Readable}
}

// Wait blocks until one of fds is readable, the alarm fires, or Wake or Interrupt is
// called. It reports whether the reason is the alarm or a Wake. fds[0] must be the result of Poll.
func (w *Waker) Wait(fds []PollFd) (woken bool, err error) {
	w.Waiting.Store(true)
	defer w.Waiting.Store(false)
	n, err := w.poll(fds)
	for err == syscall.EINTR {
		n, err = w.poll(fds)
	}
	if err != nil {
		return false, err
	}
	if fds[0].Revents != 0 {
		w.reset()
	}
	w.interrupted.Store(false)
	return n == 0 && w.fireAlarm() || w.woken.Load(), nil
}

// poll blocks the thread while the node is busy, and only the goroutine while it is idle.
//
// A thread that blocks is woken fastest. But after each long wait, the runtime's monitor thread
// wakes about 60 times before it sleeps again, which would be most of the work of an idle node.
func (w *Waker) poll(fds []PollFd) (n int, err error) {
	began, timeout := time.Now(), w.timeout()
	if w.idle > 0 && (timeout < 0 || timeout >= exactBelow) {
		n, err = w.poller.poll(fds, timeout)
	} else {
		n, err = Poll(fds, timeout)
	}
	w.idle = max(w.idle-1, 0)
	if time.Since(began) >= longWait {
		w.idle = idleWaits
	}
	return n, err
}

// Park is Wait without descriptors. It blocks only its goroutine.
func (w *Waker) Park() (woken bool) {
	w.parked.Store(true)
	defer w.parked.Store(false)
	switch timeout := w.timeout(); {
	case timeout < 0:
		<-w.unpark
	case timeout > 0:
		w.timer.Reset(timeout)
		select {
		case <-w.unpark:
		case <-w.timer.C:
		}
	}
	w.interrupted.Store(false)
	return w.fireAlarm() || w.woken.Load()
}

// fireAlarm reports whether the alarm is due, and then removes it.
func (w *Waker) fireAlarm() bool {
	if w.alarm.IsZero() || time.Now().Before(w.alarm) {
		return false
	}
	w.alarm = time.Time{}
	return true
}

// timeout returns the maximum time to wait. A negative one means no limit.
func (w *Waker) timeout() time.Duration {
	switch {
	case w.woken.Load() || w.interrupted.Load():
		return 0
	case w.alarm.IsZero():
		return -1
	}
	return max(time.Until(w.alarm), 0)
}

// WakeAt sets the alarm; the zero time means never. It must not be called concurrently with Wait.
func (w *Waker) WakeAt(at time.Time) { w.alarm = at }

// Wake makes Wait return true until Handled is called.
func (w *Waker) Wake() {
	w.woken.Store(true)
	w.signal()
}

// Handled records that the caller of Wait handles every Wake up to here.
func (w *Waker) Handled() { w.woken.Store(false) }

// Interrupt ends the current or the next Wait, so that its caller looks at its connections again.
func (w *Waker) Interrupt() {
	w.interrupted.Store(true)
	w.signal()
}

// signal ends a Park, or makes the event readable if Wait is running.
func (w *Waker) signal() {
	if w.parked.Load() {
		select {
		case w.unpark <- struct{}{}:
		default:
		}
	}
	if !w.Waiting.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	var one [8]byte
	binary.NativeEndian.PutUint64(one[:], 1)
	for w.open {
		_, err := Write(w.write, one[:])
		switch err {
		case nil, syscall.EAGAIN: // EAGAIN: the event is readable already
			return
		case syscall.EINTR:
			continue
		}
		panic("writing to an open event failed: " + err.Error())
	}
}

// reset makes the event unreadable again, whatever the number of calls of Wake. Only the waiting
// goroutine may call it, because it does not lock mu.
func (w *Waker) reset() {
	var wakes [64]byte
	for n := len(wakes); n == len(wakes); { // a pipe holds 8 bytes for each Wake, an eventfd always 8
		n, _ = Read(w.read, wakes[:]) // an error only causes an unnecessary wake-up
	}
}

// Close closes the event. Wake has no effect afterwards.
func (w *Waker) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.open {
		return nil
	}
	w.open = false
	return errors.Join(w.poller.close(), w.closeEvent())
}

func (w *Waker) closeEvent() error {
	err := Close(w.read)
	if w.write != w.read {
		err = errors.Join(err, Close(w.write))
	}
	return err
}
