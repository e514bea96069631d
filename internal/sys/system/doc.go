// Package system has the calls to the operating system and the Go runtime. Where systems differ,
// the name of a file shows which ones use it:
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
// A [Waker] waits for descriptors, an alarm, or a call from another goroutine: in poll(2), or on an idle
// node under Linux in Go's network poller.
//
// A [Yielder] saves CPU time in goroutines that alternate between work and blocking system calls.
//
// Such a goroutine never passes through the scheduler. After 10 ms, the runtime's monitor thread
// takes it for one that monopolizes its processor, takes the processor away during the next system
// call, and then checks again every 20 µs for a while. On a busy node these checks cost about a
// tenth of the CPU time. A goroutine that yields every few milliseconds does not cause them.
package system
