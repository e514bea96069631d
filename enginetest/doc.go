// Package enginetest tests state machines for package engine.
//
// [Run] simulates whole clusters in one process: the engine's own code, on simulated time,
// networks and disks. Nodes crash, lose power, are cut off and replaced; disks are slow, fail and fill up.
// Every replica of the machine must return what a model returns for the same commands,
// which have at most 2 KiB.
//
//	func TestStore(t *testing.T) {
//		enginetest.Run(t, enginetest.Machine{
//			New:     func() engine.Machine { return newStore() },
//			Command: func(r *rand.Rand) []byte { return fmt.Appendf(nil, "set %d %d", r.IntN(9), r.IntN(99)) },
//		})
//	}
//
// Run detects
//
//   - results that depend on anything other than the commands: randomness, the order of a map, the division
//     into batches, or the clock (a coarse reading, such as the minute, only with Machine.FakeClock);
//   - snapshots that lack a part of the state, and a Restore that keeps a part of the old state;
//   - an Apply that modifies, retains or returns the bytes of its command;
//   - a ReplicaChecksum that differs between equal states;
//   - a position that is not the last index plus 1, for example because it counts commands;
//   - a command that waits 10 s for the Release of a Snapshotter's view, as in bbolt without InitialMmapSize.
//
// It cannot see
//
//   - state that no result, checksum or Machine.State shows, and commands that Machine.Command does not make;
//   - what is the same in one process, but differs between nodes: host names, files, settings, versions;
//   - a checksum that is equal for different states;
//   - whether a database survives a power failure, and stores state and position together;
//   - mistakes in the functions that a program passes to Query, or in its use of terms and metadata.
//
// A failed run is minimised, and reported with its seed, its faults and its last
// commands. The same seed repeats it:
//
//	go test -run TestStore -enginetest.seed 7
//	go test -run TestStore -enginetest.runs 1000  # more clusters than the usual 20
//
// [Start] starts one cluster of real engines, for ordinary tests of a program:
//
//	c := enginetest.Start(t, 3, func() engine.Machine { return newStore() })
//	result, err := c.Node(1).Propose(ctx, []byte("set 1 2"))
//	c.Crash(c.Leader())
//
// Inside [testing/synctest.Test], that cluster runs in simulated time, so elections and timeouts cost no
// real time. Commands take no time there: a goroutine that proposes without a pause stops the clock.
// internal/lab/testbed/doc.go lists what else stops it.
package enginetest
