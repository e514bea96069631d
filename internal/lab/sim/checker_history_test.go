package sim

import (
	"errors"
	"testing"

	"paxos/internal/lab/history"
	"paxos/internal/lab/history/judge"
	"paxos/protocol"
)

func TestHistoriesAreJudged(t *testing.T) {
	for name, test := range map[string]struct {
		check, says string
		do          func(c *checkerTest, a, b *submitter) (violation func())
	}{
		"an entry is appended that no client submitted": {checkValidity, "no client submitted", func(c *checkerTest, a, b *submitter) func() {
			c.decide(2, run(1, 1, []byte("from nowhere")))
			return func() { c.applied(c.learner, 2, run(1, 1, []byte("from nowhere"))) }
		}},
		"a payload is changed in transit": {checkValidity, "no client submitted", func(c *checkerTest, a, b *submitter) func() {
			p := a.payload(c.begins(a, 30))
			p[20] ^= 1
			c.decide(2, run(1, 1, p))
			return func() { c.applied(c.learner, 2, run(1, 1, p)) }
		}},
		"a session is opened that no client asked for": {checkValidity, "which no client drew", func(c *checkerTest, a, b *submitter) func() {
			v := protocol.Value(nil).AppendOpen(protocol.Nonce{9})
			c.decide(2, v)
			return func() { c.applied(c.learner, 2, v) }
		}},
		"a command is applied twice": {checkOnce, "applied twice", func(c *checkerTest, a, b *submitter) func() {
			p := b.payload(c.begins(b, 8))
			c.apply(2, protocol.Value(nil).AppendOpen(protocol.Nonce{7}))
			c.apply(3, run(2, 1, p))
			c.decide(4, run(2, 2, p))
			return func() { c.applied(c.learner, 4, run(2, 2, p)) }
		}},
		"a command is in another client's session": {checkFIFO, "of another", func(c *checkerTest, a, b *submitter) func() {
			p := b.payload(c.begins(b, 8))
			c.decide(2, run(1, 1, p))
			return func() { c.applied(c.learner, 2, run(1, 1, p)) }
		}},
		"commands of a session are reordered": {checkFIFO, "as number 1 of its session", func(c *checkerTest, a, b *submitter) func() {
			c.begins(a, 8)
			p := a.payload(c.begins(a, 8))
			c.decide(2, run(1, 1, p))
			return func() { c.applied(c.learner, 2, run(1, 1, p)) }
		}},
		"a refused command is applied": {checkLinear, "never will be", func(c *checkerTest, a, b *submitter) func() {
			n := c.begins(a, 8)
			c.refused(a, n)
			c.decide(2, run(1, 1, a.payload(n)))
			return func() { c.applied(c.learner, 2, run(1, 1, a.payload(n))) }
		}},
		"an applied command is refused": {checkLinear, "reported as not applied", func(c *checkerTest, a, b *submitter) func() {
			n := c.begins(a, 8)
			c.apply(2, run(1, 1, a.payload(n)))
			return func() { c.refused(a, n) }
		}},
		"an acknowledged command is lost": {checkLinear, "but it is not", func(c *checkerTest, a, b *submitter) func() {
			n := c.begins(a, 8)
			return func() { c.acknowledgedUnplaced(a, n) }
		}},
		"a command is acknowledged with a wrong index": {checkLinear, "but it is at 0", func(c *checkerTest, a, b *submitter) func() {
			n := c.begins(a, 8)
			c.apply(2, run(1, 1, a.payload(n)))
			return func() { c.acknowledged(a, n, 1) }
		}},
		"a command is acknowledged before it is applied": {checkValidity, "applied are those up to 0", func(c *checkerTest, a, b *submitter) func() {
			return func() { c.tell(c.leader, &protocol.Acks{Acks: []protocol.Ack{{Session: 1, Through: 1}}}) }
		}},
		"a session is reported as open that is not": {checkValidity, "it is not", func(c *checkerTest, a, b *submitter) func() {
			return func() { c.tell(c.leader, &protocol.Opened{Session: 2, Nonce: protocol.Nonce{7}}) }
		}},
		"a read sees less than was acknowledged before it": {checkLinear, "sees 0 entries", func(c *checkerTest, a, b *submitter) func() {
			n := c.begins(a, 8)
			c.apply(2, run(1, 1, a.payload(n)))
			c.acknowledged(a, n, 0)
			read := c.reads()
			return func() { c.read(c.learner, read, 0) }
		}},
		"a read sees less than another one before it": {checkLinear, "sees 0 entries", func(c *checkerTest, a, b *submitter) func() {
			n := c.begins(a, 8)
			first := c.reads()
			c.apply(2, run(1, 1, a.payload(n)))
			c.read(c.learner, first, 1)
			second := c.reads()
			return func() { c.read(c.learner, second, 0) }
		}},
		"a read sees entries that do not exist": {checkLinear, "there are only 0", func(c *checkerTest, a, b *submitter) func() {
			return func() { c.read(c.learner, c.reads(), 1) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCheckerTest(t, ShapeRoles)
			a, b := c.newSubmitter("a", nonceA), c.newSubmitter("b", protocol.Nonce{7})
			c.apply(1, openA)
			c.wantFailure(test.check, test.says, test.do(c, a, b))
		})
	}
}

// Overlapping operations may take effect in any order.
func TestOverlappingOperationsAreFree(t *testing.T) {
	c := newCheckerTest(t, ShapeRoles)
	a := c.newSubmitter("a", nonceA)
	c.apply(1, openA)
	early, late := c.reads(), c.reads()
	n := c.begins(a, 8)
	c.apply(2, run(1, 1, a.payload(n)))
	c.read(c.learner, late, 1)
	c.read(c.learner, early, 0)
	c.acknowledged(a, n, 0)
}

// The judge of real clusters, which does not know the order of the list, accepts the simulator's histories too.
func TestTheJudgeOfRealClustersAgrees(t *testing.T) {
	for seed := range uint64(6) {
		w := newWorld(Options{Seed: seed, Shape: ShapeServers, Steps: 5000})
		second := &judge.Checker{Model: judge.Append}
		w.checker.history.checkers = append(w.checker.history.checkers, second)
		if failure := w.run(); failure != nil {
			t.Fatalf("seed %d: %v", seed, failure)
		}
		// It has seen the history: one more read, of an empty list, is stale.
		stale := history.Op{F: history.Read, Process: w.checker.history.newProcess(), Time: int64(w.now) + 1}
		answer := stale
		answer.Type, answer.Value = history.OK, history.Length{}
		if err := history.Check(second, []history.Op{stale, answer}); !errors.Is(err, judge.ErrViolated) {
			t.Errorf("seed %d: a stale read: %v", seed, err)
		}
	}
}

// The reference list applies a command only if it is the next one of its session.
func TestTheReferenceListKeepsTheApplyRule(t *testing.T) {
	c := newCheckerTest(t, ShapeRoles)
	a := c.newSubmitter("a", nonceA)
	c.apply(1, openA)
	var p [][]byte
	for range 4 {
		p = append(p, a.payload(c.begins(a, 8)))
	}
	c.apply(2, run(1, 2, p[1]))             // too early
	c.apply(3, run(1, 1, p[0], p[1]))       // the next one
	c.apply(4, run(1, 2, p[1], p[2], p[3])) // partly applied before
	c.apply(5, run(9, 1, p[0]))             // unknown session
	if c.reference.length() != 4 || c.lengthAt(2) != 0 || c.lengthAt(3) != 2 {
		t.Fatalf("the list has %d entries", c.reference.length())
	}
}

func TestTheReferenceListEvictsTheSessionThatWasNotUsedForLongest(t *testing.T) {
	b := newReferenceList()
	for n := range protocol.MaxSessions {
		b.open(protocol.Nonce{byte(n), byte(n >> 8), 1})
	}
	b.open(protocol.Nonce{0, 0, 1}) // uses the first session again
	b.open(protocol.Nonce{0, 0, 2})
	if b.sessions[1] == nil {
		t.Error("a recently used session was evicted")
	}
	if b.sessions[2] != nil || len(b.sessions) != protocol.MaxSessions {
		t.Errorf("%d sessions; want the maximum, without the second one", len(b.sessions))
	}
}
