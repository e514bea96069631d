package discovery

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"testing"

	"paxos/inspect"
	"paxos/internal/lab/testutil/ensure"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// storeWithVote returns a store whose session 1 has the command "a" in the list, and "b" in a vote.
func storeWithVote(t *testing.T, voters int) *inspect.Folder {
	run := func(seq protocol.Seq, payload byte) protocol.Run {
		return protocol.Run{Session: 1, First: seq, Count: 1, Block: []byte{1, payload}}
	}
	members := []protocol.Member{{ID: 1, Address: "a:1"}, {ID: 2, Address: "a:2"}}
	state := list.New(list.Options{Members: list.FirstMembers(members[:voters])})
	state.Apply(1, protocol.Value{}.AppendOpen(protocol.Nonce{1}).AppendRun(run(1, 'a')), &protocol.Effects{})
	o := storage.Options{Dir: t.TempDir(), Want: storage.Identity{Cluster: 1, Role: protocol.RoleServer, ID: 1}}
	_, err := storage.Create(o, storage.Contents{Applied: 1, Head: state.AppendHead(nil)})
	ensure.NoError(t, err)
	store, _, err := storage.Open(o)
	ensure.NoError(t, err)
	var b storage.Batch
	b.Add(&protocol.Voted{Vote: protocol.Vote{Instance: 2, Ballot: protocol.Ballot{Round: 1, Proposer: 1}, Value: protocol.Value{}.AppendRun(run(2, 'b'))}})
	ensure.NoError(t, errors.Join(store.Commit(&b), store.Close(nil)))
	folder, err := inspect.Open(o.Dir, inspect.Options{})
	ensure.NoError(t, err)
	t.Cleanup(func() { folder.Close() })
	return folder
}

func TestAStoreIsCoveredOnlyIfThePeerHasAppliedAllOfIt(t *testing.T) {
	at := func(last protocol.Seq) sessionTable {
		return sessionTable{{ID: 1, Nonce: protocol.Nonce{1}, Last: last}}
	}
	expired := sessionTable{{ID: 2}}
	stores := map[bool]*inspect.Folder{true: storeWithVote(t, 1), false: storeWithVote(t, 2)}
	for name, c := range map[string]struct {
		entries  string // of the peer, one byte each; "-" is trimmed
		sessions sessionTable
		alone    bool
		shared   uint64
		covered  bool
	}{
		"equal":                  {entries: "ab", sessions: at(2), shared: 1, covered: true},
		"trimmed":                {entries: "--", sessions: at(2), shared: 1, covered: true},
		"expired":                {entries: "--", sessions: expired, shared: 1, covered: true},
		"a lone voter":           {entries: "ab", sessions: at(2), alone: true, shared: 2, covered: true}, // its vote is a decision
		"a lone voter, trimmed":  {entries: "--", sessions: expired, alone: true},
		"an equal command":       {entries: "ab", sessions: at(1), shared: 1},
		"another command":        {entries: "-x", sessions: expired, shared: 1},
		"another entry":          {entries: "xb", sessions: at(2)},
		"no entry":               {sessions: expired},
		"the session is behind":  {entries: "--", sessions: at(0)},
		"the session is another": {entries: "--", sessions: sessionTable{{ID: 1, Last: 2}}},
		"no session":             {entries: "--"},
	} {
		old := Remains{Identity: storage.Identity{ID: 1}}
		err := old.compare(stores[c.alone], func(r helpRequest) ([]byte, error) {
			if r.Sessions {
				return json.Marshal(c.sessions)
			}
			words := []uint64{*r.Sums}
			for _, payload := range []byte(c.entries[*r.Sums:]) {
				sum := sumOf(list.Entry{Payload: []byte{payload}})
				if payload == '-' {
					sum = erasedSum
				}
				words = append(words, sum)
			}
			return binary.Append(nil, binary.LittleEndian, words)
		})
		if err != nil || old.Shared != c.shared || old.Covered != c.covered {
			t.Errorf("%s: %+v, %v", name, old, err)
		}
	}
}
