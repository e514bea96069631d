package recovery

import (
	"errors"
	"fmt"

	"paxos/inspect"
	"paxos/internal/folder/datadir"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// OpenStopped opens the list of a store as a Source. It takes no lock and writes nothing. The list is that of this
// moment. If a process trims it or replaces the store meanwhile, reading fails with list.ErrTrimmed or
// inspect.ErrChanged. A caller that needs the store to stay as it is must hold its lock.
func OpenStopped(dir string) (*Stopped, error) {
	folder, err := inspect.Open(dir, inspect.Options{})
	if err != nil {
		return nil, err
	}
	saved, err := folder.OpenSaved()
	if err != nil {
		return nil, errors.Join(err, folder.Close())
	}
	verdict := datadir.Judge(vfs.OS{}, dir, saved.Identity().Store)
	state := folder.State()
	s := &Stopped{Saved: saved, folder: folder, verdict: verdict, unknown: folder.Unknown(), hidden: folder.CheckEnd(), dir: dir, images: saved.Images()}
	s.founding = storage.ReadFounding(dir, saved.Identity())
	if known := state.Known; known != state.List && known.Applied() > saved.Applied() {
		s.learned = &learnedList{applied: known.Applied(), head: known.AppendHead(nil), view: known.View()}
	}
	if err := s.readHead(); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Stopped) readHead() error {
	if s.Head() == nil {
		return nil
	}
	state, err := list.RestoreState(s.Head(), list.Options{SessionsOnly: true})
	if err == nil && state.Applied() != s.Applied() {
		err = fmt.Errorf("it is for instance %s, the checkpoint for %s", state.Applied(), s.Applied())
	}
	if err != nil {
		return fmt.Errorf("%w: head of the list in %s: %w", storage.ErrCorrupt, s.dir, err)
	}
	s.length = state.Length()
	s.front = state.Front()
	if s.images.Newest.Index == 0 && s.images.Kept > s.front.Floor {
		return s.trimDropped()
	}
	return nil
}

// trimDropped adapts the list of a member that was behind, and has dropped its chunks below a later trim.
func (s *Stopped) trimDropped() error {
	state, err := list.RestoreState(s.Head(), list.Options{})
	if err != nil {
		return err
	}
	state.TrimBelow(s.images.Kept, list.NewChunkCache(s.checkedChunk, 0))
	if s.learned == nil {
		s.learned = &learnedList{applied: state.Applied(), view: state.View()}
	}
	s.learned.head = state.AppendHead(nil)
	s.front = state.Front()
	return nil
}

// learnedList is the list after the decisions in the log.
type learnedList struct {
	applied protocol.Instance
	head    []byte
	view    list.View // has the chunks that the checkpoint lacks
}

// Applied returns the instance up to which the list is applied.
func (s Stopped) Applied() protocol.Instance {
	if s.learned == nil {
		return s.Saved.Applied()
	}
	return s.learned.applied
}

// Head implements Source. It returns nil if the store has no list.
func (s Stopped) Head() []byte {
	if s.learned == nil {
		return s.Saved.Head()
	}
	return s.learned.head
}

// ChunkCount returns the number of chunks that the head needs, numbered from 0.
func (s Stopped) ChunkCount() uint64 {
	if s.learned == nil {
		return s.Saved.ChunkCount()
	}
	return s.learned.view.Length() / protocol.ChunkEntries
}

// Chunk returns a chunk that the head needs; see storage.Saved.Chunk.
func (s Stopped) Chunk(n uint64) ([]byte, error) {
	if s.learned == nil || n < s.Saved.ChunkCount() {
		return s.Saved.Chunk(n)
	}
	return s.learned.view.EncodedChunk(nil, n)
}

// Unknown returns the reasons why the list of an intact store may lack values that its node has acknowledged or printed.
func (s Stopped) Unknown() []string { return s.unknown }

// CheckEnd returns an error if damage may hide the last values of the list.
func (s Stopped) CheckEnd() error { return s.hidden }

// CheckVerdict returns an error if the store must not take part in its cluster.
// It can be read all the same: it may have the only copy of a value.
func (s Stopped) CheckVerdict() error {
	if s.verdict.Fit() {
		return nil
	}
	return fmt.Errorf("this list may differ from the cluster's: %w", s.verdict.Err)
}

// Close implements Source.
func (s Stopped) Close() error {
	if s.folder != nil {
		_ = s.folder.Close() // nothing was written
	}
	return s.Saved.Close()
}

// lacksIdentity reports whether only the database has the identity, so that a start refuses the store.
func (s *Stopped) lacksIdentity() bool { return s.folder.Found() != "" }

// reportVerdict adds to p why the store cannot take part, if its folder shows that.
func (s *Stopped) reportVerdict(p *Plan) {
	if !s.verdict.Fit() {
		p.found("  it cannot be started: %v", s.verdict.Err)
	}
	if s.lacksIdentity() {
		p.found("  it cannot be started: the file %q is missing", datadir.Identity)
	}
}
