//go:build !linux

package sysmon

// Relax does nothing on this system.
func Relax() {}

// RestoreThread does nothing on this system.
func RestoreThread() {}
