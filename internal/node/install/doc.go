// Package install lets a process catch up from a peer's checkpoint, if the peers have dropped its next instance from
// their logs. Package internal/core/fetch moves the bytes, and package catchup reads and writes the stores. One attempt is:
//
//  1. [CatchUp.Advance] fetches the list's head, checks it, and requests what this process lacks: chunks, and perhaps an image;
//  2. the runtime stores what [CatchUp.TakeChunks] and [CatchUp.TakeCopies] return;
//  3. [CatchUp.TakeHead] returns the head, which the machine turns into a checkpoint;
//  4. when that is durable, the machine replaces its list, and calls [CatchUp.End].
//
// The head is written last, so that no checkpoint needs a chunk that has not arrived. The process votes and applies meanwhile.
package install
