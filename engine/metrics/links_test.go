package metrics

import (
	"slices"
	"testing"
	"time"

	"paxos/engine"
	"paxos/internal/node/meter"
)

func TestLinksIncludeTheStateOfTheConnections(t *testing.T) {
	slow := meter.Link{ID: 2, RoundTrip: time.Minute, Backlog: 9, Bad: true}
	peers := []engine.PeerStatus{{ID: 2, Connected: true}, {ID: 3}, {ID: 4, Connected: true, QueuedBytes: 7}}
	got := peerLinks([]meter.Link{slow, {ID: 3}}, peers)
	want := []meter.Link{slow, {ID: 3, Bad: true}, {ID: 4, Backlog: 7}}
	if !slices.Equal(got, want) {
		t.Errorf("the links are %+v, want %+v", got, want)
	}
}
