package recovery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/engine"
	"paxos/inspect"
	"paxos/internal/folder/datadir"
	"paxos/internal/lab/local/servers"
	"paxos/internal/lab/testutil/compat"
	"paxos/protocol"
	"paxos/server/listclient"
	"paxos/storage"
)

// oldFounding is the founding of the stores that makeStore makes.
const oldFounding protocol.FoundingID = 0xf0

// storeOfFounding returns the folder of a store with a founding id, which may be 0.
func storeOfFounding(t *testing.T, id protocol.NodeID, founding protocol.FoundingID, bindings ...protocol.StoreBinding) string {
	t.Helper()
	dir := t.TempDir()
	makeStoreOf(t, dir, id, 5, valueOf, bindings)
	s, _, err := open(dir, identity(id), false)
	must(t, err)
	must(t, s.Notes.SaveFounding(protocol.FoundingVote{ID: founding}))
	must(t, s.Close(nil))
	return dir
}

// Even with equal ids and values, the source may be from a history that the cluster has abandoned.
func TestANewcomerBringsNoListFromElsewhere(t *testing.T) {
	for _, c := range []struct{ source, cluster protocol.FoundingID }{{source: 1, cluster: 1}, {source: 1}, {cluster: 1}, {}} {
		dir := t.TempDir()
		cluster := newFakeCluster()
		cluster.founding = c.cluster
		must(t, join(t, dir, storeOfFounding(t, 1, c.source), cluster, "127.0.0.1:2", true))
		s, err := OpenStopped(dir)
		must(t, err)
		if s.Applied() != 0 || s.Founding() != 0 {
			t.Errorf("%+v: the store has founding %s, at instance %s", c, s.Founding(), s.Applied())
		}
		must(t, s.Close())
	}
}

func TestTheFolderOfAnotherFoundingRemovesNoMemberByItsNumber(t *testing.T) {
	c := newFakeCluster()
	must(t, join(t, storeOfFounding(t, 1, oldFounding+1), storeOfFounding(t, 3, oldFounding), c, "127.0.0.1:2", true))
	if want := []string{"remove 2", "add 127.0.0.1:2"}; !slices.Equal(c.told, want) {
		t.Errorf("the cluster received %v, want %v", c.told, want)
	}
}

func TestANodeThatIsRebuiltWithoutAFoundingIDGetsTheListFromItsPeers(t *testing.T) {
	t.Parallel()
	addresses, err := servers.FreeAddresses(2)
	must(t, err)
	found := func(dir string, commands uint32) program {
		p := startProgram(t, engine.Options{Dir: dir, Self: addresses[0], Init: true})
		for n := range commands {
			_, err := p.Propose(patient(t), order(0, n+1))
			must(t, err)
		}
		return p
	}
	foreign := t.TempDir()
	must(t, found(foreign, 20).Stop())
	must(t, os.RemoveAll(filepath.Join(foreign, datadir.Founding))) // as an earlier release leaves it
	first := found(t.TempDir(), 3)

	dir := reissueAsSecond(t, foreign)
	must(t, first.AddMember(patient(t), addresses[1]))
	second := startProgram(t, engine.Options{Dir: dir, Self: addresses[1], Peers: addresses[:1]})
	if got, want := second.look(t), first.look(t); got != want {
		t.Errorf("it has %d commands, want %d", got.Count, want.Count)
	}
}

// reissueAsSecond returns the folder of a new store for server 2, with the list in another folder.
func reissueAsSecond(t *testing.T, from string) string {
	t.Helper()
	source, err := OpenStopped(from)
	must(t, err)
	dir := t.TempDir()
	r := &Reissue{Folder: take(t, dir), Want: storage.Identity{Cluster: source.Cluster(), Role: protocol.RoleServer, ID: 2}, Source: source}
	var plan Plan
	must(t, r.Plan(t.Context(), &plan))
	must(t, plan.Do(t.Context(), t.Logf))
	must(t, r.Folder.Close())
	return dir
}

func TestANodeThatIsRebuiltFromAClusterAtOtherAddressesStops(t *testing.T) {
	t.Parallel()
	addresses, err := servers.FreeAddresses(3)
	must(t, err)
	ctx := patient(t)
	found := func(dir, self string) program {
		p := startProgram(t, engine.Options{Dir: dir, Self: self, Cluster: "twice", Init: true})
		identity, err := storage.ReadIdentity(dir)
		must(t, err)
		for storage.ReadFounding(dir, identity) == 0 {
			_, err := p.Propose(ctx, order(0, 1))
			must(t, err)
		}
		return p
	}
	foreign := t.TempDir()
	must(t, found(foreign, addresses[2]).Stop())
	must(t, found(t.TempDir(), addresses[0]).AddMember(ctx, addresses[1]))
	e, err := engine.Start(ctx, engine.Options{Dir: reissueAsSecond(t, foreign), Self: addresses[1], Peers: addresses[:1]})
	if err == nil {
		_ = e.Read(ctx) // it ends with the node
		err = e.Stop()
	}
	if !errors.Is(err, engine.ErrWrongStore) {
		t.Errorf("it ended with %v", err)
	}
}

func TestAnEmptyStoreWithOtherFirstMembersIsRefused(t *testing.T) {
	t.Parallel()
	addresses, err := servers.FreeAddresses(3)
	must(t, err)
	// A cluster whose members have never changed cannot have added the node, so its answer proves nothing.
	unchanged := startProgram(t, engine.Options{Dir: t.TempDir(), Self: addresses[0], Init: true}).Status()
	var requests atomic.Int32
	changed := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := map[string]any{} // from a node that is too busy for its status
		if r.Header.Get("Paxos-At-Once") != "" && requests.Add(1) > 1 {
			answer = map[string]any{"cluster": unchanged.Cluster, "epoch": 1, "first": unchanged.Members}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer changed.Close()
	peers := []string{addresses[0], changed.Listener.Addr().String()}

	dir := t.TempDir()
	want := storage.Identity{Cluster: unchanged.Cluster, Role: protocol.RoleServer, ID: 3}
	must(t, createEmpty(dir, want, []protocol.Member{{ID: 1, Address: addresses[0]}, {ID: 2, Address: addresses[1]}}))
	e, err := engine.Start(patient(t), engine.Options{Dir: dir, Self: addresses[2], Peers: peers})
	if err == nil {
		_ = e.List().Barrier(patient(t)) // it ends with the node
		err = e.Stop()
	}
	if !errors.Is(err, engine.ErrWrongStore) || !strings.Contains(err.Error(), peers[1]) {
		t.Errorf("it ended with %v, want a refusal that names %s", err, peers[1])
	}
}

// newClient is a target that learns its founding from the first answer, like a listclient.Client.
type newClient struct {
	Target
	founding protocol.FoundingID
}

func (c *newClient) Founding() protocol.FoundingID { return c.founding }

func (c *newClient) OpenSession(context.Context, [16]byte) (listclient.Session, error) {
	c.founding = oldFounding
	return listclient.Session{ID: 8}, nil
}

func TestAnImportContinuesWithAClientThatHasSentNothingYet(t *testing.T) {
	j, err := LoadJournal(filepath.Join(t.TempDir(), "journal"), "c")
	must(t, err)
	defer j.Close()
	j.Session = 7
	must(t, j.bind(oldFounding))
	m := &Import{Target: &newClient{}, In: bytes.NewReader(nil), Journal: j}
	if err := m.Run(t.Context()); err != nil || j.Session != 7 {
		t.Errorf("session %d, %v", j.Session, err)
	}
}

func TestSurvivorsMustBeShownToBeOfOneCluster(t *testing.T) {
	common := []protocol.StoreBinding{{Acceptor: 3, Store: 33}}
	for _, c := range []struct {
		first, second protocol.FoundingID
		bindings      []protocol.StoreBinding
		want          error
	}{
		{first: 1, second: 1},
		{first: 1, bindings: common},
		{first: 1, second: 2, bindings: common, want: storage.ErrForeign},
		{want: storage.ErrForeign},
	} {
		s := &Survivors{Folders: []*Folder{take(t, storeOfFounding(t, 1, c.first, c.bindings...)), take(t, storeOfFounding(t, 2, c.second, c.bindings...))}}
		if err := s.readAll(&Plan{}); !errors.Is(err, c.want) {
			t.Errorf("%+v: %v", c, err)
		}
		must(t, s.Close())
	}
}

func TestAJournalStaysWithItsFounding(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	for i, run := range []struct {
		founding protocol.FoundingID
		accepted bool
	}{{0, true}, {1, true}, {2, false}, {0, false}, {1, true}} {
		j, err := LoadJournal(path, "c")
		must(t, err)
		if err := j.bind(run.founding); (err == nil) != run.accepted {
			t.Errorf("run %d: %v", i, err)
		}
		must(t, j.Close())
	}
}

func TestABackupKeepsItsFoundingAndANewClusterDoesNot(t *testing.T) {
	fixture := compat.Unpack(t, "founded")
	store, err := OpenStopped(filepath.Join(fixture, "clean", "server-1"))
	must(t, err)
	var written bytes.Buffer
	_, err = store.Backup(&written, time.Now(), nil)
	must(t, err)
	fresh, err := CopyBackup("fresh", &written, t.TempDir())
	must(t, err)
	released, err := OpenBackup(filepath.Join(fixture, "list.backup"))
	must(t, err)
	for _, s := range []Source{store, fresh, released} {
		if id := s.Founding(); id != 0x30154b439a2c3370 {
			t.Errorf("%s has founding %s", s.About(), id)
		}
		must(t, s.Close())
	}
	dir := filepath.Join(t.TempDir(), "restored")
	restoreBackup(t, store.dir, dir, "127.0.0.1:1")
	identity, err := storage.ReadIdentity(dir)
	must(t, err)
	if id := storage.ReadFounding(dir, identity); id != 0 {
		t.Errorf("the new cluster begins with founding %s", id)
	}
}

func TestEqualListsOfTwoFoundingsAreReportedAsForeign(t *testing.T) {
	var folders []*inspect.Folder
	for founding := range protocol.FoundingID(3) {
		f, err := inspect.Open(storeOfFounding(t, 1, founding), inspect.Options{})
		must(t, err)
		defer f.Close()
		folders = append(folders, f)
	}
	if d, err := inspect.Diff(folders); err != nil || len(d.Foreign) != 1 {
		t.Errorf("%q, %v", d.Foreign, err)
	}
}
