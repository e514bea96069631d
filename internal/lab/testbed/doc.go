// Package testbed runs real nodes on a simulated network and simulated volumes.
//
// [Test] runs a test in simulated time. Each node or host whose folder is in a t.TempDir of that test
// listens and dials in the test's [Network], without an option:
//
//	testbed.Test(t, func(t *testing.T) {
//		network := testbed.NetworkOf(t)
//		volume := network.Mount(t, t.TempDir())
//		volume.Resize(64 << 20)
//		e, err := engine.Start(t.Context(), engine.Options{Dir: volume.Dir(), Self: network.NewAddress(), Init: true})
//		...
//		defer e.Stop() // no goroutine may outlive the test
//	})
//
// The files of a [Volume] are real, so that bbolt and the tools for stores work on them, and a test can damage them.
//
// Each of these mistakes stops the simulated clock, or ends the test program. In the stack dump
// after a timeout, look for a goroutine of the synctest bubble whose state lacks "(durable)".
//
//   - A goroutine waits for a mutex whose holder sleeps, or waits for the network or a hung disk.
//     Use a channel, a semaphore or system.DiskMutex.
//   - A channel is in a global variable or pool. Give each node or client its own; if no
//     holder ever waits, create it when the program starts.
//   - A socket is real. Use [NetworkOf] in a test, platform.Of in a node, and the platform that a command was given.
//   - A loop sends commands to a single node, which takes no time. Sleep in it.
//   - A timer has already expired when it is set, also by time.AfterFunc. That can crash the race detector, in
//     maybeRunChan or with "ThreadSanitizer: CHECK failed". Set no timer for a time that has passed
//     (ensure.NoExpiredTimer tests that), and stop a timer on which no goroutine waits.
//   - A goroutine outlives its test. End it; it may be a leak in the product.
package testbed
