package inspect

import (
	"hash/maphash"
	"slices"

	"paxos/list"
	"paxos/protocol"
)

// trace finds some of the applied commands in a series of decided values. It follows
// the apply rule of package list, but unlike a list.State it need not know the sessions at the start.
type trace struct {
	selects  selection
	spans    []*span // in the order of their first commands
	maxSpans int     // beyond it, the oldest commands are not found (rule 8)
	dropped  bool    // that has happened
	newest   map[protocol.SessionID]*span
	held     protocol.Run // the parts so far of an atomic batch
}

// span is a range of consecutive commands of a session.
type span struct {
	session     protocol.SessionID
	first, last protocol.Seq
	seen        protocol.Seq // the highest seq of the session in the spans before this one
	reached     protocol.Seq // the session had applied at least this seq before the span

	sum         payloadSum // of the commands, which are equal and in one run; 0: they are not selected, and the other fields do not matter
	conditional bool       // they are in a batch that succeeds only if command last gets lastIndex
	lastIndex   uint64
	batchIndex  uint64 // that the batch requires for its first value
	instance    protocol.Instance
}

// selection reports whether an entry is of interest. It is never asked about a fragment.
type selection func(list.Entry) bool

// payloadSum stands for a payload. It is never 0.
type payloadSum uint64

var payloadSeed = maphash.MakeSeed()

func sumOf(payload []byte) payloadSum { return payloadSum(maphash.Bytes(payloadSeed, payload) | 1) }

func newTrace(selects selection, maxSpans int) *trace {
	return &trace{selects: selects, maxSpans: maxSpans, newest: map[protocol.SessionID]*span{}}
}

// addValue adds the runs of an instance. A batch counts as one run, in the instance of its last part.
func (t *trace) addValue(i protocol.Instance, v protocol.Value) {
	for run := range runsOf(v) {
		held := t.held
		t.held = protocol.Run{}
		if held.Session == run.Session && held.Batch == run.Batch && held.Last()+1 == run.First {
			run.First = held.First
			run.Count += held.Count
			run.Block = slices.Concat(held.Block, run.Block)
		}
		if run.Atomic() && run.Last() < run.Batch.Last() {
			t.held = run
		} else {
			t.addRun(i, run)
		}
	}
}

func (t *trace) addRun(i protocol.Instance, run protocol.Run) {
	if len(t.spans) >= t.maxSpans {
		t.dropOldest()
	}
	s := t.newest[run.Session]
	if s == nil {
		s = &span{sum: 1} // the run does not extend such a span
	}
	index := run.Batch.Length + uint64(run.First-run.Batch.First)
	for e := range list.WithParts(uint64(run.First), run.Block) {
		seq := protocol.Seq(e.Index)
		var sum payloadSum
		if !e.Fragment() && t.selects(e) {
			sum = sumOf(e.Payload)
		}
		// Other payloads only advance the session, so one span covers any number of their runs.
		if s.sum != sum || s.last+1 != seq || sum != 0 && seq == run.First {
			s = &span{session: run.Session, first: seq, seen: max(s.seen, s.last), sum: sum, conditional: run.Batch.Conditional, batchIndex: run.Batch.Length, instance: i}
			t.spans = append(t.spans, s)
		}
		s.last = seq
		s.lastIndex = index
		if !e.Fragment() {
			index++
		}
	}
	t.newest[run.Session] = s
}

// dropOldest drops the first quarter of the spans.
func (t *trace) dropOldest() {
	t.spans = slices.Delete(t.spans, 0, len(t.spans)/4)
	t.dropped = true
	clear(t.newest)
	for _, s := range t.spans {
		t.newest[s.session] = s
	}
}

// applied returns the selected commands that were applied, in order. checkpoint is the list after the last value.
func (t *trace) applied(checkpoint *list.State) (spans []*span) {
	// Going back, find the lowest seq from which the remaining spans take a session to its checkpoint.
	// That distinguishes a span ahead of its turn, which is sent again, from a span after missing votes.
	needed := map[protocol.SessionID]protocol.Seq{}
	for _, s := range slices.Backward(t.spans) {
		seq, known := needed[s.session]
		if !known {
			seq, known = checkpoint.Session(s.session)
		}
		if seen := max(s.seen, s.last); !known || seq > seen { // the session has expired, or votes are missing
			seq = seen
		}
		if s.first <= seq && seq <= s.last {
			seq = s.first - 1
		}
		s.reached = seq
		needed[s.session] = seq
	}
	last := map[protocol.SessionID]protocol.Seq{}
	for _, s := range t.spans {
		next := max(last[s.session], s.reached) + 1
		if next < s.first || next > s.last {
			continue
		}
		last[s.session] = s.last
		s.first = next
		if s.sum != 0 {
			spans = append(spans, s)
		}
	}
	return spans
}
