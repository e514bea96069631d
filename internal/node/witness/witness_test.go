package witness

import (
	"testing"
	"time"

	"paxos/protocol"
)

func TestAWitnessKeepsItsVotesUntilTheOthersHaveCheckpoints(t *testing.T) {
	voters := []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Kind: protocol.KindWitness}}
	now := protocol.Time(time.Minute)
	recent, old := now.Add(-time.Second), now.Add(-time.Hour)
	for name, c := range map[string]struct {
		others        map[protocol.NodeID]trimReport
		usual, urgent bool // the answer usually, and if it is urgent
	}{
		"no reports":                      {nil, false, false},
		"both have it":                    {map[protocol.NodeID]trimReport{1: {trim: 100, at: recent}, 2: {trim: 120, at: recent}}, true, true},
		"both have it, and one is away":   {map[protocol.NodeID]trimReport{1: {trim: 100, at: recent}, 2: {trim: 100, at: old}}, true, true},
		"one lacks it":                    {map[protocol.NodeID]trimReport{1: {trim: 99, at: recent}, 2: {trim: 120, at: recent}}, false, false},
		"one lacks it, and is away":       {map[protocol.NodeID]trimReport{1: {trim: 99, at: old}, 2: {trim: 120, at: recent}}, false, true},
		"one lacks deleted votes, too":    {map[protocol.NodeID]trimReport{1: {trim: 49, at: recent}, 2: {trim: 120, at: recent}}, false, true},
		"one lacks it, and has no space":  {map[protocol.NodeID]trimReport{1: {trim: 99, at: recent, low: true}, 2: {trim: 120, at: recent}}, false, true},
		"one never reported":              {map[protocol.NodeID]trimReport{2: {trim: 120, at: recent}}, false, true},
		"the one that has it is away":     {map[protocol.NodeID]trimReport{1: {trim: 99, at: recent}, 2: {trim: 120, at: old}}, false, false},
		"only a former member has it":     {map[protocol.NodeID]trimReport{7: {trim: 120, at: recent}}, false, false},
		"both have it, and both are away": {map[protocol.NodeID]trimReport{1: {trim: 100, at: old}, 2: {trim: 100, at: old}}, false, false},
	} {
		w := Witness{others: c.others, durable: Head{Applied: 50}, urgentAt: now}
		if usual, urgent := w.mayForget(now, 100, voters, false), w.mayForget(now, 100, voters, true); usual != c.usual || urgent != c.urgent {
			t.Errorf("%s: %v, and %v if it is urgent; want %v and %v", name, usual, urgent, c.usual, c.urgent)
		}
	}
	w := Witness{others: map[protocol.NodeID]trimReport{1: {trim: 99, at: recent}, 2: {trim: 120, at: recent}}, urgentAt: now.Add(-reportTimeout)}
	if !w.mayForget(now, 100, voters, true) {
		t.Error("a voter that answers, but writes no checkpoint, blocks the witness")
	}
}

// A checkpoint of the older head would lead back to votes that the fetched one has replaced.
func TestAFetchedHeadReplacesAnOlderOneThatWaits(t *testing.T) {
	for waiting, kept := range map[protocol.Instance]bool{99: false, 100: false, 101: true} {
		w := Witness{next: &Head{Applied: waiting}}
		if w.Installed(Head{Applied: 100}); (w.next != nil) != kept || w.Head().Applied != 100 {
			t.Errorf("with a head of instance %d waiting: the next is %v, and the last is that of %d", waiting, w.next, w.Head().Applied)
		}
	}
}

func TestAnUrgentCheckpointWaitsForARunningVoterFromWhenItBecameUrgent(t *testing.T) {
	voters := []protocol.Member{{ID: 1}, {ID: 2}, {ID: 3, Kind: protocol.KindWitness}}
	w := New(Head{})
	w.Await(Head{Applied: 1})
	advance := func(now protocol.Time, urgent bool) bool {
		w.HearAck(now, 1, &protocol.HeartbeatAck{Trim: 1})
		w.HearAck(now, 2, &protocol.HeartbeatAck{Trim: 0})
		return w.Advance(now, voters, urgent)
	}
	began := protocol.Time(time.Hour)
	if advance(began, false) || advance(began.Add(reportTimeout-1), true) {
		t.Error("the witness does not wait for voter 2")
	}
	if !advance(began.Add(reportTimeout), true) {
		t.Error("the witness waits for ever")
	}
}
