// These tests run in one goroutine: see manualCluster.

//go:build !race

package node

import (
	"errors"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/internal/lab/testutil/baddisk"
	"paxos/list"
	"paxos/protocol"
)

// printing is a learner whose store remembers its output.
type printing struct {
	*manualHost
	first, next uint64 // of the current run
	stuck       bool   // nothing reaches the reader
	err         error
	low         bool // its disk is below the reserve
	unreadable  func(path string, from, to int64) bool
}

func newPrinting(t *testing.T, values int) *printing {
	w := newManualCluster(t, 1, 1)
	w.quiet = true
	w.host(protocol.RoleAcceptor, 1).start()
	w.host(protocol.RoleProposer, 1).start()
	p := &printing{manualHost: w.host(protocol.RoleLearner, 1)}
	w.ended = func(h *manualHost, err error) {
		p.err = err
		h.fs, h.db = h.fs.Crash(), h.db.Crash()
	}
	p.run(Options{})
	w.learn(numbered("v", values)...)
	return p
}

// run starts the learner, and lets it catch up.
func (p *printing) run(with Options) {
	p.first, p.next, p.err, p.wire.in = 0, 0, nil, nil
	p.tune = func(o *Options, _ *Env) {
		o.From, o.FromZero, o.AllowGap = with.From, with.FromZero, with.AllowGap
		o.Flush = func(uint64) bool { return !p.stuck }
		o.ReserveBytes = 1
		o.FreeBytes = func(string) (int64, error) { return map[bool]int64{false: 1 << 30}[p.low], nil }
		if p.unreadable != nil {
			o.FS = &baddisk.FS{FS: o.FS, Fails: p.unreadable}
		}
		o.Entries = func(first uint64, count int, _ []byte) error {
			if p.next == 0 {
				p.first = first
			}
			p.next = first + uint64(count)
			return nil
		}
	}
	p.start()
	p.w.pass(5 * time.Second)
}

const printedLength, printedFirst = 40 * protocol.ChunkEntries, 39*protocol.ChunkEntries - 5

func (p *printing) growAndTrim() {
	p.w.learn(numbered("w", printedLength-10)...)
	leader := p.w.hosts[1].process.loop
	leader.machine.ProposeRetain(leader.now(), &protocol.Retain{Before: printedFirst})
	p.w.pass(5 * time.Second)
}

func TestNoWayOfStoppingHidesAGap(t *testing.T) {
	for name, miss := range map[string]func(*printing){
		"killed at once": func(p *printing) { p.crash(); p.growAndTrim() },
		"killed later":   func(p *printing) { p.w.pass(time.Second); p.crash(); p.growAndTrim() },
		"stopped":        func(p *printing) { must(t, p.process.Stop()); p.crash(); p.growAndTrim() },
	} {
		p := newPrinting(t, 10)
		miss(p)
		for _, with := range []Options{{}, {}, {FromZero: true}, {From: printedFirst - 1}} {
			if p.run(with); !errors.Is(p.err, list.ErrTrimmed) || p.next > 10 {
				t.Fatalf("%s, from %d: printed up to %d: %v", name, with.From, p.next, p.err)
			}
		}
		for _, with := range []Options{{AllowGap: true}, {}} {
			if p.run(with); p.err != nil || p.first != printedFirst || p.next != printedLength {
				t.Fatalf("%s, gap accepted: printed %d to %d: %v", name, p.first, p.next, p.err)
			}
			p.crash()
		}
	}
}

func TestATrimOfPrintedValuesIsNoGap(t *testing.T) {
	p := newPrinting(t, 10)
	p.growAndTrim()
	p.crash()
	if p.run(Options{}); p.err != nil || p.first != printedFirst || p.next != printedLength {
		t.Fatalf("printed %d to %d: %v", p.first, p.next, p.err)
	}
	p.crash()
	if p.run(Options{FromZero: true}); !errors.Is(p.err, list.ErrTrimmed) {
		t.Errorf("from index 0: %v", p.err)
	}
}

func TestALearnerThatHasSeenAnEmptyListMissesNoGap(t *testing.T) {
	p := newPrinting(t, 0)
	p.crash()
	p.growAndTrim()
	if p.run(Options{}); !errors.Is(p.err, list.ErrTrimmed) {
		t.Errorf("printed %d to %d: %v", p.first, p.next, p.err)
	}
}

func TestTheStoreGetsATrimOnlyAfterTheOutputHasPassedIt(t *testing.T) {
	p := newPrinting(t, 10)
	leader, store := p.w.hosts[1].process.loop, p.process.loop.store
	leader.machine.ProposeRetain(leader.now(), &protocol.Retain{Epoch: 1, Policy: &protocol.Retention{MaxEntries: 1}})
	for range 3 { // the first trim is in a checkpoint, the later ones are in the log
		p.w.learn("a", "b", "c")
		first := p.process.List().Front().First
		p.w.until("the store has the trim", func() bool { return store.Learned() == p.process.Applied() })
		if reached, _, _ := store.Notes.Output(); first == 0 || reached < first {
			t.Fatalf("the list begins at %d, and the output is known to have reached %d", first, reached)
		}
	}
}

func TestAFullLearnerDropsOnlyChunksThatItHasPrinted(t *testing.T) {
	const values = 2*protocol.ChunkEntries + 10
	for stuck, first := range map[bool]uint64{false: 2 * protocol.ChunkEntries, true: 0} {
		p := newPrinting(t, values)
		p.low = true
		p.stuck = stuck
		p.w.pass(2 * time.Second)
		proposer := p.w.hosts[1]
		leader := proposer.process.loop
		leader.machine.ProposeRetain(leader.now(), &protocol.Retain{Before: values})
		p.w.pass(3 * time.Second)
		proposer.crash() // so that the next run shows only its store
		if p.process != nil {
			must(t, p.process.Stop())
			p.crash()
		}
		p.stuck = false
		if p.run(Options{}); p.err != nil || p.first != first || p.next != values {
			t.Errorf("after an output that was stuck (%t), it printed %d to %d, want from %d on: %v", stuck, p.first, p.next, first, p.err)
		}
	}
}

func TestTheStoreKeepsWhatTheOutputHasLost(t *testing.T) {
	p := newPrinting(t, 10)
	p.w.pass(time.Second)
	p.stuck = true
	leader := p.w.hosts[1].process.loop
	leader.machine.ProposeRetain(leader.now(), &protocol.Retain{Before: 5})
	p.w.until("the learner has the trim", func() bool { return p.process.List().Front().First == 5 })
	must(t, p.process.Stop())
	p.crash()
	p.stuck = false
	if p.run(Options{}); p.err != nil || p.first != 0 || p.next != 10 {
		t.Fatalf("printed %d to %d: %v", p.first, p.next, p.err)
	}

	// A trim that the store already has makes nothing wait.
	p.crash()
	p.run(Options{})
	p.stuck = true
	p.w.learn("a")
	if p.w.pass(time.Second); p.err != nil || p.process.loop.store.Learned() != p.process.Applied() {
		t.Errorf("the store lacks a value: %v", p.err)
	}
}

func TestAnUnreadablePositionIsNoGap(t *testing.T) {
	p := newPrinting(t, 10)
	p.growAndTrim()
	must(t, p.process.Stop())
	p.crash()
	p.unreadable = baddisk.Files(datadir.Output)
	if p.run(Options{}); !diskread.IsBadBlock(p.err) || errors.Is(p.err, list.ErrTrimmed) {
		t.Fatal(p.err)
	}
	p.unreadable = nil
	if p.run(Options{}); p.err != nil || p.next != printedLength {
		t.Errorf("up to %d: %v", p.next, p.err)
	}
}
