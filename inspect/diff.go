package inspect

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"

	"paxos/internal/core/meeting"
	"paxos/list"
	"paxos/protocol"
)

// Difference is the result of Diff.
type Difference struct {
	Nodes  []NodeState `json:"nodes"`
	Result Result      `json:"result"`
	Lists  *ListDiff   `json:"lists,omitempty"` // first difference between two lists
	Votes  []VoteDiff  `json:"votes,omitempty"` // ballots with two values for one instance
	Heads  []string    `json:"heads,omitempty"` // nodes at one instance with different list heads
	// Foreign are folders that belong to another cluster.
	Foreign []string `json:"foreign,omitempty"`
	// Copies are folders with the same acceptor's store, which counts once (rule 4).
	Copies []string `json:"copies,omitempty"`
	// Voters are the voting members according to the most advanced list, or Options.Voters; empty: unknown.
	Voters []protocol.NodeID `json:"voters"`
	// Open is the number of instances with a vote that no store has applied. Decided is
	// the number of those in which a majority of the voters voted in the same ballot.
	Open    int `json:"open"`
	Decided int `json:"decided"`
}

// Result is the conclusion of a comparison.
type Result string

// Agree means that the lists are equal up to the shorter one's length, and
// that no ballot has two values for an instance. AgreeSoFar means that this
// holds for what can be read, DoNotAgree that there is a contradiction.
const (
	Agree      Result = "agree"
	AgreeSoFar Result = "agree as far as can be read"
	DoNotAgree Result = "do not agree"
)

// NodeState describes the progress of a node. What could not be read is nil.
type NodeState struct {
	Dir     string             `json:"dir"`
	Name    string             `json:"name"` // role and id
	How     string             `json:"read"`
	Applied *protocol.Instance `json:"applied"` // see State.Decided
	Length  *uint64            `json:"length"`
	Behind  *uint64            `json:"behind"` // instances behind the most advanced node
	Votes   int                `json:"votes"`  // above Applied
	Ballot  Ballot             `json:"promised"`
	Unknown []string           `json:"unknown,omitempty"` // see Folder.Unknown
	Damaged []Finding          `json:"damaged,omitempty"` // found by the comparison; at most 100
}

// ListDiff is the first index at which two lists differ.
type ListDiff struct {
	Index uint64 `json:"index"`
	A     string `json:"a"` // the folder; AHas is its entry
	AHas  []byte `json:"a_has"`
	B     string `json:"b"`
	BHas  []byte `json:"b_has"`
}

// VoteDiff is a ballot that has two values for an instance, which breaks rule 3.
type VoteDiff struct {
	Instance protocol.Instance `json:"instance"`
	Ballot   Ballot            `json:"ballot"`
	A        string            `json:"a"`
	B        string            `json:"b"`
}

// Diff compares the stores of a cluster's nodes: their votes, the heads of lists at
// the same instance, and their lists, as far as these overlap.
// Entries that a node trims meanwhile are not compared; NodeState.Unknown names them.
// The error is the Err of a folder, or that of its context.
func Diff(folders []*Folder) (Difference, error) {
	return summarize(folders, func() (Difference, error) { return diff(folders) })
}

func diff(folders []*Folder) (Difference, error) {
	var d Difference
	var furthest protocol.Instance
	for _, f := range folders {
		d.Nodes = append(d.Nodes, f.nodeState())
		furthest = max(furthest, f.State().Decided())
		if err := f.Err(); err != nil {
			return d, err
		}
	}
	for i, n := range d.Nodes {
		if n.Applied != nil {
			d.Nodes[i].Behind = new(uint64(furthest - *n.Applied))
		}
	}
	if err := checkVoters(folders); err != nil {
		return d, err
	}
	d.foreign(folders)
	d.heads(folders)
	d.votes(folders, furthest)
	d.lists(folders)
	d.Result = Agree
	for i, f := range folders {
		n := &d.Nodes[i]
		n.Damaged = f.damage
		n.Unknown = append(n.Unknown, f.uncompared()...)
		if len(f.damage) > 0 || f.missed.end > 0 { // these parts were left out of the comparison
			d.Result = AgreeSoFar
		}
	}
	if d.Lists != nil || len(d.Votes) > 0 || len(d.Heads) > 0 || len(d.Foreign) > 0 {
		d.Result = DoNotAgree
	}
	return d, nil
}

// uncompared describes the entries that a comparison has missed, if there are any.
func (f *Folder) uncompared() []string {
	if f.missed.end == 0 {
		return nil
	}
	return []string{fmt.Sprintf("entries %d to %d were not all compared: the store changed before they were read",
		f.missed.first*protocol.ChunkEntries, f.missed.end*protocol.ChunkEntries-1)}
}

// name returns the role and id of the store.
func (f *Folder) name() string {
	return fmt.Sprintf("%s %s", f.first.identity.Role, f.first.identity.ID)
}

func (f *Folder) nodeState() NodeState {
	s := f.State()
	n := NodeState{
		Dir: f.dir, Name: f.name(), How: f.How(),
		Votes: len(s.OpenVotes()), Ballot: Ballot{s.Restored.Promised}, Unknown: f.Unknown(),
	}
	if s.HasSaved {
		n.Applied = new(s.Decided())
	}
	if s.List != nil {
		n.Length = new(s.Known.Length())
	}
	return n
}

func (d *Difference) foreign(folders []*Folder) {
	var cards []meeting.Card
	for _, f := range folders {
		card := meeting.Card{Cluster: f.first.identity.Cluster, Founding: f.first.founding}
		switch i := slices.IndexFunc(cards, func(earlier meeting.Card) bool { return meeting.Meet(earlier, card).Relation == meeting.Other }); {
		case i < 0:
			cards = append(cards, card)
			continue
		case card.Cluster != cards[i].Cluster:
			d.Foreign = append(d.Foreign, fmt.Sprintf("%s belongs to cluster %s, %s to %s", f.dir, card.Cluster, folders[i].dir, cards[i].Cluster))
		default:
			d.Foreign = append(d.Foreign, fmt.Sprintf("%s belongs to founding %s, %s to %s", f.dir, card.Founding, folders[i].dir, cards[i].Founding))
		}
		cards = append(cards, meeting.Card{}) // later folders are not compared with a foreign one
	}
}

// heads compares the heads of lists at the same instance. They must be identical.
func (d *Difference) heads(folders []*Folder) {
	first := map[protocol.Instance]*Folder{}
	for _, f := range folders {
		s := f.State()
		if !s.keepsList() {
			continue
		}
		other, found := first[s.Saved.Applied]
		if !found {
			first[s.Saved.Applied] = f
		} else if !bytes.Equal(other.comparableHead(), f.comparableHead()) {
			d.Heads = append(d.Heads, fmt.Sprintf("%s and %s are both at instance %s, but their lists' heads differ", other.dir, f.dir, s.Saved.Applied))
		}
	}
}

// comparableHead returns the head of the list. If that is trimmed, a restored
// store may have erased some entries, so they are left to the comparison of the lists.
func (f *Folder) comparableHead() []byte {
	s := f.State()
	if s.List.Front().First == 0 {
		return s.Restored.Head
	}
	head, _ := list.EraseInHead(s.Restored.Head, func(list.Entry) bool { return true }) // List was restored from it
	return head
}

// lists compares each list with all before it. No single one need have all entries: it may be short, or trimmed.
func (d *Difference) lists(folders []*Folder) {
	var earlier []*Folder
	for _, f := range folders {
		if !f.State().keepsList() {
			continue
		}
		for _, other := range earlier {
			if d.Lists = compareLists(other, f); d.Lists != nil {
				return
			}
		}
		// Usually one list contains all others, and stands for them.
		if !slices.ContainsFunc(earlier, f.listIsWithin) {
			earlier = append(slices.DeleteFunc(earlier, func(other *Folder) bool { return other.listIsWithin(f) }), f)
		}
	}
}

// listIsWithin reports whether another store has an entry at each index at which this one has.
func (f *Folder) listIsWithin(other *Folder) bool {
	own := f.State()
	theirs := other.State()
	return own.Images.Kept >= theirs.Images.Kept && own.Known.Length() <= theirs.Known.Length()
}

// compareLists returns the first difference between two lists, up to the shorter one's length.
// Leading chunks are compared by the checksum of their content, the rest entry by entry.
func compareLists(a, b *Folder) *ListDiff {
	from := equalChunks(a, b) * protocol.ChunkEntries
	until := min(a.State().Known.Length(), b.State().Known.Length())
	nextA, stopA := iter.Pull2(a.entries(from))
	defer stopA()
	nextB, stopB := iter.Pull2(b.entries(from))
	defer stopB()
	for {
		i, x, okA := nextA()
		j, y, okB := nextB()
		for okA && okB && i != j { // one list has an unreadable chunk, or erased entries
			if i < j {
				i, x, okA = nextA()
			} else {
				j, y, okB = nextB()
			}
		}
		if !okA || !okB || i >= until {
			return nil
		}
		if !bytes.Equal(x, y) {
			return &ListDiff{i, a.dir, bytes.Clone(x), b.dir, bytes.Clone(y)}
		}
	}
}

// errStopped ends the reading of a list when the loop over its iterator has ended.
var errStopped = errors.New("stopped")

// entries iterates over the entries that can still be read. Folder.missed records the others.
func (f *Folder) entries(from uint64) iter.Seq2[uint64, []byte] {
	return func(yield func(uint64, []byte) bool) {
		for {
			err := f.Entries(from, func(i uint64, payload []byte) error {
				if !yield(i, payload) {
					return errStopped
				}
				return nil
			})
			// The end of the list is in memory, so it needs no view.
			next := f.missed.end * protocol.ChunkEntries
			if err == nil || errors.Is(err, errStopped) || next <= from {
				return
			}
			from = next
		}
	}
}

// equalChunks returns the number of leading chunks that have equal content, or that one store has dropped.
func equalChunks(a, b *Folder) uint64 {
	n := max(a.State().Images.Kept, b.State().Images.Kept)
	next, stop := iter.Pull(b.chunks(n))
	defer stop()
	for x := range a.chunks(n) {
		y, ok := next()
		if !ok || x.Number != n || y.Number != n || x.info.Sum != y.info.Sum || x.RawBytes != y.RawBytes || x.Ahead || y.Ahead {
			break
		}
		n++
	}
	return n
}

func (f *Folder) chunks(from uint64) iter.Seq[*Chunk] {
	return func(yield func(*Chunk) bool) {
		_ = f.Chunks(from, func(c *Chunk) error {
			if !yield(c) {
				return errStopped
			}
			return nil
		})
	}
}

// voteKey is a ballot in which an acceptor voted for an instance.
type voteKey struct {
	instance protocol.Instance
	ballot   protocol.Ballot
}

// ballotVotes are the votes of several folders for one voteKey.
type ballotVotes struct {
	value  protocol.Value // the first one found
	folder *Folder        // in which it was found
	count  protocol.Tally
}

// votes compares the votes that the stores still contain, and counts those that no store has applied.
func (d *Difference) votes(folders []*Folder, furthest protocol.Instance) {
	members, known := d.membership(folders)
	voters := d.acceptors(folders)
	all := map[voteKey]*ballotVotes{}
	change := protocol.Instance(math.MaxUint64 - protocol.Alpha) // first instance with a vote for a membership change
	for _, f := range folders {
		for _, v := range f.State().Restored.Votes {
			if v.Instance > furthest && DescribeValue(v.Value).Changes > 0 {
				change = min(change, v.Instance)
			}
			key := voteKey{v.Instance, v.Ballot}
			b := cmp.Or(all[key], &ballotVotes{value: v.Value, folder: f})
			all[key] = b
			if !bytes.Equal(b.value, v.Value) {
				d.Votes = append(d.Votes, VoteDiff{v.Instance, Ballot{v.Ballot}, b.folder.dir, f.dir})
			}
			if voters[f] {
				b.count = members.Add(b.count, f.first.identity.ID)
			}
		}
	}
	open, decided := map[protocol.Instance]bool{}, map[protocol.Instance]bool{}
	for c, b := range all {
		if c.instance <= furthest {
			continue
		}
		open[c.instance] = true
		// After a membership change, the voters are known
		// only once its outcome is known (rule 13).
		if known && c.instance < change+protocol.Alpha && members.Decides(b.count, c.instance) {
			decided[c.instance] = true
		}
	}
	d.Open, d.Decided = len(open), len(decided)
}

// membership returns the voting members according to the most
// advanced list that has any, or else Options.Voters. known is false if there are none.
func (d *Difference) membership(folders []*Folder) (m protocol.Membership, known bool) {
	var furthest protocol.Instance
	for _, f := range folders {
		s := f.State()
		if s.List == nil || known && s.Known.Applied() <= furthest {
			continue
		}
		members := s.Known.Members()
		if said, err := members.Membership(); err == nil {
			m, known, furthest = said, true, s.Known.Applied()
			d.Voters = protocol.IDs(members.Voters)
		}
	}
	if named, err := protocol.NewQuorum(givenVoters(folders)...); err == nil && !known {
		d.Voters = givenVoters(folders)
		return protocol.Unchanging(named), true
	}
	return m, known
}

// acceptors returns the folders whose votes count: those of distinct
// acceptors (rule 4). If two folders hold different stores of one acceptor,
// neither counts, because it is unknown which of them voted under its name.
func (d *Difference) acceptors(folders []*Folder) map[*Folder]bool {
	first := map[protocol.NodeID]*Folder{}
	unclear := map[protocol.NodeID]bool{} // two different stores have this id
	for _, f := range folders {
		id := f.first.identity
		if !id.Role.Votes() {
			continue
		}
		other, found := first[id.ID]
		switch {
		case !found:
			first[id.ID] = f
		case other.first.identity == id:
			d.Copies = append(d.Copies, fmt.Sprintf("%s and %s hold the same store, that of %s %s: its votes count at most once", other.dir, f.dir, id.Role, id.ID))
		default:
			unclear[id.ID] = true
			d.Copies = append(d.Copies, fmt.Sprintf("%s and %s hold two different stores of %s %s: its votes do not count", other.dir, f.dir, id.Role, id.ID))
		}
	}
	counted := map[*Folder]bool{}
	for _, f := range folders {
		counted[f] = f.first.identity.Role.Votes() && !unclear[f.first.identity.ID]
	}
	return counted
}
