// Package system has the calls that differ between operating systems. The name of a file shows
// which systems use it:
//
//   - *_linux.go: Linux;
//   - *_unix.go: Linux, macOS and the BSDs;
//   - *_other.go: macOS and the BSDs, or all other systems;
//   - *_none.go: systems on which no server runs: Windows, and js/wasm for the simulator.
//
// Build with -tags nolinux to use the code of the other systems on Linux, for tests.
//
// [DiskMutex] and [DiskRWMutex] are locks whose holders may wait for a disk. They work like those of package sync, but a goroutine
// that waits for one does not stop the clock of testing/synctest, in which tests make disks hang.
//
// A [Waker] waits in poll(2) for descriptors, an alarm, or a call from another goroutine.
package system
