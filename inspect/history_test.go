package inspect

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/folder/datadir"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

func checkHistory(t *testing.T, folders []*Folder, want ...string) History {
	t.Helper()
	h, err := ReadHistory(folders)
	must(t, err)
	var got []string
	for _, a := range h.Ballots {
		row := fmt.Sprint(a.Ballot.Round, " promised ", a.Promised, " unknown ", a.Unknown)
		if a.Salvage {
			row += " salvage"
		}
		if a.Led {
			row += fmt.Sprintf(" led %d in %v, kept %d", a.Count, *a.Instances, a.Kept)
		}
		for _, x := range a.Replaced {
			row += fmt.Sprintf(" | %v of %d by %v: %s", x.Instances, x.Ballot.Round, x.Voters, x.Values)
		}
		got = append(got, row)
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	return h
}

func TestTheHistoryShowsWhatEachLeaderKeptAndReplaced(t *testing.T) {
	word := func(w string) protocol.Value { return valueOf(runOf(1, 1, w)) }
	all := storesOf(t, 3, func(id int, m *maker) {
		m.vote(word("kept"))
		switch id {
		case 1:
			m.vote(word("a"))
			m.vote(word("b"))
			m.vote(word("c"))
			m.commit(&protocol.Promised{Ballot: inRound(4)})
		case 2:
			m.commit(&protocol.Promised{Ballot: inRound(5)})
			m.voteIn(5, 2, word("kept"))
			m.voteIn(5, 3, nil)
			m.voteIn(5, 4, nil)
			m.voteIn(5, 5, word("c"))
		case 3:
			m.commit(&protocol.Promised{Ballot: inRound(5)})
			m.voteIn(6, 3, word("d")) // without a record of the promise
			m.voteIn(6, 5, word("e"))
		}
	})
	checkHistory(t, all,
		"3 promised [1 2 3] unknown [] led 5 in {1 5}, kept 0",
		"4 promised [1] unknown [2 3]",
		`5 promised [2 3] unknown [1] led 4 in {2 5}, kept 2 | {3 4} of 3 by [1]: "a", "b"`,
		`6 promised [3] unknown [1 2] led 2 in {3 5}, kept 0 | {3 3} of 5 by [2]: no-op | {5 5} of 5 by [2]: "c" | {5 5} of 3 by [1]: "c"`)
	h := checkHistory(t, all[2:],
		"3 promised [3] unknown [1 2] led 2 in {1 2}, kept 0",
		"5 promised [3] unknown [1 2]",
		"6 promised [3] unknown [1 2] led 2 in {3 5}, kept 0")
	if !strings.Contains(fmt.Sprint(h.Notes), "the votes of 1 and 2 were not read") {
		t.Errorf("notes: %q", h.Notes)
	}
}

func TestTheHistoryMarksTheBallotOfASalvage(t *testing.T) {
	dir := storesOf(t, 1, func(_ int, m *maker) {
		m.vote(m.words("a lost vote"))
		m.vote(nil)
	})[0].dir
	path := wal.SegmentPath(filepath.Join(dir, datadir.Log), 1)
	data, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, []byte(strings.Replace(string(data), "lost", "LOST", 1)), 0o600))
	store, restored, err := storage.Open(storage.Options{
		Dir: dir, Want: storage.Identity{Cluster: 7, Role: protocol.RoleServer, ID: 1}, Salvage: func([]byte) bool { return true },
	})
	must(t, err)
	must(t, store.Close(nil))
	checkHistory(t, []*Folder{open(t, dir)},
		"3 promised [1] unknown [2 3] led 2 in {1 3}, kept 0", fmt.Sprint(restored.Promised.Round, " promised [1] unknown [] salvage"))
}

func TestABallotWithAVoteIsNotThatOfASalvage(t *testing.T) {
	checkHistory(t, storesOf(t, 1, func(_ int, m *maker) {
		m.commit(&protocol.Promised{Ballot: protocol.Ballot{Round: 4, Proposer: 2}})
		m.commit(&protocol.Voted{Vote: protocol.Vote{Ballot: protocol.Ballot{Round: 5, Proposer: 1}, Instance: 2}})
	}), "3 promised [1] unknown [2 3] led 1 in {1 1}, kept 0", "4 promised [1] unknown [2 3]", "5 promised [1] unknown [2 3] led 1 in {2 2}, kept 0")
}

func TestTheHistorySaysWhereEachLogBegins(t *testing.T) {
	all := storesOf(t, 2, func(id int, m *maker) {
		for range 20 {
			m.decide(valueOf(runOf(9, 1, strings.Repeat("x", 8<<10)))) // of no session, so the list does not need the log
		}
		if id == 2 {
			m.checkpoint()
			m.checkpoint()
		}
	})
	h, err := ReadHistory(all)
	must(t, err)
	whole, short := h.Logs[0], h.Logs[1]
	if whole.Segment != 1 || *whole.Votes != (Instances{1, 21}) || short.Segment < 2 || short.Votes.First <= 2 || short.Votes.Last != 21 {
		t.Errorf("%+v %v, and %+v %v", whole, whole.Votes, short, short.Votes)
	}
}

func TestABallotHasLedEvenIfItsVotesAreDroppedWhileTheyAreRead(t *testing.T) {
	r, err := newReplay(storesOf(t, 1, func(int, *maker) {}), wholeLog, func(*Folder) bool { return true })
	must(t, err)
	r.votes.segments = nil
	if a := r.history().Ballots[0]; !a.Led || a.Instances != nil {
		t.Errorf("%+v", a)
	}
}

func TestAVoteInATornBatchHasNotLed(t *testing.T) {
	b, err := readBallots(nil, wholeLog)
	must(t, err)
	b.survey(new(Folder), &LogEntry{Found: wal.Found{Kind: wal.KindTorn}, Record: &protocol.Voted{Vote: protocol.Vote{Ballot: inRound(4), Instance: 1}}})
	if len(b.promises)+len(b.led) > 0 {
		t.Errorf("promises %v, led %v", b.promises, b.led)
	}
}
