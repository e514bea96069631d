package load

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// Alarm sleeps more precisely than time.Sleep, which in an idle
// process wakes up to a millisecond late. One goroutine at a time may use it.
type Alarm struct {
	fd   int
	file *os.File // fd, in the runtime's poller, so that a sleeper occupies no processor
}

// NewAlarm returns an Alarm. The caller must call Close.
func NewAlarm() (*Alarm, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("create a timer: %w", err)
	}
	return &Alarm{fd: fd, file: os.NewFile(uintptr(fd), "timer")}, nil
}

// SleepUntil returns at t, or at once if t has passed.
func (a *Alarm) SleepUntil(t time.Time) error {
	left := time.Until(t)
	if left <= 0 {
		return nil
	}
	if err := unix.TimerfdSettime(a.fd, 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil); err != nil {
		return fmt.Errorf("set a timer: %w", err)
	}
	var expirations [8]byte
	_, err := a.file.Read(expirations[:])
	return err
}

// Close releases the timer.
func (a *Alarm) Close() error { return a.file.Close() }
