package gate

import (
	"errors"
	"testing"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/node/features"
	"paxos/protocol"
	"paxos/storage"
)

func server(id protocol.NodeID) protocol.Sender {
	return protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleServer, ID: id}, Store: protocol.StoreID(10 * id)}
}

var (
	latest      = control.VersionReport{Runs: control.LatestVersion}
	self, other = server(1), server(2)

	bindings = []protocol.StoreBinding{{Acceptor: self.ID, Store: self.Store}}
	prepare  = &protocol.Prepare{Pins: bindings}
)

const earlierLife, life = 1, 2

func at(round, segment, offset uint64) protocol.Progress {
	return protocol.Progress{Round: round, Segment: segment, Offset: offset}
}

// started returns a voter whose store has come from began to reached.
func started(began, reached protocol.Progress) *Own {
	current := began
	o := NewOwn(OwnConfig{Self: self, Life: life, Features: features.NewTable(self.Peer, latest, nil, nil),
		Current: func() protocol.Progress { return current }})
	current = reached
	return o
}

func answer(seenIn uint64, reached protocol.Progress) *protocol.ProgressSeen {
	return &protocol.ProgressSeen{Life: life, Seen: protocol.Sighting{Store: self.Store, Life: seenIn, Reached: reached}}
}

func TestAStoreMustIncludeEachSighting(t *testing.T) {
	for _, c := range []struct {
		name     string
		answer   *protocol.ProgressSeen
		outdated bool
	}{
		{"never seen", answer(0, protocol.Progress{}), false},
		{"seen as it started", answer(earlierLife, at(5, 2, 100)), false},
		{"seen in an earlier segment", answer(earlierLife, at(5, 1, 999)), false},
		{"seen in this life", answer(life, at(6, 2, 300)), false},
		{"a copy that has overtaken the sighting", answer(earlierLife, at(5, 2, 101)), true},
		{"a copy whose log was salvaged", answer(earlierLife, at(6, 1, 100)), true},
		{"a snapshot with the memory", answer(life, at(6, 2, 301)), true},
	} {
		o := started(at(5, 2, 100), at(6, 2, 300))
		var out protocol.Output
		held := o.Holds(other, prepare)
		released := o.Hear(0, other, c.answer, &out)
		if !held || errors.Is(out.Fatal, storage.ErrOutdated) != c.outdated || (released == nil) != c.outdated {
			t.Errorf("%s: held: %v, released %v, error %v", c.name, held, released, out.Fatal)
		}
	}
}

func TestOnlyTheRightAnswerEndsTheWait(t *testing.T) {
	runs := func(n control.Version) protocol.Message {
		return control.VersionAnswer{Reports: control.VersionReports{other.ID: {Runs: n}}}.Encode()
	}
	for _, c := range []struct {
		name string
		from protocol.Sender
		msg  protocol.Message
		ends bool
	}{
		{"the answer", other, answer(0, protocol.Progress{}), true},
		{"the version of a release without sightings", other, runs(2), false},
		{"the version of this release", other, runs(control.LatestVersion), false},
		{"an answer to an earlier life", other, &protocol.ProgressSeen{Life: earlierLife, Seen: protocol.Sighting{Store: self.Store}}, false},
		{"an answer to another store", other, &protocol.ProgressSeen{Life: life}, false},
		{"no answer", other, prepare, false},
	} {
		o := started(at(1, 1, 1), at(1, 1, 1))
		var out protocol.Output
		if o.Hear(0, c.from, prepare, &out); !o.Holds(c.from, prepare) {
			t.Errorf("%s: there is no wait", c.name)
		}
		if o.Hear(protocol.Time(time.Hour), c.from, c.msg, &out); o.Holds(c.from, prepare) == c.ends {
			t.Errorf("%s: ends the wait: %v, want %v", c.name, !c.ends, c.ends)
		}
	}
}

func TestANewConnectionDelaysElectionsButNoHeartbeats(t *testing.T) {
	o := started(at(1, 1, 1), at(1, 1, 1))
	heartbeat := &protocol.Heartbeat{Pins: bindings}
	if !o.Holds(other, heartbeat) {
		t.Error("a heartbeat passes before the first check")
	}
	o.Hear(0, other, answer(0, protocol.Progress{}), new(protocol.Output))
	o.Disconnected(other.ID)
	if o.Holds(other, heartbeat) || !o.Holds(other, prepare) || !o.Holds(other, &protocol.Promise{Pins: bindings}) {
		t.Error("after the end of a connection, only the messages of phase 1 must wait")
	}
}

func TestACopyCannotReplaceTheSightingThatShowsIt(t *testing.T) {
	seen := answer(earlierLife, at(5, 2, 200))
	s := NewSightings(other.Peer, protocol.NewStoreBindings(bindings), []protocol.Sighting{seen.Seen})
	var out protocol.Output
	s.Step(self, &protocol.ProgressReport{Life: life, Began: at(5, 2, 100), Reached: at(6, 2, 300)}, &out)
	if s.TakeUnsaved() != nil || len(out.Now) != 1 || *out.Now[0].Msg.(*protocol.ProgressSeen) != *seen {
		t.Errorf("sightings %v, sent %v", s.list, out.Now)
	}
}

func TestAnIdleAcceptorRepeatsItsReportWhichIsSavedOnce(t *testing.T) {
	o := started(at(1, 1, 1), at(1, 1, 2))
	o.cfg.Self.Role = protocol.RoleAcceptor
	s := NewSightings(other.Peer, protocol.NewStoreBindings(bindings), nil)
	var out protocol.Output
	reports, saves := 0, 0
	for now := time.Duration(0); now <= repeatEvery; now += reportEvery {
		o.Report(protocol.Time(now), &out)
		held := out.TakeHeld()
		for _, send := range held.Release() {
			reports++
			s.Step(self, send.Msg, &out)
			saves += len(s.TakeUnsaved())
		}
	}
	if reports != 2 || saves != 1 {
		t.Errorf("%d reports and %d saves, want 2 and 1", reports, saves)
	}
}
