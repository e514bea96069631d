//go:build !linux || nolinux

package system

// IsMountPoint reports whether a folder of another file system is mounted at a path.
func IsMountPoint(path string) bool { return beginsVolume(path) }

// IsImmutable returns false on this system.
func IsImmutable(string) bool { return false }

// IsUnwritableFolder returns false on this system.
func IsUnwritableFolder(string) bool { return false }
