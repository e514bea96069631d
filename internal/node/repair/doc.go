// Package repair replaces the damaged parts of a store while its process runs.
//
// A [Queue] holds the parts that readers or the scrubber have found damaged. A [Repairer]
// takes them one at a time, in rounds that ask each peer once:
//
//   - A chunk is the same on all replicas, so it is fetched from any peer and written again.
//   - An image differs from node to node. The store goes back to its older image if it
//     can, and otherwise takes the newest image of a peer.
//   - A chunk that the peers have dropped is replaced by an image that covers it.
//   - The checkpoint is still in memory, and is written again from there.
//
// A part that cannot be repaired stays in the queue, and is tried again for as long as the process runs.
// It is also read again, and so is what the start could not read ([Reread]).
//
// A [Scrubber] reads a store in the background, so that damage is found and repaired while other
// copies are still intact. A pass reads the checkpoint with the log after it, the images, and all chunks.
//
// The scrubber only reads: the store reports the damage that it meets (storage.Options.OnDamage).
package repair
