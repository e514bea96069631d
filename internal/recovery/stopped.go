package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"paxos/inspect"
	"paxos/internal/core/large"
	"paxos/internal/core/notes"
	"paxos/internal/folder/backup"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/wal"
)

// Stopped is the list that a store knows to be decided: its checkpoint, and the decisions in its log.
type Stopped struct {
	*storage.Saved
	folder   *inspect.Folder
	verdict  datadir.Verdict
	founding protocol.FoundingID
	unknown  []string
	hidden   error        // see CheckEnd
	learned  *learnedList // nil: the log adds nothing to the checkpoint
	dir      string
	length   uint64
	front    list.Front
	raw      []byte

	images       storage.Images // usable images
	intactCopies []*Stopped     // other stores of the same list, whose chunks replace damaged ones
	imageError   error          // why no image covers the dropped chunks
}

// Images implements Source.
func (s *Stopped) Images() storage.Images { return s.images }

// About implements Source.
func (s *Stopped) About() string {
	return fmt.Sprintf("list in %s of %s: %s, at instance %s", s.dir, s.Identity(), countEntries(s.length), s.Applied())
}

// Length returns the number of entries.
func (s *Stopped) Length() uint64 { return s.length }

// First returns the index of the first value that is not trimmed.
func (s *Stopped) First() uint64 { return s.front.First }

// Prepare implements Source.
func (s *Stopped) Prepare(context.Context, func(string, ...any)) error { return nil }

// Last implements Source.
func (s *Stopped) Last() (uint64, []byte, uint64, error) { return lastOf(s.Head()) }

// Cluster implements Source.
func (s *Stopped) Cluster() protocol.ClusterID { return s.Identity().Cluster }

// Role implements Source.
func (s *Stopped) Role() protocol.Role { return s.Identity().Role }

// Contents implements Source.
func (s *Stopped) Contents(head []byte, image storage.Image) (storage.Contents, error) {
	return storage.Contents{
		Applied: s.Applied(), Head: head, ChunkCount: s.ChunkCount(), Floor: min(s.front.Floor, s.ChunkCount()), Chunk: s.checkedOrCopiedChunk,
		Image: image, Piece: func(n uint32) (storage.Piece, error) { return s.piece(image, n) },
	}, nil
}

// checkedOrCopiedChunk returns a chunk after checking it down to its entries. If the chunk is damaged,
// it returns that of another survivor.
func (s *Stopped) checkedOrCopiedChunk(n uint64) ([]byte, error) {
	data, err := s.checkedChunk(n)
	if err != nil {
		if lent, _ := s.chunkFromCopy(n, err); lent != nil {
			return lent, nil
		}
	}
	return data, err
}

// checkedChunk returns a chunk of this store after checking it.
func (s *Stopped) checkedChunk(n uint64) (data []byte, err error) {
	if data, err = s.Chunk(n); err != nil {
		return nil, err
	}
	if s.raw, err = list.DecodeChunk(s.raw[:0], data); err != nil {
		return nil, fmt.Errorf("%w: chunk %d in %s: %w", storage.ErrCorrupt, n, s.dir, err)
	}
	return data, nil
}

// Above counts the instances above the list that this store voted on, as far as its log can
// be read. damage, if not nil, is where it cannot be read.
func (s *Stopped) Above() (instances int, damage *wal.CorruptError, err error) {
	above := map[protocol.Instance]bool{}
	for _, v := range s.Votes() {
		above[v.Instance] = true
	}
	l, err := s.Log(func(rec protocol.Record) {
		if v, ok := rec.(*protocol.Voted); ok && v.Vote.Instance > s.Applied() {
			above[v.Vote.Instance] = true
		}
	})
	return len(above), l.Damage, err
}

// Read calls each with the values from index from on, in order. The error wraps storage.ErrImages
// if an image replaces the front of the list, storage.ErrForeign at a part of a large command, and list.ErrTrimmed
// if from is below First.
func (s *Stopped) Read(from uint64, each func(index uint64, payload []byte) error) error {
	return s.Salvage(from, each, func(_, _ uint64, damage error) error { return damage })
}

// view returns the list.
func (s *Stopped) view() (list.View, error) {
	if s.Head() == nil {
		return list.View{}, nil
	}
	state, err := list.RestoreState(s.Head(), list.Options{})
	if err != nil {
		return list.View{}, err
	}
	return state.View(), nil
}

// Backup writes a backup of the list to out. Call Settle first; otherwise a damaged image is
// an error in the middle of the backup.
func (s *Stopped) Backup(out io.Writer, made time.Time, done func(chunks, of uint64)) (backup.Header, error) {
	if s.Head() == nil {
		return backup.Header{}, fmt.Errorf("%s: the store has no list yet", s.dir)
	}
	if s.Role() == protocol.RoleProposer {
		return backup.Header{}, fmt.Errorf("%w: %s is the store of %s, which keeps the sessions only; back up an acceptor or a learner", storage.ErrForeign, s.dir, s.Identity())
	}
	if err := refuseWitness(s); err != nil {
		return backup.Header{}, err
	}
	return backup.Write(out, s.Identity().Role, s.Cluster(), made, checkedList{s}, done)
}

// checkedList implements backup.Imaged. The error of a damaged chunk includes what the user can do.
type checkedList struct{ *Stopped }

func (c checkedList) Chunk(n uint64) ([]byte, error) {
	data, err := c.checkedOrCopiedChunk(n)
	if err != nil {
		err = c.chunkDamage(n, err)
	}
	return data, err
}

func (c checkedList) Image() storage.Image { return c.Images().Newest }

func (c checkedList) Piece(n uint32) (storage.Piece, error) { return c.piece(c.Image(), n) }

// Tools read all chunks of a list while they make a plan: before the user consents to anything, and
// before the members of a cluster are changed for a store that cannot be made.

// Whole implements Source. It reads every chunk after the newest image.
func (s *Stopped) Whole(ctx context.Context, p *Plan) error {
	for n := max(s.images.Newest.Index/protocol.ChunkEntries, s.front.Floor); n < s.ChunkCount(); n++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		_, damage := s.checkedChunk(n)
		if damage == nil {
			continue
		}
		if lent, from := s.chunkFromCopy(n, damage); lent != nil {
			p.found("the list in %s is damaged: %v; the chunk is taken from %s", s.dir, s.locatedChunk(n, damage), from)
			continue
		}
		return s.chunkDamage(n, damage)
	}
	return nil
}

// chunkFromCopy returns another survivor's copy of a damaged chunk, and its source for the plan. Chunk boundaries depend on the list
// alone, so the chunks of one list are equal in all stores. intactCopies has only stores whose list was
// compared with this one (Survivors.agree).
func (s *Stopped) chunkFromCopy(n uint64, damage error) (data []byte, from string) {
	if !errors.Is(damage, storage.ErrCorrupt) || s.images.Newest.Index > 0 {
		return nil, ""
	}
	var damaged []*storage.Saved
	for _, l := range s.intactCopies {
		if n >= l.ChunkCount() || l.Images().Newest.Index > 0 {
			continue
		}
		if data, err := l.checkedChunk(n); err == nil {
			return data, l.dir + ", where it is intact"
		}
		damaged = append(damaged, l.Saved)
	}
	data = s.CombineChunk(n, damaged)
	if _, err := list.DecodeChunk(s.raw[:0], data); err != nil {
		return nil, ""
	}
	return data, "its intact parts in all folders"
}

// chunkDamage adds to the error of a damaged chunk where it is and what the user can do.
func (s *Stopped) chunkDamage(n uint64, damage error) error {
	if !errors.Is(damage, storage.ErrCorrupt) {
		return damage
	}
	if len(s.intactCopies) > 0 {
		return fmt.Errorf("the list in %s is incomplete, and the other folders cannot complete it: %w; restore a backup, "+
			"or export the readable values (paxos export DIR --skip-damaged), and import them into a new cluster", s.dir, s.locatedChunk(n, damage))
	}
	return fmt.Errorf("the list in %s is incomplete: %w; get it from running servers (paxos repair rebuild DIR --cluster FILE), "+
		"a backup or another folder, or export the readable values (paxos export DIR --skip-damaged)", s.dir, s.locatedChunk(n, damage))
}

func (s *Stopped) locatedChunk(n uint64, damage error) error {
	at, _ := s.folder.DamagedChunk(n) // the caller has an error of its own
	if at.File == "" {
		return damage
	}
	return fmt.Errorf("%w: chunk %d: %s", storage.ErrCorrupt, n, at)
}

// Salvage is Read, but continues after damage. It calls missing with the range of values in each
// unreadable chunk, or with a large value whose data is unreadable, and with the damage.
func (s *Stopped) Salvage(from uint64, each func(index uint64, payload []byte) error, missing func(first, last uint64, damage error) error) error {
	if err := s.mustBeList(); err != nil {
		return err
	}
	view, err := s.view()
	if err != nil {
		return err
	}
	var damaged uint64 // the chunk that was read last
	chunks := large.NewCache(func(n uint64) ([]byte, error) {
		damaged = n
		return s.checkedOrCopiedChunk(n)
	})
	visit := func(index uint64, e list.Entry) error {
		if e.Part {
			what := "a part of a large command of a program (docs/library/engine.md, Large commands)"
			if notes.Is(e) {
				what = fmt.Sprintf("a note of a program's engine (%s)", inspect.CommandOf(e).Note)
			}
			return fmt.Errorf("%w: %s: entry %d is %s, and only that program can read it; query a node of the program, or copy the store with paxos backup",
				storage.ErrForeign, s.dir, e.Index, what)
		}
		if s.Role() != protocol.RoleServer || !isReference(e.Payload) { // a line may look like a reference
			return each(index, e.Payload)
		}
		switch value, err := large.Value(view, chunks, e); {
		case errors.Is(err, large.ErrLost):
			return missing(index, index, fmt.Errorf("%w: value %d: %w", storage.ErrCorrupt, index, err))
		case errors.Is(err, storage.ErrCorrupt):
			return missing(index, index, s.locatedChunk(damaged, err))
		case err != nil:
			return err
		default:
			return each(index, value)
		}
	}
	for {
		var ended error
		err := view.ReadValues(from, chunks, func(index uint64, e list.Entry) error {
			from, ended = index+1, visit(index, e)
			return ended
		})
		if ended != nil || !errors.Is(err, storage.ErrCorrupt) {
			return err
		}
		if next := view.ValuesBefore(damaged + 1); next > from { // otherwise the chunk has only fragments
			if err := missing(from, next-1, s.locatedChunk(damaged, err)); err != nil {
				return err
			}
			from = next
		}
	}
}

// Whose returns the identity of the store in a folder. It comes from the file "identity" or,
// if that is missing or damaged, from the database or the log, which where then names. The
// error is storage.ErrNotFormatted if the folder contains no part of a store, and
// storage.ErrCorrupt if no part has the identity.
func Whose(dir string) (id storage.Identity, where string, err error) {
	id, err = storage.ReadIdentity(dir)
	if err == nil || errors.Is(err, fs.ErrPermission) || diskread.IsOutage(err) {
		return id, "", err
	}
	folder, openErr := inspect.Open(dir, inspect.Options{})
	switch {
	case errors.Is(openErr, storage.ErrNotFormatted):
		return id, "", err
	case openErr != nil:
		return id, "", openErr
	}
	id, found := folder.Identity()
	where = folder.Found()
	if closed := folder.Close(); closed != nil {
		return id, "", closed
	}
	if !found {
		return id, "", fmt.Errorf("%w: no readable identity in %s", storage.ErrCorrupt, dir)
	}
	return id, where, nil
}
