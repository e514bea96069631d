package storage

import (
	"strings"
	"testing"

	"paxos/internal/folder/format"
	"paxos/protocol"
	"paxos/wal"
)

func TestOnlyProvenDecisionsAreRestored(t *testing.T) {
	in := func(round uint64) protocol.Ballot { return protocol.Ballot{Round: round, Proposer: 1, Incarnation: 1} }
	voted := func(round uint64, i protocol.Instance, v string) protocol.Record {
		return &protocol.Voted{Vote: protocol.Vote{Ballot: in(round), Instance: i, Value: protocol.Value(v)}}
	}
	marked := func(round uint64, first, last protocol.Instance) protocol.Record {
		return &protocol.LearnedVotes{Mark: protocol.CommitMark{Ballot: in(round), Span: protocol.Span{First: first, Last: last}}}
	}
	learned := func(i protocol.Instance, v string) protocol.Record {
		return &protocol.Learned{Decision: protocol.Decision{Instance: i, Value: protocol.Value(v)}}
	}
	for _, c := range []struct {
		name, want string
		records    []protocol.Record
	}{
		{"only votes", "", []protocol.Record{voted(1, 6, "a")}},
		{"votes, a no-op and a copy", "a,,c", []protocol.Record{voted(1, 6, "a"), voted(1, 8, "x"), marked(1, 1, 6), learned(7, ""), learned(8, "c")}},
		{"a later vote", "a", []protocol.Record{voted(1, 6, "a"), marked(1, 6, 6), voted(2, 6, "x")}},
		{"the marked vote is lost", "", []protocol.Record{voted(1, 6, "x"), marked(2, 6, 1<<60)}},
		{"a decision is lost", "a", []protocol.Record{learned(5, "x"), learned(6, "a"), learned(8, "c")}},
	} {
		r := newReplay(state{}, nil)
		r.Applied = 5
		for _, rec := range c.records {
			must(t, r.Record(Position{}, format.RecordFormatted, format.AppendSkippable(nil, rec)))
		}
		var got []string
		for _, d := range r.Done(wal.Report{}).Learned {
			got = append(got, string(d.Value))
		}
		if strings.Join(got, ",") != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
