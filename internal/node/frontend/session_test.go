package frontend

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"paxos/protocol"
)

// evictions returns the openings of enough sessions to evict all others.
func evictions() (all []protocol.Message) {
	for i := range protocol.MaxSessions {
		all = append(all, &protocol.Open{Nonce: protocol.Nonce{200, byte(i), byte(i >> 8)}})
	}
	return all
}

// withSession returns a front end that has appended one command in its own session.
func withSession(t *testing.T) *testFrontend {
	d := newTestFrontend(t)
	d.cfg.WindowBytes = 2500
	d.reopen()
	d.appends("first")
	d.decideAll()
	d.decideAll()
	return d
}

func TestCommandsOfAnEvictedSessionAreAppliedOnceInTheNext(t *testing.T) {
	for name, decide := range map[string]func(d *testFrontend, late []protocol.Message){
		"copies arrive later":          func(d *testFrontend, late []protocol.Message) { d.decide(evictions()...); d.decide(late...) },
		"copies are in the same value": func(d *testFrontend, late []protocol.Message) { d.decide(append(evictions(), late...)...) },
		"copies are lost":              func(d *testFrontend, _ []protocol.Message) { d.decide(evictions()...) },
	} {
		d := withSession(t)
		// Each of the first two fills a Submit, and the rest exceeds the window.
		values := append([]string{string(make([]byte, 990)), string(make([]byte, 990))}, slices.Repeat([]string{"v"}, 500)...)
		long, short := d.appends(values...), d.appends("last")
		sent := d.sent()
		d.decide(sent[0])
		decide(d, sent[1:])
		for range 3 {
			d.decideAll()
		}
		if !answered(long) || !answered(short) || long.Err != nil || short.Err != nil {
			t.Fatalf("%s: errors %v and %v, %d calls wait", name, long.Err, short.Err, d.Waiting())
		}
		for i, p := range append(long.Placed, short.Placed...) {
			if p.Index != uint64(1+i) {
				t.Fatalf("%s: command %d has index %d", name, i, p.Index)
			}
		}
		if want := uint64(len(values) + 2); d.list.Length() != want || d.queuedBytes != 0 || !d.Idle() {
			t.Errorf("%s: %d entries, want %d; %d bytes are queued", name, d.list.Length(), want, d.queuedBytes)
		}
	}
}

func TestCommandsThatAnEvictedSessionMayHaveAppliedAreUnknown(t *testing.T) {
	for name, decide := range map[string]func(d *testFrontend){
		"in the value that evicts it": func(d *testFrontend) { d.decide(append(d.sent(), evictions()...)...) },
		"in a checkpoint": func(d *testFrontend) {
			peer := withSession(t)
			peer.appends("b")
			peer.decideAll()
			peer.decide(evictions()...)
			d.sent()
			if err := d.list.Restore(peer.list.AppendHead(nil)); err != nil {
				t.Fatal(err)
			}
			d.CaughtUp(d.now)
		},
	} {
		d := withSession(t)
		lost := d.appends("b")
		if decide(d); !errors.Is(lost.Err, ErrUnknown) {
			t.Errorf("%s: error %v, want ErrUnknown", name, lost.Err)
		}
		next := d.appends("c")
		d.decideAll()
		d.decideAll()
		if !answered(next) || fmt.Sprint(next.Err, len(next.Placed), d.list.Length()) != "<nil> 1 3" {
			t.Errorf("%s: in the next session: %v, %v, %d entries", name, next.Err, next.Placed, d.list.Length())
		}
	}
}
