// Package yield saves CPU time in goroutines that alternate between work and blocking system calls.
//
// Such a goroutine never passes through the scheduler. After 10 ms, the runtime's monitor thread
// takes it for one that monopolizes its processor, takes the processor away during the next system
// call, and then checks again every 20 µs for a while. On a busy node these checks cost about a
// tenth of the CPU time. A goroutine that yields every few milliseconds does not cause them.
package yield
