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
// docs/internals/testing.md lists the rules for tests in simulated time.
package testbed
