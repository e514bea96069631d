//go:build !linux || nolinux

package platform

import "errors"

// Sync calls fsync(2), or F_FULLFSYNC on macOS, where fsync(2) does not reach the disk.
func (f *osFile) Sync() error { return f.File.Sync() }

// Allocate returns errors.ErrUnsupported on this system.
func (f *osFile) Allocate(int64) error { return errors.ErrUnsupported }

// BypassCache does nothing on this system.
func (f *osFile) BypassCache(uint32) {}
