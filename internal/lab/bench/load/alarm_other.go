//go:build !linux

package load

import "time"

// Alarm sleeps with the precision of time.Sleep.
type Alarm struct{}

// NewAlarm returns an Alarm. The caller must call Close.
func NewAlarm() (*Alarm, error) { return &Alarm{}, nil }

// SleepUntil returns at t, or at once if t has passed.
func (*Alarm) SleepUntil(t time.Time) error {
	time.Sleep(time.Until(t))
	return nil
}

// Close does nothing.
func (*Alarm) Close() error { return nil }
