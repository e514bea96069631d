package inspect

import (
	"encoding/json"
	"fmt"

	"paxos/protocol"
	"paxos/vfs"
	"paxos/wal"
)

// Store is a summary of a store.
type Store struct {
	Dir     string          `json:"dir"`
	How     string          `json:"read"` // stopped, or running
	Role    string          `json:"role"`
	ID      protocol.NodeID `json:"id"`
	Cluster string          `json:"cluster"`
	Store   string          `json:"store"`
	Format  uint32          `json:"format"`
	// Whole reports whether the complete store could be read. If not, Promised, Round,
	// Votes and Pins contain only what was found; the node may have known more.
	Whole    bool                `json:"whole"`
	Damaged  []Finding           `json:"damaged,omitempty"` // at most 100
	Promised Ballot              `json:"promised"`
	Round    uint64              `json:"round"`
	Applied  *protocol.Instance  `json:"applied"`           // checkpoint and trim point; nil: unknown
	Decided  *protocol.Instance  `json:"decided"`           // see State.Decided; nil: unknown
	Unknown  []string            `json:"unknown,omitempty"` // see Folder.Unknown
	Votes    []protocol.Instance `json:"votes"`             // instances above Applied
	Pins     []Pin               `json:"pins"`
	List     *ListSummary        `json:"list,omitempty"`
	Image    *ImageSummary       `json:"image,omitempty"` // newest, of a program's state machine
	Log      LogSummary          `json:"log"`
	Database DatabaseSummary     `json:"database"`
}

// Retention is the policy of a list; see protocol.Retention.
type Retention struct {
	MaxBytes      uint64 `json:"max_bytes"`
	MaxEntries    uint64 `json:"max_entries"`
	MaxAgeSeconds uint64 `json:"max_age_seconds"`
}

// ListSummary describes State.Known.
type ListSummary struct {
	Length       uint64     `json:"length"`
	First        uint64     `json:"first,omitempty"` // the values below it are trimmed
	Floor        uint64     `json:"floor,omitempty"` // the chunks below it are not needed
	Retention    *Retention `json:"retention,omitempty"`
	Chunks       uint64     `json:"chunks"`
	Tail         uint64     `json:"tail"` // entries after the last stored chunk
	Sessions     int        `json:"sessions"`
	SessionsOnly bool       `json:"sessions_only,omitempty"`
	Epoch        uint64     `json:"epoch"` // number of membership changes
	Members      []Member   `json:"members"`
}

// Member is a member of the cluster.
type Member struct {
	ID      protocol.NodeID `json:"id"`
	Address string          `json:"address"`
	Voter   bool            `json:"voter"`
}

// LogSummary describes the files of the log and what a start would replay.
type LogSummary struct {
	Segments int    `json:"segments"`
	Spares   int    `json:"spares"`
	Bytes    int64  `json:"bytes"`
	Covers   string `json:"covers"` // segment:offset at which replay begins
	End      string `json:"end"`
	Batches  uint64 `json:"batches"` // after Covers
	Records  uint64 `json:"records"`
	InUse    bool   `json:"in_use"` // by a running process
	Clean    bool   `json:"clean"`
	Torn     bool   `json:"torn"`
}

// DatabaseSummary describes the database file.
type DatabaseSummary struct {
	DiskBytes   int64  `json:"disk_bytes"` // excluding holes
	Pages       uint64 `json:"pages"`      // in use or free
	Transaction uint64 `json:"transaction"`
}

// Store returns a summary of the store.
func (f *Folder) Store() Store {
	state := f.State()
	r := state.Restored
	s := Store{
		Dir: f.dir, How: f.How(), Role: f.first.identity.Role.String(), ID: f.first.identity.ID, Cluster: f.first.identity.Cluster.String(),
		Store: f.first.identity.Store.String(), Format: f.first.identity.Version,
		Whole: len(f.damage) == 0, Damaged: f.damage, Promised: Ballot{r.Promised}, Round: r.Round, Pins: Pins(r.Pins),
		Log: f.logSummary(state), Database: f.databaseSummary(), Unknown: f.Unknown(),
	}
	for _, v := range r.Votes {
		s.Votes = append(s.Votes, v.Instance)
	}
	if state.HasSaved {
		s.Applied = &state.Saved.Applied
		s.Decided = new(state.Decided())
	}
	if state.List != nil {
		head, members := f.Head(), state.Known.Members()
		s.List = &ListSummary{
			Length: state.Known.Length(), Chunks: head.Chunks,
			Sessions: state.Known.Sessions(), SessionsOnly: head.SessionsOnly, Epoch: members.Epoch,
		}
		if !head.SessionsOnly {
			s.List.Tail = head.Tail + s.List.Length - head.Length
		}
		front := state.Known.Front()
		if s.List.First, s.List.Floor = front.First, front.Floor; front.Policy != (protocol.Retention{}) {
			s.List.Retention = new(Retention(front.Policy))
		}
		for _, m := range members.All() {
			s.List.Members = append(s.List.Members, Member{m.ID, m.Address, protocol.HasMember(members.Voters, m.ID)})
		}
	}
	if i := state.Images.Newest; i.Generation != 0 {
		s.Image = &ImageSummary{i.Index, i.Generation, i.Pieces, i.Bytes, fmt.Sprintf("%016x", i.Sum)}
	}
	return s
}

func (f *Folder) logSummary(s *State) LogSummary {
	log := s.Restored.Log
	sum := LogSummary{
		Covers: s.Saved.Covers.String(), End: log.End.String(), Batches: log.Batches, Records: log.Records,
		InUse: f.first.inUse(), Clean: log.Clean, Torn: log.Torn,
	}
	files, _ := wal.Files(vfs.OS{}, f.logDir()) // a missing log was already reported
	for _, file := range files {
		if sum.Bytes += file.Bytes; file.Spare {
			sum.Spares++
		} else {
			sum.Segments++
		}
	}
	return sum
}

func (f *Folder) databaseSummary() DatabaseSummary {
	if !f.first.hasMeta {
		return DatabaseSummary{}
	}
	return DatabaseSummary{DiskBytes: f.first.diskBytes, Pages: f.first.meta.Pages, Transaction: f.first.meta.Transaction}
}

// Ballot is a ballot whose incarnation is hexadecimal in JSON,
// because many programs round numbers of more than 53 bits.
type Ballot struct{ protocol.Ballot }

// MarshalJSON returns {"round":1,"proposer":2,"incarnation":"16 hex digits"}.
func (b Ballot) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Round       uint64          `json:"round"`
		Proposer    protocol.NodeID `json:"proposer"`
		Incarnation string          `json:"incarnation"`
	}{b.Round, b.Proposer, fmt.Sprintf("%016x", b.Incarnation)})
}

// Pin is a store binding whose store is hexadecimal in JSON, as in all other output.
type Pin struct {
	protocol.StoreBinding
}

// MarshalJSON returns {"acceptor":1,"store":"16 hex digits"}.
func (p Pin) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		Acceptor protocol.NodeID `json:"acceptor"`
		Store    string          `json:"store"`
	}{p.Acceptor, p.Store.String()})
}

// Pins converts bindings for JSON.
func Pins(bindings []protocol.StoreBinding) []Pin {
	all := make([]Pin, len(bindings))
	for i, p := range bindings {
		all[i] = Pin{p}
	}
	return all
}

// ImageSummary describes an image of a program's own state machine.
type ImageSummary struct {
	Index      uint64 `json:"index"` // first list entry that the image does not cover
	Generation uint32 `json:"generation"`
	Pieces     uint32 `json:"pieces"`
	Bytes      uint64 `json:"bytes"` // of its pieces, before encoding
	Sum        string `json:"sum"`
}
