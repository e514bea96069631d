package inspect

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/format"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage/kv"
	"paxos/wal"
)

func inRound(round int) protocol.Ballot {
	return protocol.Ballot{Round: uint64(round), Proposer: 1, Incarnation: 1}
}

func (m *maker) voteIn(round int, i protocol.Instance, v protocol.Value) {
	m.t.Helper()
	m.commit(&protocol.Voted{Vote: protocol.Vote{Ballot: inRound(round), Instance: i, Value: v}})
}

func instanceText(m Match) string {
	switch {
	case m.Instance == nil:
		return "-"
	case m.Unproven:
		return m.Instance.String() + "?"
	}
	return m.Instance.String()
}

// foundInstances is instanceOf for all values of the list with a text.
func foundInstances(t *testing.T, folders []*Folder, text string) (instances []string) {
	t.Helper()
	_, err := Find(folders, text, func(m Match) error {
		if m.Index != nil {
			if *m.Index != uint64(len(instances)) {
				t.Fatalf("index %d after %d values", *m.Index, len(instances))
			}
			instances = append(instances, instanceText(m))
		}
		return nil
	})
	must(t, err)
	return instances
}

// checkFind compares the matches, as "value verdict index instance round voters", and returns the notes.
func checkFind(t *testing.T, folders []*Folder, text string, want ...string) string {
	t.Helper()
	var got []string
	notes, err := Find(folders, text, func(m Match) error {
		index, round := "-", "-"
		if m.Index != nil {
			index = fmt.Sprint(*m.Index)
		}
		if m.Ballot != nil {
			round = fmt.Sprint(m.Ballot.Round)
		}
		got = append(got, fmt.Sprint(strings.Trim(m.Text, "\x00\x01\x02\x03\x04"), " ", m.Verdict, " ", index, " ", instanceText(m), " ", round, " ", m.Voters))
		return nil
	})
	must(t, err)
	if !slices.Equal(got, want) {
		t.Errorf("%q:\ngot  %q\nwant %q", text, got, want)
	}
	return strings.Join(notes, "\n")
}

func TestFindShowsWhatBecameOfEachVote(t *testing.T) {
	all := storesOf(t, 3, func(id int, m *maker) {
		first := m.words("x1", "other", "x2")
		m.vote(first)
		m.vote(first)
		if id == 1 {
			m.vote(valueOf(runOf(1, 4, "x-old")))
			m.vote(valueOf(runOf(1, 5, "x-open")))
			return
		}
		m.voteIn(4, 2, first)
		m.voteIn(4, 4, m.words("x-new"))
	})
	checkFind(t, all, "x",
		"x1 appended 0 2 3 [1 2 3]", "x2 appended 2 2 3 [1 2 3]",
		"x1 decided - 3 3 [1 2 3]", "x2 decided - 3 3 [1 2 3]",
		"x-new appended 3 4 4 [2 3]", "x-old dropped - 4 3 [1]",
		"x-open open - 5 3 [1]")
	if notes := checkFind(t, all[:2], "x-", "x-old open - 4 3 [1]", "x-new open - 4 4 [2]", "x-open open - 5 3 [1]"); !strings.Contains(notes, "votes of 3 were not read") {
		t.Errorf("notes: %s", notes)
	}
	checkFind(t, []*Folder{all[0], all[0]}, "x1", "x1 open - 2 3 [1]", "x1 open - 3 3 [1]")
	checkFind(t, all, "X")
}

func TestFindGivesOnlyTheIndexWhereTheVotesAreGone(t *testing.T) {
	all := storesOf(t, 2, func(_ int, m *maker) {
		m.learn(m.words("x0"))
		m.decide(m.words("x1"))
		m.checkpoint()
		m.vote(m.words("x2"))
		m.commit(&protocol.Learned{Decision: protocol.Decision{Instance: 4, Value: m.open[0].Value}}, &protocol.Learned{Decision: protocol.Decision{Instance: 5, Value: m.words("x3")}})
		m.voteIn(4, 6, m.words("x4"))
	})
	checkFind(t, all, "x", "x0 appended 0 - - []", "x1 appended 1 3? 3 [1 2]", "x2 appended 2 4 3 [1 2]", "x3 appended 3 - - []", "x4 appended 4 6 4 [1 2]")
	checkFind(t, all[:1], "x2", "x2 appended 2 4 3 [1]")
}

func TestFindDoesNotTakeAVoteForTheValueInACheckpoint(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.vote(valueOf(runOf(1, 1, "x-voted")))
		m.open = nil
		m.learn(valueOf(runOf(1, 1, "x-decided")))
		m.checkpoint()
	})
	checkFind(t, one, "x", "x-decided appended 0 - - []", "x-voted unknown - 2 3 [1]")
}

func TestFindShowsTheDecisionOverAHigherVote(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.vote(valueOf(runOf(1, 1, "x-voted")))
		m.commit(&protocol.Learned{Decision: protocol.Decision{Instance: 2, Value: valueOf(runOf(1, 1, "x-decided"))}})
	})
	checkFind(t, one, "x", "x-decided appended 0 2 - []", "x-voted dropped - 2 3 [1]")
}

func TestFindReadsLargeValuesNotesAndEscapesAsUsersWroteThem(t *testing.T) {
	value, command := []byte("a large value"), []byte("a large command")
	var block []byte
	for _, part := range slices.Concat(large.Fragments(value, 8), large.Data(command, 8)) {
		block = protocol.AppendPart(block, part)
	}
	block = protocol.AppendPayload(block, large.Reference(value, []uint64{0, 1}))
	block = protocol.AppendPart(block, large.Last(command, []uint64{2, 3}))
	block = protocol.AppendPart(block, notes.Fenced(1, []byte("fenced")))
	block = protocol.AppendPart(block, notes.Metadata(1, "fenced", nil))
	block = protocol.AppendPayload(block, []byte(`{"caf\u00e9":"\"q\""}`))
	for instance, proven := range map[string]bool{"2": true, "2?": false} {
		stores := 1
		if proven {
			stores = 2
		}
		all := storesOf(t, stores, func(_ int, m *maker) {
			m.seq = 9
			m.decide(valueOf(protocol.Run{Session: 1, First: 1, Count: 9, Block: block}))
			m.decide(m.values(2 * protocol.ChunkEntries))
			m.checkpoint()
		})
		votes := fmt.Sprint(" ", instance, " 3 ", idsOf(all))
		checkFind(t, all, "large value", "a large value appended 2"+votes) // the text is in no single entry
		checkFind(t, all, "large command", "a large command appended 3"+votes)
		checkFind(t, all, "fenced", "fenced appended 4"+votes)
		for _, text := range []string{"café", `"q"`, `\u00e9`} {
			checkFind(t, all, text, `{"caf\u00e9":"\"q\""} appended 6`+votes)
		}
	}
}

func TestFindMarksATrimmedValue(t *testing.T) {
	all := storesOf(t, 2, func(_ int, m *maker) {
		m.decide(m.words("x0", "x1"))
		m.decide(protocol.Value(nil).AppendRetain(&protocol.Retain{Before: 1}))
		m.checkpoint()
	})
	if notes := checkFind(t, all, "x", "x0 trimmed 0 2 3 [1 2]", "x1 appended 1 2 3 [1 2]"); !strings.Contains(notes, "below index 1") {
		t.Errorf("notes: %s", notes)
	}
}

func TestFindReadsEachChunkFromAStoreThatHasIt(t *testing.T) {
	t.Run("damaged", func(t *testing.T) {
		findBesideDamage(t, func(tx kv.Tx) error { return tx.Put(format.BucketChunks, format.NumberKey(1), []byte("garbage")) })
	})
	t.Run("missing", func(t *testing.T) {
		findBesideDamage(t, func(tx kv.Tx) error { return tx.Delete(format.BucketChunks, format.NumberKey(1)) })
	})
}

func findBesideDamage(t *testing.T, damage func(kv.Tx) error) {
	var dirs []string
	for _, f := range storesOf(t, 2, func(id int, m *maker) {
		for chunk := range 4 - id { // the first store is longer
			m.learn(m.words(fmt.Sprint("wanted", chunk)))
			m.learn(m.values(protocol.ChunkEntries - 1))
		}
		m.checkpoint()
	}) {
		dirs = append(dirs, f.dir)
	}
	db, err := kv.OpenBolt(filepath.Join(dirs[0], datadir.Database), false)
	must(t, err)
	must(t, db.Update(damage))
	must(t, db.Close())
	damaged, err := Open(dirs[0], Options{})
	must(t, err)
	defer damaged.Close()

	found := []string{"wanted0 appended 0 - - []", "wanted1 appended 1024 - - []", "wanted2 appended 2048 - - []"}
	checkFind(t, []*Folder{open(t, dirs[1]), damaged}, "wanted", found...)
	checkFind(t, []*Folder{damaged}, "wanted", found[0], found[2])
	if len(damaged.Damage()) != 1 {
		t.Errorf("damage: %v", damaged.Damage())
	}
	damaged.State().Images.Kept = 2
	if notes := checkFind(t, []*Folder{damaged, open(t, dirs[1])}, "wanted", found...); !strings.Contains(notes, "below index 2048") {
		t.Errorf("notes: %s", notes)
	}
}

func TestFindFailsIfValuesAreTrimmedBeforeTheyAreSearched(t *testing.T) {
	dir, length := stoppedList(t)
	f, err := Open(dir, Options{})
	must(t, err)
	defer f.Close()
	f.State()
	trim(t, dir, 3*chunk+5)
	var last uint64
	_, err = Find([]*Folder{f}, string(numbered(length-1)), func(m Match) error { last = *m.Index; return nil })
	if !errors.Is(err, list.ErrTrimmed) || last != length-1 {
		t.Errorf("found index %d: %v", last, err)
	}

	other := t.TempDir()
	s := startNode(t, other, nil)
	fill(t, s, 2*chunk+1)
	must(t, s.Stop())
	lists := newListSearch([]*Folder{f, open(t, other)}, "x")
	if lists.valuesOfChunk(1); lists.err != nil {
		t.Errorf("another store has the chunk: %v", lists.err)
	}
	if lists.valuesOfChunk(2); !errors.Is(lists.err, list.ErrTrimmed) {
		t.Errorf("another store has a part of the chunk: %v", lists.err)
	}
	lists.err = nil
	if lists.whole(placed{entry: 3 * chunk, payload: large.Reference([]byte("x"), []uint64{2*chunk + 1})}); !errors.Is(lists.err, list.ErrTrimmed) {
		t.Errorf("the chunk has the data of a large value: %v", lists.err)
	}
}

func TestFindPairsABoundedNumberOfValuesAndSaysSo(t *testing.T) {
	const count = maxPaired + 1000
	one := storesOf(t, 1, func(_ int, m *maker) {
		for m.list.Values() < count {
			m.decide(m.words(slices.Repeat([]string{"x"}, 8<<10)...))
		}
		m.checkpoint()
	})
	var paired, listed int
	notes, err := Find(one, "x", func(m Match) error {
		if m.Index != nil {
			listed++
		}
		if m.Unproven {
			paired++
		}
		return nil
	})
	if err != nil || listed < count || paired != maxPaired || !strings.Contains(fmt.Sprint(notes), "at most the last") {
		t.Errorf("%d values, %d paired, %q: %v", listed, paired, notes, err)
	}
}

func TestFindGivesNoIndexAfterAnUnknownCommand(t *testing.T) {
	all := storesOf(t, 2, func(_ int, m *maker) {
		m.vote(append(m.words("x0"), 0x7f))
		m.vote(m.words("x1"))
	})
	if notes := checkFind(t, all, "x", "x0 decided - 2 3 [1 2]", "x1 decided - 3 3 [1 2]"); !strings.Contains(notes, "cannot apply instance 2") {
		t.Errorf("notes: %s", notes)
	}
}

func TestFindNamesDamageThatMayHideVotes(t *testing.T) {
	dir := storesOf(t, 1, func(_ int, m *maker) {
		m.decide(m.words("a hidden vote"))
		m.decide(nil)
		m.checkpoint()
	})[0].dir
	path := wal.SegmentPath(filepath.Join(dir, datadir.Log), 1)
	data, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, []byte(strings.Replace(string(data), "hidden", "HIDDEN", 1)), 0o600))
	f, err := Open(dir, Options{})
	must(t, err)
	defer f.Close()
	if notes := checkFind(t, []*Folder{f}, "nothing"); !strings.Contains(notes, "may hide promises and votes") {
		t.Errorf("notes: %s", notes)
	}
}

func TestFindNamesTheLatestVotersThatWereNotRead(t *testing.T) {
	all := storesOf(t, 2, func(_ int, m *maker) {
		voters := append(m.list.Members().Voters[:2:2], protocol.Member{ID: 4, Address: "d:1"})
		m.learn(protocol.Value(nil).AppendChange(&protocol.Change{Voters: voters, Next: 5}))
		for range protocol.Alpha {
			m.learn(nil)
		}
		m.checkpoint()
	})
	if notes := checkFind(t, all, "x"); notes != "the votes of 4 were not read, so more may be decided" {
		t.Errorf("notes: %s", notes)
	}
}

func TestFindPairsWithAHeadWhoseStateRecordIsDamaged(t *testing.T) {
	dir := storesOf(t, 1, func(_ int, m *maker) {
		m.decide(m.words("x"))
		m.checkpoint()
	})[0].dir
	f := open(t, dir)
	f.State().Saved.Applied = 0
	f.State().Restored.Learned = []protocol.Decision{{Instance: 1}}
	checkFind(t, []*Folder{f}, "x", "x appended 0 2? 3 [1]")
}

func TestFindPrintsAValueWithoutVotesBeforeLaterVotes(t *testing.T) {
	for _, checkpointLast := range []bool{false, true} {
		all := storesOf(t, 2, func(_ int, m *maker) {
			first := m.words("x")
			m.learn(first)
			if !checkpointLast {
				m.checkpoint()
			}
			m.decide(valueOf(runOf(9, 1, "x-expired")))
			if checkpointLast {
				m.checkpoint()
			}
		})
		checkFind(t, all, "x", "x appended 0 - - []", "x-expired decided - 3 3 [1 2]")
	}
}

func TestFindDoesNotCountValuesAfterTheCheckpointWhenItPairs(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.decide(m.words("x"))
		m.forgetResults(1)
		m.checkpoint()
		m.commit(&protocol.Learned{Decision: protocol.Decision{Instance: 4, Value: valueOf(runOf(1, 2+protocol.SessionWindow, "x"))}})
	})
	checkFind(t, one, "x", "x appended 0 2? 3 [1]", "x appended 1025 - - []")
}

func TestFindEndsWithTheErrorOfItsVisitor(t *testing.T) {
	one := storesOf(t, 1, func(_ int, m *maker) {
		m.learn(m.words("x", "x", "x"))
		m.checkpoint()
	})
	if _, err := Find(one, "x", func(Match) error { return os.ErrClosed }); !errors.Is(err, os.ErrClosed) {
		t.Error(err)
	}
}

func TestADroppedChunkOfOneStoreIsNoDamage(t *testing.T) {
	all := storesOf(t, 2, func(id int, m *maker) {
		m.learn(m.words("wanted"))
		m.learn(m.values((3 - id) * protocol.ChunkEntries))
		m.checkpoint()
	})
	all[0].State().Images.Kept = 1
	all[0].missed.log = true
	if notes := checkFind(t, all, "wanted", "wanted appended 0 - - []"); !strings.Contains(notes, "replaced by an image") || !strings.Contains(notes, "may be missing") {
		t.Errorf("notes: %s", notes)
	}
}

func TestFindSeesThroughEveryEscapeOfJSON(t *testing.T) {
	for text, stored := range map[string]string{
		`say "hi"`:   `"say \"hi\""`,
		`c:\dir`:     `"c:\\dir"`,
		"a/b":        `"a\/b"`,
		"one\ntwo\t": `"one\ntwo\t"`,
		"bell\a":     `"bell\u0007"`,
		"a b":        `"a\u0020b"`,
		"x<y":        `"x\u003cy"`,
		"size":       `"si\u007Ae"`,
		"smile 😀":    `"smile \ud83d\ude00"`,
	} {
		all := storesOf(t, 2, func(_ int, m *maker) { m.decide(m.words(`"other\n"`, stored)) })
		checkFind(t, all, text, stored+" appended 1 2 3 [1 2]")
	}
}
