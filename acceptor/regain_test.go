package acceptor

import (
	"testing"

	"paxos/protocol"
)

func TestVotesAreRegainedUnlessAWipedStoreWasBound(t *testing.T) {
	self := protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleAcceptor, ID: 1}, Store: 1}
	whole := Restored{
		Votes: []protocol.Vote{{Instance: 1, Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Value: protocol.Value("a")}},
		Pins:  []protocol.StoreBinding{{Acceptor: 2, Store: 2}, {Acceptor: 3, Store: 3}},
	}
	for bound, records := range map[protocol.StoreID]int{2: 2, 9: 0} {
		a, err := New(Config{Self: self, PageBytes: 1400}, Restored{Recovering: true, Pins: []protocol.StoreBinding{{Acceptor: 2, Store: bound}}})
		if err != nil {
			t.Fatal(err)
		}
		var out protocol.Output
		a.Regain(whole, &out)
		if len(out.Records) != records || a.Recovering() != (records == 0) {
			t.Errorf("with store %s: records %v, recovering: %t", bound, out.Records, a.Recovering())
		}
	}
}
