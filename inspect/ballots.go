package inspect

import (
	"bytes"
	"cmp"
	"iter"
	"maps"
	"slices"
	"sort"

	"paxos/protocol"
	"paxos/wal"
)

// ballots provides the votes of some stores by instance. It keeps a window of instances
// in memory (rule 8), so it is fast only if the instances are requested in ascending order.
type ballots struct {
	segments []votedSegment
	highest  protocol.Instance   // that has a vote
	changes  []protocol.Instance // that have a vote for a change of the members
	err      error               // of the first read that failed; votes may be missing after it

	promises map[protocol.Ballot][]*Folder // that are recorded; a vote is one too
	led      map[protocol.Ballot]bool      // that have a vote
	damage   map[*Folder]wal.Position      // the first damage in the part of each log that was read

	window      map[protocol.Instance][]*ballot // all votes from first to last, by ascending ballot
	first, last protocol.Instance
	bytes       int // of the window
	maxBytes    int
}

// ballot has the votes for an instance in one ballot.
type ballot struct {
	ballot protocol.Ballot
	value  protocol.Value
	by     []*Folder
}

// votedSegment is a segment of a log, with the range of the instances that have votes in it.
type votedSegment struct {
	folder          *Folder
	number          uint64 // 0: no segment, but the votes of State, which include those of the database
	lowest, highest protocol.Instance
}

const (
	windowBytes    = 64 << 20
	ballotOverhead = 200 // bytes of memory for a ballot, without its value
)

// logStart returns the position from which the log of a folder is searched for votes.
type logStart func(*Folder) wal.Position

func wholeLog(*Folder) wal.Position { return wal.Position{} }

func sinceCheckpoint(f *Folder) wal.Position { return f.State().Saved.Covers }

// readBallots reads the logs once, to find the segments that have the votes for each instance.
func readBallots(folders []*Folder, from logStart) (*ballots, error) {
	b := &ballots{maxBytes: windowBytes, promises: map[protocol.Ballot][]*Folder{}, led: map[protocol.Ballot]bool{}, damage: map[*Folder]wal.Position{}}
	for _, f := range folders {
		b.promise(f, f.State().Restored.Promised)
		for _, v := range f.State().Restored.Votes {
			b.locate(f, 0, v)
		}
		if err := f.Log(from(f), func(e *LogEntry) error { b.survey(f, e); return nil }); err != nil && !f.missed.log {
			f.reportLog(err) // the other stores may show enough
		}
		if err := cmp.Or(f.ctx.Err(), f.Err()); err != nil {
			return nil, err
		}
	}
	// In this order, a window is full before the segments beyond it are read.
	slices.SortStableFunc(b.segments, func(x, y votedSegment) int { return cmp.Compare(x.lowest, y.lowest) })
	return b, nil
}

// survey records what an entry of a log shows.
func (b *ballots) survey(f *Folder, e *LogEntry) {
	if _, earlier := b.damage[f]; e.Kind == wal.KindDamaged && !earlier {
		b.damage[f] = e.At
	}
	if e.Kind != wal.KindRecord {
		return
	}
	switch record := e.Record.(type) {
	case *protocol.Voted:
		b.locate(f, e.At.Segment, record.Vote)
	case *protocol.Promised:
		b.promise(f, record.Ballot)
	}
}

func (b *ballots) promise(f *Folder, promised protocol.Ballot) {
	if by := b.promises[promised]; !promised.IsZero() && !slices.Contains(by, f) {
		b.promises[promised] = append(by, f)
	}
}

// locate records that a segment has a vote.
func (b *ballots) locate(f *Folder, segment uint64, v protocol.Vote) {
	b.promise(f, v.Ballot) // rule 2
	b.led[v.Ballot] = true
	if n := len(b.segments); n == 0 || b.segments[n-1].folder != f || b.segments[n-1].number != segment {
		b.segments = append(b.segments, votedSegment{folder: f, number: segment, lowest: v.Instance})
	}
	s := &b.segments[len(b.segments)-1]
	s.lowest = min(s.lowest, v.Instance)
	s.highest = max(s.highest, v.Instance)
	b.highest = max(b.highest, v.Instance)
	if DescribeValue(v.Value).Changes > 0 && !slices.Contains(b.changes, v.Instance) {
		b.changes = append(b.changes, v.Instance)
	}
}

// span returns the range of the instances with votes in a store. It is zero if there are none.
func (b *ballots) span(f *Folder) (all protocol.Span) {
	for _, s := range b.segments { // by ascending lowest
		if s.folder == f {
			all = protocol.Span{First: cmp.Or(all.First, s.lowest), Last: max(all.Last, s.highest)}
		}
	}
	return all
}

// of returns the votes for an instance, by ascending ballot.
func (b *ballots) of(i protocol.Instance) []*ballot {
	if i < b.first || i > b.last {
		b.load(i)
	}
	return b.window[i]
}

// after yields the instances above done that have votes, in ascending order.
func (b *ballots) after(done protocol.Instance) iter.Seq[protocol.Instance] {
	return func(yield func(protocol.Instance) bool) {
		for done < b.highest {
			b.load(done + 1)
			done = b.last
			for _, i := range slices.Sorted(maps.Keys(b.window)) {
				if !yield(i) {
					return
				}
			}
		}
	}
}

// load moves the window so that it begins at an instance.
func (b *ballots) load(first protocol.Instance) {
	if first == b.first {
		return
	}
	b.window = map[protocol.Instance][]*ballot{}
	b.first = first
	b.last = max(first, b.highest)
	b.bytes = 0
	for _, s := range b.segments {
		if b.err == nil && s.lowest <= b.last && s.highest >= first {
			if err := b.read(s); !s.folder.missed.log { // the caller decides what a gap means
				b.err = err
			}
		}
	}
}

// read adds the votes of a segment to the window.
func (b *ballots) read(s votedSegment) error {
	if s.number == 0 {
		for _, v := range s.folder.State().Restored.Votes {
			b.add(s.folder, v)
		}
		return nil
	}
	return s.folder.Log(wal.Position{Segment: s.number}, func(e *LogEntry) error {
		if e.At.Segment > s.number {
			return errEnough
		}
		if voted, ok := e.Record.(*protocol.Voted); ok && e.Kind == wal.KindRecord {
			b.add(s.folder, voted.Vote)
		}
		return nil
	})
}

func (b *ballots) add(f *Folder, v protocol.Vote) {
	if v.Instance < b.first || v.Instance > b.last {
		return
	}
	all := b.window[v.Instance]
	// Two values in one ballot break rule 3, but must not count as one.
	at := slices.IndexFunc(all, func(x *ballot) bool { return x.ballot == v.Ballot && bytes.Equal(x.value, v.Value) })
	if at < 0 {
		at = sort.Search(len(all), func(n int) bool { return v.Ballot.Less(all[n].ballot) })
		all = slices.Insert(all, at, &ballot{ballot: v.Ballot, value: bytes.Clone(v.Value)})
		b.window[v.Instance] = all
		b.bytes += len(v.Value) + ballotOverhead
	}
	if x := all[at]; !slices.Contains(x.by, f) {
		x.by = append(x.by, f)
	}
	if b.bytes > b.maxBytes && len(b.window) > 1 {
		b.shrink()
	}
}

// shrink drops the last quarter of the window.
func (b *ballots) shrink() {
	dropped := slices.Sorted(maps.Keys(b.window))[len(b.window)*3/4:]
	b.last = dropped[0] - 1
	for _, i := range dropped {
		for _, x := range b.window[i] {
			b.bytes -= len(x.value) + ballotOverhead
		}
		delete(b.window, i)
	}
}
