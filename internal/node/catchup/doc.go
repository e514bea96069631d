// Package catchup is the store's side of catching up. [Server] answers peers that are behind: with
// parts of a checkpoint, or with decisions that are only in the log. [Receiver] verifies and writes
// what a peer has sent. The package also defines the trailer of a checkpoint's head, which describes
// the images of a state machine. Package internal/core/fetch requests the parts over the network.
package catchup
