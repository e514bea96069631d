package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

const newCluster protocol.ClusterID = 8

// found starts a new cluster from some directories. It
// returns the plan and the directory of the new store.
func found(t *testing.T, adopt bool, dirs ...string) (p *Plan, dir string) {
	t.Helper()
	return foundAt(t, "127.0.0.1:9", adopt, dirs...)
}

// foundAt is like found, with the address of the new server.
func foundAt(t *testing.T, address string, adopt bool, dirs ...string) (p *Plan, dir string) {
	t.Helper()
	left := Survivors{DropVotes: !adopt}
	for _, d := range dirs {
		f := take(t, d)
		defer f.Close()
		left.Folders = append(left.Folders, f)
	}
	p = &Plan{Loud: true}
	must(t, left.Look(p))
	defer left.Close()
	store, folder := left.Best()
	n := Foundation{Folder: folder, Address: address, Cluster: newCluster, Name: "second", Source: store, Now: time.UnixMilli(1)}
	must(t, n.Plan(t.Context(), p, left.Votes()))
	must(t, p.Do(context.Background(), func(string, ...any) {}))
	return p, folder.dir
}

// mustBegin checks that a store has only what the first member of a new cluster may have.
func mustBegin(t *testing.T, dir string, applied protocol.Instance) {
	t.Helper()
	want := storage.Identity{Cluster: newCluster, Role: protocol.RoleServer, ID: 1}
	s, r, err := open(dir, want, false)
	must(t, err)
	defer s.Close(nil)
	if !r.Promised.IsZero() || len(r.Votes)+len(r.Pins) != 0 || r.Round != 0 || r.Applied != applied {
		t.Errorf("promise %s, round %d, %d votes, %d pins, applied %s; want applied %s and nothing else",
			r.Promised, r.Round, len(r.Votes), len(r.Pins), r.Applied, applied)
	}
	state, err := list.RestoreState(r.Head, list.Options{})
	must(t, err)
	m := state.Members()
	if len(m.Voters) != 1 || m.Voters[0] != (protocol.Member{ID: 1, Address: "127.0.0.1:9"}) || m.Changing() || len(m.Learners) != 0 {
		t.Errorf("members %+v", m)
	}
	if last, ok := state.Session(1); !ok || uint64(last) != state.Length() {
		t.Errorf("the session is at %d of %d entries, known %v", last, state.Length(), ok)
	}
}

func (p *Plan) text() string {
	var b strings.Builder
	_ = p.WriteText(&b)
	return b.String()
}

func TestANewClusterHasTheListAndTheVotesAboveItWithoutAGap(t *testing.T) {
	for _, c := range []struct {
		adopt   bool
		votes   []protocol.Instance
		applied protocol.Instance
		lost    string
	}{
		{true, nil, 12, ""},
		{true, []protocol.Instance{13, 14, 15}, 15, ""},
		{true, []protocol.Instance{13, 14, 16, 17}, 14, "the votes for 2 instances after instance 15"},
		{true, []protocol.Instance{14}, 12, "the votes for 1 instance after instance 13"},
		{false, []protocol.Instance{13, 14}, 12, "the votes for 2 instances from 13 on"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			dir := t.TempDir()
			var votes []protocol.Vote
			for _, i := range c.votes {
				votes = append(votes, vote(3, i))
			}
			makeStore(t, dir, 2, 12, votes...)
			p, where := found(t, c.adopt, dir)
			mustBegin(t, where, c.applied)
			mustHave(t, where, int(c.applied-1)*100)
			if got := strings.Join(p.Lost, "\n"); c.lost == "" && got != "" || !strings.Contains(got, c.lost) {
				t.Errorf("lost: %q, want %q", got, c.lost)
			}
			step := fmt.Sprintf("apply the votes of instances 13 to %s", c.applied)
			if text := p.text(); strings.Contains(text, step) != (c.applied > 12) {
				t.Errorf("the plan does not say which votes it applies: %s", text)
			}
		})
	}
}

// One of two survivors has the longer list, the other one the votes.
func TestSurvivorsAreTakenTogether(t *testing.T) {
	a, b := t.TempDir(), t.TempDir()
	other := vote(2, 15)
	other.Value = protocol.Value(nil).AppendOpen(protocol.Nonce{9})
	lower := vote(3, 14)
	lower.Value = nil
	makeStore(t, a, 1, 11, vote(3, 12), vote(3, 13), lower, vote(5, 15))
	makeStore(t, b, 2, 13, vote(4, 14), other)
	p, where := found(t, true, a, b)
	if where != b {
		t.Errorf("the new store is in %s, want %s, which has the longest list", where, b)
	}
	mustBegin(t, where, 15)
	mustHave(t, where, 1400) // the votes of ballots 4 and 5, not those of 3 and 2
	if text := p.text(); !strings.Contains(text, filepath.Base(b)+" is used") {
		t.Errorf("%s", text)
	}
	if id, err := storage.ReadIdentity(a); err != nil || id.Cluster != oldCluster {
		t.Errorf("the other folder was changed: %s, %v", id, err)
	}
}

func TestWhatDoesNotFitTogetherIsRefused(t *testing.T) {
	a, b, c := t.TempDir(), t.TempDir(), t.TempDir()
	makeStore(t, a, 1, 5)
	makeStore(t, b, 1, 6)
	if _, err := lookAt(t, a, b); err == nil || !strings.Contains(err.Error(), "both stores of server 1") {
		t.Errorf("a server twice: %v", err)
	}
	s, _, err := storage.Open(storage.Options{Dir: c, Want: storage.Identity{Cluster: 99, Role: protocol.RoleServer, ID: 3}, Init: true, SegmentBytes: 64 << 10})
	must(t, err)
	must(t, s.Close(nil))
	if _, err := lookAt(t, a, c); err == nil {
		t.Error("stores of two clusters were accepted")
	}
	source, err := OpenStopped(a)
	must(t, err)
	defer source.Close()
	n := Foundation{Folder: take(t, t.TempDir()), Address: "x:1", Cluster: oldCluster, Source: source}
	if err := n.Plan(t.Context(), &Plan{}, nil); err == nil || !strings.Contains(err.Error(), "another name") {
		t.Errorf("a new cluster under the old identity: %v", err)
	}
}

// lookAt examines directories like new-cluster does.
func lookAt(t *testing.T, dirs ...string) (*Plan, error) {
	t.Helper()
	var left Survivors
	for _, d := range dirs {
		f, err := Take(d)
		must(t, err)
		defer f.Close()
		left.Folders = append(left.Folders, f)
	}
	p := &Plan{}
	err := left.Look(p)
	if err == nil {
		must(t, left.Close())
	}
	return p, err
}

// Two successive clusters had the same name, so the directories have different lists.
func TestSurvivorsWhoseListsContradictAreRefused(t *testing.T) {
	others := func(i protocol.Instance) protocol.Value {
		if i == 1 {
			return valueOf(i)
		}
		run := protocol.Run{Session: 1, First: protocol.Seq((i-2)*128 + 1)}
		for n := range 128 {
			run.Count++
			run.Block = protocol.AppendPayload(run.Block, fmt.Appendf(nil, "\"other %d\"", n))
		}
		return protocol.Value(nil).AppendRun(run)
	}
	for what, applied := range map[string]protocol.Instance{"an entry of the tail": 12, "an entry of the last chunk": 9, "a longer one that knows less": 11} {
		a, b := t.TempDir(), t.TempDir()
		makeStore(t, a, 1, map[bool]protocol.Instance{true: 11, false: 20}[applied == 11])
		makeStoreOf(t, b, 2, applied, others, nil)
		if _, err := lookAt(t, a, b); !errors.Is(err, storage.ErrForeign) || !strings.Contains(err.Error(), "contradict") {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := lookAt(t, b); err != nil {
			t.Errorf("%s: a single store: %v", what, err)
		}
	}
}

func TestSurvivorsWhoseBindingsContradictAreRefused(t *testing.T) {
	for what, binding := range map[string]protocol.StoreBinding{"of a third one": {Acceptor: 3, Store: 34}, "of the other one": {Acceptor: 1, Store: 11}} {
		a, b := t.TempDir(), t.TempDir()
		makeStore(t, a, 1, 5)
		makeStoreOf(t, b, 2, 5, valueOf, []protocol.StoreBinding{binding})
		for _, dirs := range [][]string{{a, b}, {b, a}} {
			if _, err := lookAt(t, dirs...); !errors.Is(err, storage.ErrForeign) {
				t.Errorf("a pin %s: %v", what, err)
			}
		}
	}
	a, b, c := t.TempDir(), t.TempDir(), t.TempDir()
	makeStore(t, a, 1, 5)
	makeStore(t, b, 2, 5)
	s, _, err := open(b, identity(2), false)
	must(t, err)
	var batch storage.Batch
	batch.Add(&protocol.StoreBound{Pin: protocol.StoreBinding{Acceptor: 1, Store: 11}})
	must(t, s.Commit(&batch))
	must(t, s.Close(nil))
	if _, err := lookAt(t, a, b); !errors.Is(err, storage.ErrForeign) {
		t.Errorf("a pin in the log: %v", err)
	}
	own := makeStore(t, c, 4, 5)
	d := t.TempDir()
	makeStoreOf(t, d, 2, 5, valueOf, []protocol.StoreBinding{{Acceptor: 4, Store: own.Store}})
	if _, err := lookAt(t, c, d); err != nil {
		t.Errorf("matching pins: %v", err)
	}
}

func TestADamagedLogOfASurvivorIsALoss(t *testing.T) {
	dir := t.TempDir()
	makeStore(t, dir, 2, 12, vote(3, 13), vote(3, 14), vote(3, 15))
	damage(t, dir)
	p, err := lookAt(t, dir)
	must(t, err)
	if got := strings.Join(p.Lost, "\n"); !strings.Contains(got, "votes of server 2") {
		t.Errorf("lost: %q", got)
	}
}

func TestASurvivorThatIsRecoveringIsALossAndNoPartOfAMajority(t *testing.T) {
	dir := t.TempDir()
	id := makeStore(t, dir, 2, 12, vote(3, 13), vote(3, 14), vote(3, 15))
	damage(t, dir)
	s, _, err := storage.Open(storage.Options{Dir: dir, Want: id, SegmentBytes: 64 << 10, Salvage: func([]byte) bool { return true }})
	must(t, err)
	must(t, s.Close(nil))
	left, p := Survivors{Folders: []*Folder{take(t, dir)}}, &Plan{}
	must(t, left.Look(p))
	defer left.Close()
	there, majority, err := left.StillThere(func(address string) bool { return address == "127.0.0.1:1" })
	if lost := strings.Join(p.Lost, "\n"); err != nil || majority || !strings.Contains(lost, "votes of server 2") {
		t.Errorf("there: %v, a majority: %v, lost: %q, %v", there, majority, lost, err)
	}
}

// The votes may have a change of the members that is newer than the checkpoint.
func TestAMajorityOfTheVotersThatTheVotesShowIsThere(t *testing.T) {
	dir := t.TempDir()
	votes := []protocol.Vote{{Ballot: ballot(3), Instance: 6, Value: protocol.Value(nil).AppendChange(&protocol.Change{
		Voters: []protocol.Member{member(1), member(4), member(5)}, Next: 6})}}
	for i := protocol.Instance(7); i < 6+protocol.Alpha+5; i++ {
		votes = append(votes, protocol.Vote{Ballot: ballot(3), Instance: i})
	}
	makeStore(t, dir, 1, 5, votes...)
	p := &Plan{}
	left := Survivors{Folders: []*Folder{take(t, dir)}}
	must(t, left.Look(p))
	defer left.Close()
	for listening, want := range map[int]bool{4: true, 5: true, 2: true, 9: false} {
		there, majority, err := left.StillThere(func(a string) bool { return a == member(listening).Address })
		if err != nil || majority != want {
			t.Errorf("with server %d: %v, a majority: %v, want %v; %v", listening, there, majority, want, err)
		}
	}
	found := strings.Join(p.Found, "\n")
	for _, want := range []string{"2 at 127.0.0.1:2, 3 at 127.0.0.1:3", "4 at 127.0.0.1:4, 5 at 127.0.0.1:5"} {
		if !strings.Contains(found, want) {
			t.Errorf("%q is not in\n%s", want, found)
		}
	}
}

func TestAClusterIsLostOnlyWithoutAMajority(t *testing.T) {
	dir := t.TempDir()
	makeStore(t, dir, 1, 5)
	left := Survivors{Folders: []*Folder{take(t, dir)}}
	must(t, left.Look(&Plan{}))
	defer left.Close()
	for listening, want := range map[string]bool{"": false, "127.0.0.1:2": true, "127.0.0.1:1": false} {
		there, majority, err := left.StillThere(func(address string) bool { return address == listening })
		if err != nil || majority != want {
			t.Errorf("with a server at %q: %v, a majority: %v, want %v; %v", listening, there, majority, want, err)
		}
	}
}

// A program's backup from before its first image looks like that of a list server.
func TestAPlanNamesTheProgramThatMustBeStarted(t *testing.T) {
	for image, want := range map[uint64]string{0: "paxos server", 7: "start the program: with Options.Dir"} {
		f, p := Foundation{Folder: &Folder{dir: "d"}, image: storage.Image{Index: image}}, new(Plan)
		f.thenStart(p)
		then := strings.Join(p.Then, "\n")
		if !strings.Contains(then, want) || !strings.Contains(then, "Options.Dir d") || image > 0 && strings.Contains(then, "paxos server") {
			t.Errorf("with an image of %d commands: %s", image, then)
		}
	}
}

// A witness has no list. It may have applied more than the other survivors, and its votes count.
func TestTheListOfANewClusterNeverComesFromAWitness(t *testing.T) {
	for _, c := range []struct {
		applied protocol.Instance // by the witness, which has a vote for the next instance
		entries int
		lost    string
	}{{3, 300, ""}, {5, 200, "witness"}} {
		full, witness := t.TempDir(), t.TempDir()
		makeStore(t, full, 1, 3)
		state := list.New(list.Options{SessionsOnly: true, Members: newList().Members()})
		for i := protocol.Instance(1); i <= c.applied; i++ {
			state.Apply(i, valueOf(i), &protocol.Effects{})
		}
		store, _, err := open(witness, identity(2), true)
		must(t, err)
		must(t, store.DB.Checkpoint(storage.Checkpoint{Covers: store.Covered(), Promised: ballot(1), Applied: c.applied, Head: state.AppendHead(nil)}))
		var b storage.Batch
		b.Add(&protocol.Voted{Vote: vote(1, c.applied+1)})
		must(t, store.Commit(&b))
		must(t, store.Notes.SaveFounding(protocol.FoundingVote{ID: oldFounding}))
		must(t, store.Close(nil))

		var p Plan
		left := Survivors{Folders: []*Folder{take(t, witness), take(t, full)}}
		must(t, left.Look(&p))
		source, folder := left.Best()
		f := Foundation{Folder: folder, Address: "127.0.0.1:1", Cluster: oldCluster + 1, Source: source}
		must(t, f.Plan(t.Context(), &p, left.Votes()))
		must(t, left.Close())
		if lost := strings.Join(p.Lost, "; "); int(f.length) != c.entries || folder.dir != full || !strings.Contains(lost, c.lost) || c.lost == "" && lost != "" {
			t.Errorf("witness at instance %s: %d entries in %s, lost: %s", c.applied, f.length, folder.dir, lost)
		}
	}
}

func TestANewClusterNamesTheWayPastAFolderThatItCannotUse(t *testing.T) {
	dirs := []string{t.TempDir(), t.TempDir()}
	makeStore(t, dirs[0], 1, 12)
	makeStore(t, dirs[1], 2, 12)
	must(t, os.Remove(filepath.Join(dirs[1], datadir.Database)))
	left := Survivors{Folders: []*Folder{take(t, dirs[0]), take(t, dirs[1])}}
	if err := left.Look(new(Plan)); !errors.Is(err, storage.ErrCorrupt) || !strings.Contains(err.Error(), "leave this folder out") {
		t.Error(err)
	}
}

func TestANewClusterAdvisesToLeaveOutOnlyAnEmptyStore(t *testing.T) {
	survivor, empty, voted, damaged := t.TempDir(), t.TempDir(), t.TempDir(), t.TempDir()
	makeStoreOf(t, survivor, 2, 5, valueOf, []protocol.StoreBinding{{Acceptor: 1, Store: 11}})
	must(t, createEmpty(empty, identity(1), []protocol.Member{{ID: 1, Address: "127.0.0.1:1"}}))
	makeStore(t, voted, 1, 0, vote(3, 1))
	makeStore(t, damaged, 1, 0, vote(3, 1))
	must(t, os.RemoveAll(filepath.Join(damaged, datadir.Log)))
	founder := t.TempDir()
	makeStoreOf(t, founder, 1, 0, valueOf, []protocol.StoreBinding{{Acceptor: 3, Store: 33}})
	ofAnotherFounding := storeOfFounding(t, 2, oldFounding+1)
	withAnotherBinding := storeOfFounding(t, 2, oldFounding, protocol.StoreBinding{Acceptor: 3, Store: 34})
	const either = "leave one of them out"
	const isEmpty = " has no values or votes"
	for what, c := range map[string]struct{ a, b, want string }{
		"an empty store":                      {survivor, empty, empty + isEmpty},
		"an empty store with the same id":     {storeOfFounding(t, 1, oldFounding), empty, empty + isEmpty},
		"an empty store that is unknown":      {ofAnotherFounding, empty, empty + isEmpty},
		"an empty store of another founding":  {ofAnotherFounding, founder, founder + isEmpty},
		"an empty store with another binding": {withAnotherBinding, founder, founder + isEmpty},
		"two lists with the same id":          {survivor, storeOfFounding(t, 2, oldFounding), "name only the latest one"},
		"a list":                              {survivor, storeOfFounding(t, 1, 0), either},
		"a vote":                              {ofAnotherFounding, voted, either},
		"a missing log":                       {ofAnotherFounding, damaged, either},
	} {
		for _, dirs := range [][]string{{c.a, c.b}, {c.b, c.a}} {
			if _, err := lookAt(t, dirs...); !errors.Is(err, storage.ErrForeign) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %v; want %q", what, err, c.want)
			}
		}
	}
}

func TestOfTwoEqualListsTheOneThatCanBeReplacedIsUsed(t *testing.T) {
	var s Survivors
	for id := range protocol.NodeID(2) {
		dir := t.TempDir()
		makeStore(t, dir, id+1, 32)
		f, err := Take(dir)
		must(t, err)
		defer f.Close()
		s.Folders = append(s.Folders, f)
	}
	readOnly := errors.New("read-only")
	s.Folders[0].unwritable = readOnly
	must(t, s.Look(&Plan{}))
	defer s.Close()
	if _, best := s.Best(); best != s.Folders[1] {
		t.Errorf("%s is used", best.dir)
	}
	if _, err := s.Folders[0].Swap(time.Now(), &Plan{}, nil); !errors.Is(err, readOnly) {
		t.Errorf("a read-only store is replaced: %v", err)
	}
}
