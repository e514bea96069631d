package apply

import (
	"math/bits"

	"paxos/protocol"
)

// turns makes the nodes write their images at different commands, so that a slow Snapshot holds up
// the machine of one node at a time. The list is divided into rounds, each a power of two long, and
// a node's ID determines its place in every round. A node whose image is due waits for that place.
// It needs no messages, and keeps its place after a restart, a restore or a change of the members.
// A Snapshot may outlast the distance to the next place, so the node also asks for its Turn.
type turns struct {
	id   protocol.NodeID // 0: images are written when they are due
	from uint64          // index of the last attempt to write an image
	at   uint64          // index of the turn that the node waits for; 0: none
}

// goldenRatio is 0.618... as a fraction of 2^64. Its multiples are far apart, however many there are.
const goldenRatio = 0x9e3779b97f4a7c15

// reached reports whether an image that is due may be written at index next.
// newest is the index of the last image.
func (t *turns) reached(newest, next uint64) bool {
	if t.id != 0 && t.at == 0 {
		round := uint64(1) << bits.Len64((next-max(t.from, newest))/2) // at most what the image took to become due
		place, _ := bits.Mul64(round, uint64(t.id)*goldenRatio)
		t.at = next + (place-next)%round
	}
	return next >= t.at
}
