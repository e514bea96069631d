package proposer

import (
	"time"

	"paxos/internal/base/scratch"
	"paxos/protocol"
)

// slowest keeps the leader from getting too far ahead of acceptors that are slower than the
// majority. Accepts that exceed a receive buffer are lost, and repairing that costs more than a
// short wait: other processes keep decisions only for a while, and then a checkpoint must be fetched.
//
// The window therefore shrinks when an acceptor is behind the majority by more than half of what
// it can receive at once, and closes when it is behind by all of that. If the acceptor does not
// catch up within slowAcceptorTimeout, the leader does not wait for it until it has: a majority is enough.
type slowest struct {
	sent   uint64               // bytes of all Accepts in this ballot
	before scratch.Ring[uint64] // bytes of the Accepts before instance i
}

// slowAcceptorTimeout is how long an acceptor that is far behind may slow the leader.
const slowAcceptorTimeout = 250 * time.Millisecond

// proposed records the size of the Accept of instance i.
func (s *slowest) proposed(i protocol.Instance, cost int) {
	*s.before.At(i) = s.sent
	s.sent += uint64(cost)
}

// between returns how many bytes the Accepts from instance i to before next take.
// If there are more instances than the ring holds, only the last ones count.
func (s *slowest) between(i, next protocol.Instance) int {
	if i >= next {
		return 0
	}
	if size := protocol.Instance(len(s.before.Slots)); next > size {
		i = max(i, next-size)
	}
	return int(s.sent - *s.before.At(i))
}
