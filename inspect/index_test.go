package inspect

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"paxos/internal/lab/testutil/size"
	"paxos/list"
	"paxos/protocol"
)

// runOf returns a run with one command for each word. The word "~" is a fragment of a large value.
func runOf(session protocol.SessionID, first protocol.Seq, words string) protocol.Run {
	run := protocol.Run{Session: session, First: first}
	for word := range strings.FieldsSeq(words) {
		run.Count++
		if word == "~" {
			run.Block = protocol.AppendPart(run.Block, []byte{protocol.FragmentKind})
		} else {
			run.Block = protocol.AppendPayload(run.Block, []byte(word))
		}
	}
	return run
}

func valueOf(runs ...protocol.Run) (v protocol.Value) {
	for _, run := range runs {
		v = v.AppendRun(run)
	}
	return v
}

// learn applies a value for which the log has no vote.
func (m *maker) learn(v protocol.Value) { m.list.Apply(m.list.Applied()+1, v, new(protocol.Effects)) }

// forgetResults appends so much to a session that it no longer records the indexes of its earlier commands.
func (m *maker) forgetResults(session protocol.SessionID) {
	last, _ := m.list.Session(session)
	m.decide(valueOf(runOf(session, last+1, strings.Repeat("filler ", protocol.SessionWindow))))
}

// instanceOf returns the instance of an index, with "?" if it is not proven, or "-" if none is found.
func instanceOf(t *testing.T, folders []*Folder, index uint64) string {
	t.Helper()
	e, err := ExplainIndex(folders, index)
	if errors.Is(err, ErrNoInstance) {
		return "-"
	}
	must(t, err)
	notes := fmt.Sprint(e.Notes)
	if e.has(func(at uint64) bool { return at == index }) == strings.Contains(notes, "atomic batch") {
		t.Errorf("index %d: want either its command or a note on its batch: %+v", index, e)
	}
	if strings.Contains(notes, "do not prove") {
		return e.Instance.String() + "?"
	}
	return e.Instance.String()
}

func TestAnIndexIsFoundWithoutTheVotesBeforeIt(t *testing.T) {
	in := func(b protocol.Batch, run protocol.Run) protocol.Run {
		run.Batch = b
		return run
	}
	pair := protocol.Batch{First: 1, Count: 2}
	ifEmpty := protocol.Batch{First: 1, Count: 1, Conditional: true}
	pairIfEmpty := protocol.Batch{First: 1, Count: 2, Conditional: true}
	a, b := runOf(1, 1, "x"), runOf(1, 2, "x")
	type runs = []protocol.Run
	for name, c := range map[string]struct {
		runs   runs               // from instance 3 on
		lost   int                // an instance without votes
		recent protocol.SessionID // still records its indexes
		want   string
		find   string // if Find, which goes in the order of both indexes and instances, has other ones
	}{
		"one value":                   {runs: runs{a}, want: "3?"},
		"equal values":                {runs: runs{a, runOf(2, 1, "x"), b}, want: "3? 4? 5?"},
		"a copy":                      {runs: runs{a, b, a, runOf(1, 2, "x x")}, want: "3? 4? 6?"},
		"a run ahead of its turn":     {runs: runs{b, a, b}, want: "4? 5?"},
		"fragments":                   {runs: runs{runOf(1, 1, "~ ~ x"), runOf(1, 4, "~ x")}, want: "3? 4?"},
		"a batch":                     {runs: runs{in(pair, a), in(pair, b)}, want: "4? 4?"},
		"an interrupted batch":        {runs: runs{in(pair, a), runOf(2, 1, "x"), in(pair, b), in(pair, a), in(pair, b)}, want: "4? 7? 7?"},
		"a race of batches":           {runs: runs{in(ifEmpty, a), in(ifEmpty, runOf(2, 1, "x"))}, want: "3?"},
		"a race of unequal batches":   {runs: runs{in(pairIfEmpty, runOf(1, 1, "y x")), in(pairIfEmpty, runOf(2, 1, "x x"))}, want: "3? 3?"},
		"a late batch":                {runs: runs{a, b, in(ifEmpty, runOf(2, 1, "x"))}, want: "3? 4?"},
		"an equal value without vote": {runs: runs{a, b}, lost: 3, want: "- 4?"},
		"a gap":                       {runs: runs{a, runOf(1, 2, "y"), runOf(1, 3, "z")}, lost: 4, want: "3? - 5?"},
		"a gap in equal values":       {runs: runs{a, b, runOf(1, 3, "x")}, lost: 4, want: "- - 5?"},
		"a gap in recent values":      {runs: runs{a, b, runOf(1, 3, "x")}, lost: 4, recent: 1, want: "3? - 5?"},
		"a recent failure":            {runs: runs{a, in(ifEmpty, runOf(2, 1, "x"))}, recent: 2, want: "3?"},
		"a copy of a lost vote":       {runs: runs{runOf(2, 1, "x"), a, runOf(2, 1, "x")}, lost: 3, recent: 2, want: "5? 4?", find: "- 4?"}, // why a match is not a proof
	} {
		t.Run(name, func(t *testing.T) {
			var values uint64
			all := storesOf(t, 2, func(_ int, m *maker) {
				m.learn(protocol.Value(nil).AppendOpen(protocol.Nonce{2}))
				for n, run := range c.runs {
					if n+3 == c.lost {
						m.learn(valueOf(run))
					} else {
						m.decide(valueOf(run))
					}
				}
				values = m.list.Values()
				for _, session := range []protocol.SessionID{1, 2} {
					if session != c.recent {
						m.forgetResults(session)
					}
				}
				m.checkpoint()
			})
			var got []string
			for index := range values {
				got = append(got, instanceOf(t, all, index))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("instances %v, want %s", got, c.want)
			}
			if got := foundInstances(t, all, "")[:values]; strings.Join(got, " ") != cmp.Or(c.find, c.want) {
				t.Errorf("Find has the instances %v, want %s", got, cmp.Or(c.find, c.want))
			}
		})
	}
}

func TestATrimmedIndexNamesTheFirstRetainedOne(t *testing.T) {
	for _, inCheckpoint := range []bool{false, true} {
		all := storesOf(t, 2, func(_ int, m *maker) {
			m.decide(m.values(5))
			m.decide(protocol.Value(nil).AppendRetain(&protocol.Retain{Before: 3}))
			if inCheckpoint {
				m.checkpoint()
			}
		})
		_, err := ExplainIndex(all, 2)
		if !errors.Is(err, ErrNoInstance) || !errors.Is(err, list.ErrTrimmed) || !strings.HasSuffix(err.Error(), "the first retained index is 3") {
			t.Errorf("index 2: %v", err)
		}
		if got := instanceOf(t, all, 3); got != "2" {
			t.Errorf("index 3 is in instance %s", got)
		}
	}
}

// randomRuns generates instances with runs of three sessions, of which some are repeated, early, or
// parts of batches. words is the number of different payloads. apply must apply each instance to s.
func randomRuns(rng *rand.Rand, s *list.State, words int, apply func(...protocol.Run)) {
	var sent []protocol.Run
	for range 20 {
		session := protocol.SessionID(1 + rng.IntN(3))
		last, _ := s.Session(session)
		run := runOf(session, last+1, fmt.Sprintln(rng.IntN(words), strings.Repeat("~ ", rng.IntN(2)), rng.IntN(words)))
		switch rng.IntN(7) {
		case 0: // the first half is late
			apply(run.Drop(1))
			apply(run)
		case 1: // a retransmission has a new command
			apply(run.Take(1))
			apply(run)
		case 2:
			run.Batch = protocol.Batch{First: run.First, Count: run.Count}
			apply(run.Take(1))
			apply(run.Drop(1))
		case 3: // half of these fail
			run.Batch = protocol.Batch{First: run.First, Count: run.Count, Conditional: true, Length: s.Values() + 1000*rng.Uint64N(2)}
			apply(run)
		default:
			apply(run)
		}
		if sent = append(sent, run); rng.IntN(3) == 0 {
			apply(sent[max(0, len(sent)-1-rng.IntN(4)):]...)
		}
	}
}

func TestRandomIndexesAreFoundInTheirInstances(t *testing.T) {
	for seed := range uint64(size.Pick(6, 24)) {
		var truth []protocol.Instance // by index
		var unclear protocol.Instance // the last instance that has no votes, or has a command of one that has none
		all := storesOf(t, 1+int(seed%2), func(_ int, m *maker) {
			rng := rand.New(rand.NewPCG(seed, 0))
			truth = nil
			firstVote := protocol.Instance(rng.IntN(4) * 5)
			lost := map[protocol.SessionID]protocol.Seq{}
			m.decide(protocol.Value(nil).AppendOpen(protocol.Nonce{2}).AppendOpen(protocol.Nonce{3}))
			randomRuns(rng, m.list, []int{1, 3, 1 << 30}[seed%3], func(runs ...protocol.Run) {
				i := m.list.Applied() + 1
				if i < firstVote {
					m.learn(valueOf(runs...))
					for _, run := range runs {
						lost[run.Session] = max(lost[run.Session], run.Last(), run.Batch.First+protocol.Seq(run.Batch.Count))
					}
				} else {
					m.decide(valueOf(runs...))
				}
				if slices.ContainsFunc(runs, func(run protocol.Run) bool { return run.First <= lost[run.Session] }) {
					unclear = i
				}
				for uint64(len(truth)) < m.list.Values() {
					truth = append(truth, i)
				}
			})
			for session := range protocol.SessionID(rng.IntN(4)) {
				m.forgetResults(session + 1)
			}
			m.checkpoint()
		})
		found := foundInstances(t, all, "")
		for index, i := range truth {
			for by, got := range map[string]string{"ExplainIndex": instanceOf(t, all, uint64(index)), "Find": found[index]} {
				right := got == i.String()
				switch {
				case i <= unclear:
					right = right || got == "-" || strings.HasSuffix(got, "?")
				case unclear > 0 || len(all) == 1:
					right = got == i.String()+"?"
				}
				if !right {
					t.Errorf("seed %d, %s: index %d is in instance %s, not %s", seed, by, index, i, got)
				}
			}
		}
	}
}
