package acceptor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/lab/transcript/args"
	"paxos/protocol"
)

// life is an acceptor with its model and the contents of its store.
type life struct {
	a    *Acceptor
	w    *model
	log  []protocol.Record
	last int // number of records from the last message, which a crash may lose
	trim protocol.Instance
}

func newLife(t *testing.T) *life {
	return &life{a: start(t, Restored{}), w: newModel(Restored{})}
}

// event is something that can happen to an acceptor.
type event struct {
	name   string
	happen func(t *testing.T, l *life)
}

// says returns the event that m arrives.
func says(m protocol.Message, name string) event {
	return event{name, func(t *testing.T, l *life) {
		records := same(t, l.a, l.w, m)
		l.log = append(l.log, records...)
		l.last = len(records)
	}}
}

// events returns the events for two ballots, two instances and two values, a
// checkpoint, a restart, and a power failure before the last records are durable.
// In that case, the messages that depend on these records were never sent.
func events() []event {
	all := []event{
		{"trim 1", func(t *testing.T, l *life) { l.checkpoint(t, 1) }},
		{"restart", func(t *testing.T, l *life) { l.restart(t, 0) }},
		{"power failure", func(t *testing.T, l *life) { l.restart(t, l.last) }},
	}
	for _, b := range []string{"1.1", "2.2"} {
		for _, i := range []protocol.Instance{1, 2} {
			for _, v := range []string{"v", "w"} {
				all = append(all, says(&protocol.Accept{Ballot: args.Ballot(b), Instance: i, Value: protocol.Value(v)}, fmt.Sprintf("accept %s %d %s", b, i, v)))
			}
			all = append(all, says(&protocol.Prepare{Ballot: args.Ballot(b), From: i}, fmt.Sprintf("prepare %s from %d", b, i)))
		}
		all = append(all, says(&protocol.Heartbeat{Ballot: args.Ballot(b)}, "heartbeat "+b),
			says(&protocol.Heartbeat{Ballot: args.Ballot(b), Pins: ownBindings}, "heartbeat that knows the store "+b))
	}
	return all
}

func (l *life) checkpoint(t *testing.T, upTo protocol.Instance) {
	l.a.Trim(upTo)
	l.w.forget(upTo)
	l.trim, l.last = max(l.trim, upTo), 0
	sameState(t, l.a, l.w)
}

// restart restores the acceptor from the store, without the last lost records.
func (l *life) restart(t *testing.T, lost int) {
	l.w, l.log, l.last = l.stored(lost), l.log[:len(l.log)-lost], 0
	r := Restored{Trim: l.trim}
	for _, rec := range l.log {
		switch rec := rec.(type) {
		case *protocol.Promised:
			r.Promised = rec.Ballot
		case *protocol.Voted:
			r.Votes = append(r.Votes, rec.Vote)
		}
	}
	l.a = start(t, r)
	sameState(t, l.a, l.w)
}

// stored returns the model of what the store has, without the last lost records.
func (l *life) stored(lost int) *model {
	w := newModel(Restored{})
	for _, rec := range l.log[:len(l.log)-lost] { // in order, because a later record replaces an earlier one
		switch rec := rec.(type) {
		case *protocol.Promised:
			w.promised = rec.Ballot
			w.restored = rec.Ballot
		case *protocol.Voted:
			w.promised, w.votes[rec.Vote.Instance] = rec.Vote.Ballot, rec.Vote
		}
	}
	return w.forget(l.trim)
}

// key is equal for lives that continue in the same way.
func (l *life) key() string { return fmt.Sprint(*l.w, *l.stored(0), *l.stored(l.last)) }

// This test tries every event in each reachable state. The acceptor must send, log and remember
// the same as the model, and a promise must never go down, even after restarts and power failures.
func TestEveryLifeAgreesWithTheModel(t *testing.T) {
	all := events()
	seen := map[string]bool{newLife(t).key(): true}
	lives := [][]event{nil}
	steps := 0
	for n := 0; n < len(lives); n++ {
		for _, e := range all {
			l := newLife(t)
			for _, before := range lives[n] {
				before.happen(t, l)
			}
			e.happen(t, l)
			steps++
			if key := l.key(); !seen[key] {
				seen[key] = true
				lives = append(lives, append(slices.Clone(lives[n]), e))
			}
		}
	}
	longest := lives[len(lives)-1]
	t.Logf("%d states, %d steps, the furthest takes %d events", len(lives), steps, len(longest))
	if len(lives) < 250 {
		t.Errorf("only %d states", len(lives))
	}
}

// An acceptor ignores those requests of a removed server that could
// disturb the cluster. It answers all other requests, whatever the members are.
func TestEveryRelationOfSenderAndMembers(t *testing.T) {
	roles := []protocol.Role{protocol.RoleProposer, protocol.RoleAcceptor, protocol.RoleLearner, protocol.RoleServer}
	messages := []protocol.Message{
		&protocol.Prepare{Ballot: args.Ballot("2.4"), From: 1}, &protocol.PreVote{Round: 3},
		&protocol.Heartbeat{Ballot: args.Ballot("2.4")}, &protocol.Accept{Ballot: args.Ballot("1.1"), Instance: 2, Value: protocol.Value("v")},
	}
	ignored := 0
	for set := range 1 << 4 {
		for next := protocol.NodeID(1); next <= 6; next++ {
			for id := protocol.NodeID(1); id <= 5; id++ {
				for _, role := range roles {
					for n, m := range messages {
						member := id <= 4 && set>>(id-1)&1 == 1
						removed := role == protocol.RoleServer && id < next && !member && n < 2
						if removed {
							ignored++
						}
						askBoth(t, set, next, protocol.Sender{Peer: protocol.Peer{Role: role, ID: id}, Store: 9}, m, removed)
					}
				}
			}
		}
	}
	t.Logf("%d of them ignored", ignored)
}

// askBoth passes a message to an acceptor that knows the members, and to one that does not.
func askBoth(t *testing.T, set int, next protocol.NodeID, from protocol.Sender, m protocol.Message, removed bool) {
	t.Helper()
	r := Restored{Promised: args.Ballot("1.1"), Votes: []protocol.Vote{{Ballot: args.Ballot("1.1"), Instance: 1, Value: protocol.Value("v")}}}
	told, untold := start(t, r), start(t, r)
	var members []protocol.Member
	for id := range protocol.NodeID(4) {
		if set>>id&1 == 1 {
			members = append(members, protocol.Member{ID: id + 1})
		}
	}
	told.Configure(members, next)
	var got, want protocol.Output
	told.Step(0, from, m, &got)
	untold.Step(0, from, m, &want)
	expect, promised := args.Output(&want), untold.Promised()
	if removed {
		expect, promised = "nothing", args.Ballot("1.1")
	}
	if g := args.Output(&got); g != expect || told.Promised() != promised {
		t.Fatalf("members %04b, next %d, %+v sends %s: got %s, promised %s, want %s, %s", set, next, from, m.Type(), g, told.Promised(), expect, promised)
	}
}

// hearing is the reference model of what an acceptor knows of leaders.
type hearing struct {
	promised, vouched, yielded protocol.Ballot
	heard                      bool
	ago                        time.Duration
}

// This test checks whether a pre-vote is granted after every sequence of four
// events: messages of leaders, promises, transfers of the leadership by the owner
// of the ballot and by others, and pauses that are too short or long enough.
func TestEveryWayOfHearingALeader(t *testing.T) {
	ballots := []protocol.Ballot{args.Ballot("1.7"), args.Ballot("2.7")}
	type sound struct {
		m    protocol.Message
		from protocol.NodeID
		wait time.Duration
	}
	sounds := []sound{{wait: 499 * time.Millisecond}, {wait: time.Millisecond}}
	for _, b := range ballots {
		sounds = append(sounds, sound{m: &protocol.Heartbeat{Ballot: b}, from: 7}, sound{m: &protocol.Prepare{Ballot: b, From: 1}, from: 7},
			sound{m: &protocol.TransferLeadership{Ballot: b}, from: 7}, sound{m: &protocol.TransferLeadership{Ballot: b}, from: 8})
	}
	granted := 0
	all := len(sounds) * len(sounds) * len(sounds) * len(sounds)
	for x := range all {
		a, now, h := start(t, Restored{}), protocol.Time(0), hearing{}
		rest := x
		for range 4 {
			s := sounds[rest%len(sounds)]
			rest /= len(sounds)
			now = now.Add(s.wait)
			h.ago += s.wait
			if s.m != nil {
				from := leader
				from.ID = s.from
				a.Step(now, from, s.m, new(protocol.Output))
				h.hear(s.m, s.from)
			}
		}
		var out protocol.Output
		a.Step(now, leader, &protocol.PreVote{Round: 9}, &out)
		want := !h.heard || h.ago >= 500*time.Millisecond
		if got := out.Now[0].Msg.(*protocol.PreVoteResponse).Granted; got != want {
			t.Fatalf("sequence %d: granted %t, want %t: %+v", x, got, want, h)
		}
		if want {
			granted++
		}
	}
	t.Logf("%d of %d granted", granted, all)
}

func (h *hearing) hear(m protocol.Message, from protocol.NodeID) {
	var b protocol.Ballot
	switch m := m.(type) {
	case *protocol.TransferLeadership:
		if from == m.Ballot.Proposer && !m.Ballot.Less(h.promised) && !m.Ballot.Less(h.vouched) {
			h.heard, h.yielded = false, m.Ballot
		}
		return
	case *protocol.Heartbeat:
		b = m.Ballot
	case *protocol.Prepare:
		b = m.Ballot
	}
	if b.Less(h.promised) {
		return
	}
	if _, beats := m.(*protocol.Heartbeat); beats {
		h.vouched = b
	} else {
		h.promised = b
	}
	if h.yielded.Less(b) {
		h.heard, h.ago = true, 0
	}
}

// A proposer that lags still has the binding of a removed acceptor.
func TestTheBindingOfSomebodyWhoWasRemovedDoesNotComeBack(t *testing.T) {
	a := start(t, Restored{})
	a.Configure([]protocol.Member{{ID: 1}, {ID: 2}}, 4) // 3 was removed; 4 may be added
	bindings := slices.Concat(ownBindings, []protocol.StoreBinding{{Acceptor: 2, Store: 22}, {Acceptor: 3, Store: 33}, {Acceptor: 4, Store: 44}})
	for _, m := range []protocol.Message{
		&protocol.Prepare{Ballot: args.Ballot("1.7"), From: 1, Pins: bindings}, &protocol.Heartbeat{Ballot: args.Ballot("1.7"), Pins: bindings},
	} {
		a.Step(0, protocol.Sender{Peer: protocol.Peer{Role: protocol.RoleProposer, ID: 7}, Store: 7}, m, new(protocol.Output))
		if got := fmt.Sprint(a.Pins()); strings.Contains(got, fmt.Sprint(bindings[len(bindings)-2])) || !strings.Contains(got, fmt.Sprint(bindings[len(bindings)-1])) {
			t.Errorf("after %s the pins are %s", m.Type(), got)
		}
	}
}
