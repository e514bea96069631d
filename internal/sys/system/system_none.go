//go:build !unix

package system

import (
	"errors"
	"os"
	"time"
)

// Lock returns an error: no store is used on this system.
func Lock(*os.File) error { return errors.ErrUnsupported }

// Unlock returns an error, like [Lock].
func Unlock(*os.File) error { return errors.ErrUnsupported }

// MaxFiles returns false: this system has no such limit.
func MaxFiles() (uint64, bool) { return 0, false }

// NoCoreDump does nothing: this system writes no core dumps.
func NoCoreDump() {}

// The functions below return errors.ErrUnsupported: no transport works on this system.

// PollFd is an entry for [Poll].
type PollFd struct {
	Fd              int32
	Events, Revents int16
}

const Readable = 1

func Event() (read, write int, err error)             { return 0, 0, errors.ErrUnsupported }
func Poll([]PollFd, time.Duration) (int, error)       { return 0, errors.ErrUnsupported }
func Read(int, []byte) (int, error)                   { return 0, errors.ErrUnsupported }
func Write(int, []byte) (int, error)                  { return 0, errors.ErrUnsupported }
func Close(int) error                                 { return errors.ErrUnsupported }
func Shutdown(int) error                              { return errors.ErrUnsupported }
func Duplicate(uintptr) (int, error)                  { return 0, errors.ErrUnsupported }
func SetAckTimeout(fd uintptr, _ time.Duration) error { return errors.ErrUnsupported }

// OpenQuickly is a flag for os.OpenFile that only Unix has.
const OpenQuickly = 0

// SetAppend returns an error on this system.
func SetAppend(*os.File) error { return errors.ErrUnsupported }

// Unacknowledged returns 0: the bytes that a socket has yet to deliver are unknown.
func Unacknowledged(fd uintptr) int { return 0 }
