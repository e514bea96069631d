package discovery

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io"
	"io/fs"
	"time"

	"paxos/inspect"
	"paxos/internal/diskread"
	"paxos/internal/meeting"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// An identity is no proof of contents: an older copy may have decided values of its own, and
// the others may have been put back. So what can be read of an old store is compared with the cluster's list.

// Match is the result of that comparison.
type Match uint8

// The results.
const (
	Differs  Match = iota // it is not known to be a store of the cluster, or has decided something else
	Doubtful              // nothing contradicts the cluster, but its newest values were not found there
	Covered               // the cluster has its values, apart from older ones that the cluster has dropped
)

// Remains describes an old store.
type Remains struct {
	Identity storage.Identity // from any part that has it; zero: from none
	Match    Match
	Former   bool // its member is gone
}

const (
	maxSums     = 1 << 18 // in one answer, unless a block of entries ends later
	newestVotes = 256     // the number of voted commands that are looked for
	erasedSum   = 0       // stands for the placeholder of a trimmed value
)

// Examine compares the store in a folder with the list of a source. After an error, it can be tried again.
func (r *Rescue) Examine(ctx context.Context, s *Source, dir string) (old Remains, err error) {
	folder, err := inspect.Open(dir, inspect.Options{Context: ctx})
	if diskread.IsOutage(err) {
		return old, err
	} else if err != nil {
		return old, ctx.Err() // there is no store, or none that this program can read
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
	theirs := &listSums{fetch: func(from uint64) (answer []byte, err error) {
		err = r.ask(ctx, s, helpRequest{Sums: &from}, func(body io.Reader) error {
			answer, err = io.ReadAll(io.LimitReader(body, 2*maxSums*sumBytes))
			return err
		})
		return answer, err
	}}
	old.Match = compare(folder, theirs)
	if IsRefusal(theirs.err) { // by an earlier release
		old.Match = Doubtful
		theirs.err = nil
	}
	if list := folder.State().Known; old.Match == Doubtful && list != nil {
		if voters := list.Members().Voters; len(voters) == 1 && voters[0].ID == id.ID { // it could decide alone
			old.Match = Differs
		}
	}
	return old, errors.Join(theirs.err, folder.Err(), ctx.Err())
}

var errDiffers = errors.New("the lists differ")

// compare compares the entries of a store by their indexes. The commands in its votes have none, so they may be anywhere in the list.
func compare(folder *inspect.Folder, theirs *listSums) Match {
	var votesErr error
	theirs.wanted, votesErr = votedSums(folder)
	state := folder.State()
	lastFound := state.Known == nil || state.SessionsOnly || state.Known.Length() == 0
	err := folder.EntriesWithParts(0, func(e list.Entry) error {
		sum, exists := theirs.at(e.Index)
		lastFound = sum != erasedSum || e.Erased()
		if !exists || sum != erasedSum && !e.Erased() && sum != sumOf(e) {
			return errDiffers
		}
		return nil
	})
	if errors.Is(err, errDiffers) {
		return Differs
	}
	for more := true; more && len(theirs.wanted) > 0; {
		_, more = theirs.at(theirs.end())
	}
	if err != nil || votesErr != nil || !lastFound || len(theirs.wanted) > 0 {
		return Doubtful
	}
	return Covered
}

// votedSums returns the sums of the newest commands that a store has in its log, even after damage, but not in its list.
func votedSums(folder *inspect.Folder) (map[uint64]bool, error) {
	var listed protocol.Instance
	if s := folder.State(); s.Known != nil && !s.SessionsOnly {
		listed = s.Known.Applied()
	}
	var newest []uint64
	err := folder.Log(storage.Position{}, func(e *inspect.LogEntry) error {
		var d protocol.Decision
		switch record := e.Record.(type) {
		case *protocol.Voted:
			d = protocol.Decision{Instance: record.Vote.Instance, Value: record.Vote.Value}
		case *protocol.Learned:
			d = record.Decision
		}
		for item, rest, err := d.Value.Next(); err == nil && d.Instance > listed; item, rest, err = rest.Next() {
			for command := range list.WithParts(0, item.Run.Block) {
				newest = append(newest[max(len(newest)+1-newestVotes, 0):], sumOf(command))
			}
		}
		return nil
	})
	sums := map[uint64]bool{}
	for _, sum := range newest {
		sums[sum] = true
	}
	if errors.Is(err, fs.ErrNotExist) {
		return sums, nil
	}
	return sums, err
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
	fetch  func(from uint64) ([]byte, error) // returns the answer of sendSums
	wanted map[uint64]bool                   // each sum that is read is deleted from it
	first  uint64                            // the index of sums[0]
	sums   []uint64
	err    error
}

func (l *listSums) end() uint64 { return l.first + uint64(len(l.sums)) }

// at returns the sum of an entry, or erasedSum if the peer has dropped it.
func (l *listSums) at(index uint64) (sum uint64, exists bool) {
	for from := l.end(); index >= from; from = l.end() {
		answer, err := l.fetch(from)
		words := make([]uint64, max(len(answer)/sumBytes, 1))
		_, short := binary.Decode(answer, binary.LittleEndian, words)
		l.first = words[0]
		l.sums = words[1:]
		if l.err = cmp.Or(err, short); l.err != nil || l.end() <= from {
			return 0, false
		}
		for _, sum := range l.sums {
			delete(l.wanted, sum)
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
