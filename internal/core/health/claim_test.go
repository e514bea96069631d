package health

import (
	"testing"
	"time"

	"paxos/protocol"
)

// A claim costs an election, which a preferred server with a slow disk may lose.
func TestAfterALostElectionTheNextClaimComesLater(t *testing.T) {
	m := Member{Config: Config{ID: 3, Priority: 1}}
	now, last := protocol.Time(1), time.Duration(0)
	for round := uint64(1); round <= 4; round++ {
		began, leader := now, protocol.Ballot{Round: round, Proposer: 1, Incarnation: 1}
		for ; now.Sub(began) < time.Hour && !m.Claims(now, leader); now = now.Add(WatchEvery) {
			m.Observe(Observation{CurrentAt: now, MayLead: true})
		}
		took := now.Sub(began)
		if took < last*3/2 {
			t.Errorf("claim %d came after %v, the one before after %v", round, took, last)
		}
		last = took
		m.Claims(now, protocol.Ballot{}) // the leader hands over
		now = now.Add(time.Second)       // server 1 wins again
	}
}
