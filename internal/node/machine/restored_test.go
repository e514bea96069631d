package machine

import (
	"reflect"
	"testing"

	"paxos/acceptor"
	"paxos/protocol"
)

func TestWhatAStartRestoredIsLoggedBeforeAMessageReliesOnIt(t *testing.T) {
	ballot := protocol.Ballot{Round: 7, Proposer: 2, Incarnation: 1}
	own := protocol.StoreBinding{Acceptor: 1, Store: 1}
	other := protocol.StoreBinding{Acceptor: 2, Store: 2}
	for name, c := range map[string]struct {
		restored acceptor.Restored
		want     []protocol.Record
	}{
		"a new store": {},
		"a promise": {
			acceptor.Restored{Promised: ballot},
			[]protocol.Record{&protocol.Promised{Ballot: ballot}, &protocol.StoreBound{Pin: own}},
		},
		"a binding": {
			acceptor.Restored{Pins: []protocol.StoreBinding{other}},
			[]protocol.Record{&protocol.StoreBound{Pin: own}, &protocol.StoreBound{Pin: other}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := restoreAcceptorMachine(t, acceptorPeer(1), c.restored)
			turn := func(what string, want []protocol.Record) {
				m.Settle(0)
				if got := m.out.Records; len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
					t.Errorf("%s logs %v, want %v", what, got, want)
				}
				m.out.TakeHeld()
				m.ResetOutput()
			}
			turn("the start", nil)
			m.out.Send(protocol.GroupAcceptors, &protocol.Founding{Vote: protocol.FoundingVote{ID: 1}, Leader: ballot, Promised: true})
			turn("the report of a decided founding", nil)
			m.out.PersistOne(nil, protocol.GroupAcceptors, &protocol.Founding{Leader: ballot, Promised: true})
			turn("the first report of a promise", c.want)
			m.out.PersistOne(nil, protocol.GroupAcceptors, &protocol.Founding{Leader: ballot, Promised: true})
			turn("the second one", nil)
		})
	}
}
