package discovery

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/fnv"
	"io"
	"io/fs"
	"slices"
	"time"

	"paxos/inspect"
	"paxos/internal/core/meeting"
	"paxos/internal/folder/diskread"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// An identity is no proof of contents: an older copy may have decided values of its own, and
// the others may have been put back. So what can be read of an old store is compared with the cluster's list.
// A session and a sequence number identify a command. The sessions outlast trims and images, so
// they show whether the cluster has applied a command that it no longer has.

// Remains describes an old store.
type Remains struct {
	Identity storage.Identity // from any part that has it; zero: from none
	Former   bool             // its member is gone
	Shared   uint64           // the length of its list, if the cluster's list is known to begin with it
	Covered  bool             // the cluster has applied each command that can be read in it, also in a vote
}

const (
	maxSums     = 1 << 18                // in one answer, unless a block of entries ends later
	maxAnswer   = 2 * maxSums * sumBytes // in bytes, for the sums or the sessions
	newestVotes = 256                    // the number of voted commands that are looked for
	erasedSum   = 0                      // stands for the placeholder of a trimmed value
)

// Examine compares the store in a folder with the list of a source. After an error, it can be tried again.
func (r *Rescue) Examine(ctx context.Context, s *Source, dir string) (old Remains, err error) {
	folder, err := inspect.Open(dir, inspect.Options{Context: ctx})
	if errors.Is(err, storage.ErrNotFormatted) || errors.Is(err, storage.ErrForeign) || diskread.IsBadBlock(err) {
		return old, nil // there is no store, or none that this program can read
	} else if err != nil {
		return old, err
	}
	defer folder.Close()
	id, known := folder.Identity()
	old = Remains{Identity: id, Former: s.member(r.options.Self).ID != id.ID}
	own := meeting.Card{
		Cluster: id.Cluster, Founding: storage.ReadFounding(dir, id), Member: id.ID, Used: true,
		Stores: map[protocol.NodeID]protocol.StoreID{id.ID: id.Store},
	}
	wronglyBound := cmp.Or(s.Origin.Stores[id.ID], id.Store) != id.Store
	relation := meeting.Meet(own, s.card(r.options.Self)).Relation
	if !known || wronglyBound || relation != meeting.Same && relation != meeting.Older {
		return old, folder.Err()
	}
	err = old.compare(folder, func(request helpRequest) (answer []byte, err error) {
		err = r.ask(ctx, s, request, func(body io.Reader) error {
			answer, err = io.ReadAll(io.LimitReader(body, maxAnswer))
			return err
		})
		return answer, err
	})
	if IsRefusal(err) { // release 0.4 cannot compare, so the old store is kept
		err = nil
	}
	return old, errors.Join(err, folder.Err(), ctx.Err())
}

var errDiffers = errors.New("the lists differ")

// compare sets Shared and Covered. Only a failed request is an error.
func (old *Remains) compare(folder *inspect.Folder, ask func(helpRequest) ([]byte, error)) error {
	votes, votesErr := readVotes(folder)
	theirs := &listSums{ask: ask, wanted: map[uint64]bool{}}
	for _, sum := range votes.sums {
		theirs.wanted[sum] = true
	}
	err := folder.EntriesWithParts(0, func(e list.Entry) error {
		if sum, exists := theirs.at(e.Index); !exists || sum != erasedSum && !e.Erased() && sum != sumOf(e) {
			return errDiffers
		}
		return nil
	})
	if err != nil {
		return theirs.err
	}
	var sessions sessionTable
	answer, err := ask(helpRequest{Sessions: true})
	if err := cmp.Or(err, json.Unmarshal(answer, &sessions)); err != nil {
		return err
	}
	if known := folder.State().Known; known != nil {
		// A lone voter may have decided on its own, in sessions whose ids have expired.
		alone := len(known.Members().Voters) == 1 && known.Members().Voters[0].ID == old.Identity.ID
		if alone && theirs.dropped >= known.Length() || slices.ContainsFunc(sessionsOf(known), sessions.lacks) {
			return nil
		}
		old.Shared = known.Length()
	}
	// A vote has no index, and two histories may use one id for different sessions. So its commands are looked for, too.
	missing := func() bool { return len(theirs.wanted) > 0 && theirs.dropped <= old.Shared }
	for more := true; more && missing(); {
		_, more = theirs.at(theirs.end())
	}
	old.Covered = votesErr == nil && !missing() && sessions.includes(&votes)
	return theirs.err
}

// voted describes the commands that a store has in its log, even after damage, but not in its list.
type voted struct {
	last   map[protocol.SessionID]protocol.Seq
	newest protocol.SessionID // the highest key of last
	opened protocol.Nonce     // of the last session that was opened before the first command of newest; zero: unknown
	sums   []uint64           // of the newest commands
}

func readVotes(folder *inspect.Folder) (voted, error) {
	var listed protocol.Instance
	if known := folder.State().Known; known != nil {
		listed = known.Applied()
	}
	v := voted{last: map[protocol.SessionID]protocol.Seq{}}
	var opened protocol.Nonce
	err := folder.Log(storage.Position{}, func(e *inspect.LogEntry) error {
		var d protocol.Decision
		switch record := e.Record.(type) {
		case *protocol.Voted:
			d = protocol.Decision{Instance: record.Vote.Instance, Value: record.Vote.Value}
		case *protocol.Learned:
			d = record.Decision
		}
		for item, rest, err := d.Value.Next(); err == nil && d.Instance > listed; item, rest, err = rest.Next() {
			if item.Open {
				opened = item.Nonce
			} else if item.Run.Count > 0 {
				v.add(item.Run, opened)
			}
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) {
		return v, nil
	}
	return v, err
}

func (v *voted) add(run protocol.Run, opened protocol.Nonce) {
	v.last[run.Session] = max(v.last[run.Session], run.Last())
	if run.Session > v.newest {
		v.newest = run.Session
		v.opened = opened
	}
	if run.Batch.Conditional { // it may have failed
		return
	}
	for command := range list.WithParts(0, run.Block) {
		v.sums = append(v.sums[max(len(v.sums)+1-newestVotes, 0):], sumOf(command))
	}
}

// sessionTable has the sessions of a list, in the order of their ids.
type sessionTable []list.SessionInfo

func sessionsOf(state *list.State) (table sessionTable) {
	if state != nil {
		_ = state.EachSession(func(s list.SessionInfo) error {
			table = append(table, s)
			return nil
		})
	}
	return table
}

// find returns a session, or zero. Ids ascend, so a session that is missing before a later one has expired.
func (t sessionTable) find(id protocol.SessionID) (s list.SessionInfo, expired bool) {
	i, found := slices.BinarySearchFunc(t, id, func(s list.SessionInfo, id protocol.SessionID) int { return cmp.Compare(s.ID, id) })
	if found {
		return t[i], false
	}
	return s, i < len(t)
}

// lacks reports whether the table shows that its list has never applied the last command of a session.
func (t sessionTable) lacks(own list.SessionInfo) bool {
	s, expired := t.find(own.ID)
	return !expired && (s.Nonce != own.Nonce || s.Last < own.Last)
}

// includes reports whether the table has reached all voted commands.
func (t sessionTable) includes(v *voted) bool {
	for id, last := range v.last {
		if s, expired := t.find(id); !expired && s.Last < last {
			return false
		}
	}
	_, expired := t.find(v.newest)
	return expired || v.opened == protocol.Nonce{} || slices.ContainsFunc(t, func(s list.SessionInfo) bool { return s.Nonce == v.opened })
}

// sendSessions sends the sessionTable of this node.
func (t *Tracker) sendSessions(ctx context.Context, w io.Writer) error {
	if err := t.node.Barrier(ctx); err != nil {
		return err
	}
	head, _, err := t.node.Snapshot(ctx)
	if err != nil {
		return err
	}
	state, _, err := list.RestoreAny(head)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(sessionsOf(state))
}

const sumBytes = 8

func sumOf(e list.Entry) uint64 {
	if e.Erased() {
		return erasedSum
	}
	h := fnv.New64a()
	_, _ = h.Write(e.Payload) // it cannot fail
	return h.Sum64()
}

// listSums reads the sums of a peer's entries, in ascending order.
type listSums struct {
	ask     func(helpRequest) ([]byte, error)
	dropped uint64          // the index after the last entry so far that the peer no longer has
	wanted  map[uint64]bool // each sum that is read is deleted from it
	first   uint64          // the index of sums[0]
	sums    []uint64
	err     error
}

func (l *listSums) end() uint64 { return l.first + uint64(len(l.sums)) }

// at returns the sum of an entry, or erasedSum if the peer has dropped it.
func (l *listSums) at(index uint64) (sum uint64, exists bool) {
	for from := l.end(); index >= from; from = l.end() {
		answer, err := l.ask(helpRequest{Sums: &from})
		words := make([]uint64, max(len(answer)/sumBytes, 1))
		_, short := binary.Decode(answer, binary.LittleEndian, words)
		l.first = words[0]
		l.sums = words[1:]
		if l.err = cmp.Or(err, short); l.err != nil || l.end() <= from {
			return 0, false
		}
		if l.first > from {
			l.dropped = l.first
		}
		for i, sum := range l.sums {
			if delete(l.wanted, sum); sum == erasedSum {
				l.dropped = l.first + uint64(i) + 1
			}
		}
	}
	if index < l.first {
		return erasedSum, true
	}
	return l.sums[index-l.first], true
}

// sendSums sends the first index from an index on that this node has not dropped, and the sums of some entries from there.
func (t *Tracker) sendSums(ctx context.Context, w io.Writer, from uint64) error {
	if err := t.node.Barrier(ctx); err != nil { // a sender that still runs may be ahead
		return err
	}
	view := t.node.View()
	words := []uint64{max(from, max(t.node.Images().Kept, view.Front().Floor)*protocol.ChunkEntries)}
	end := time.Now().Add(checkStep)
	err := view.Read(words[0], t.node, func(first uint64, _ int, block []byte) error {
		for e := range list.WithParts(first, block) {
			words = append(words, sumOf(e))
		}
		if len(words) > maxSums || time.Now().After(end) {
			return io.EOF
		}
		return nil
	})
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	return binary.Write(w, binary.LittleEndian, words)
}
