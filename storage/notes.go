package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"paxos/internal/base/crc"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/diskread"
	"paxos/protocol"
	"paxos/vfs"
)

// Notes are the small files beside the log and the database, which a store can do without. Each Save method
// is for one goroutine at a time. Only a failed SaveOutput, or a read from a volume that does not answer, ends the store.
//
// A note consists of the store's ID, because one that is left from an earlier
// store does not count, its content, and a CRC-32C of both.
type Notes struct {
	files    *storeFiles
	firstErr *firstError
}

const (
	noteHeader   = 8
	maxNoteBytes = 4 << 10
)

// read returns the content of a note, or nil if there is no valid one.
func (n *Notes) read(name string) []byte {
	content, _ := n.load(name)
	return content
}

// load returns the content of a note, nil if this store has none, or why it cannot be read.
// A volume that does not answer ends the store.
func (n *Notes) load(name string) ([]byte, error) {
	path := filepath.Join(n.files.dir, name)
	data, err := readFile(n.files.fs, path, maxNoteBytes)
	end := len(data) - sumBytes
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case diskread.IsOutage(err): // the store must not continue as if it had no such note
		return nil, n.firstErr.fail("read a note", err)
	case err != nil:
		return nil, err
	case end < noteHeader || binary.LittleEndian.Uint32(data[end:]) != crc.Of(data[:end]):
		return nil, fmt.Errorf("%w: %s: wrong checksum", ErrCorrupt, path)
	case n.files.identity.Store != 0 && binary.LittleEndian.Uint64(data) != uint64(n.files.identity.Store):
		return nil, nil
	}
	return data[noteHeader:end], nil
}

func (f *storeFiles) writeNote(name string, content []byte) error {
	return vfs.Replace(f.fs, filepath.Join(f.dir, name), f.encodeNote(content))
}

func (f *storeFiles) encodeNote(content []byte) []byte {
	b := append(binary.LittleEndian.AppendUint64(nil, uint64(f.identity.Store)), content...)
	return binary.LittleEndian.AppendUint32(b, crc.Of(b))
}

// Features returns what the other members last reported to support, or nil if no such note can be read.
func (n *Notes) Features() []byte { return n.read(datadir.Features) }

// SaveFeatures makes the note durable.
func (n *Notes) SaveFeatures(content []byte) error {
	return n.files.writeNote(datadir.Features, content)
}

// Output returns an index of the list that a learner's output has reached, and whether the output has
// ever begun. If the note is damaged or unreadable, it proves only that, and lost is the reason.
func (n *Notes) Output() (reached uint64, begun bool, lost error) {
	content, err := n.load(datadir.Output)
	if len(content) != binary.Size(reached) {
		return 0, err != nil, err
	}
	return binary.LittleEndian.Uint64(content), true, nil
}

// SaveOutput makes the note durable. An error is permanent (rule 9).
func (n *Notes) SaveOutput(reached uint64) error {
	if err := n.firstErr.get(); err != nil {
		return err
	}
	if err := vfs.RetryTooManyFiles(func() error { return n.files.writeNote(datadir.Output, appendFixed(nil, reached)) }); err != nil {
		return n.firstErr.fail("save the position of the output", err)
	}
	return nil
}

// Founding returns a list server's vote for the founding, or zero if there is none. The note has the id (8 bytes),
// and the round (8), proposer (4) and incarnation (8) of the ballot. Earlier releases ignore it.
func (n *Notes) Founding() (v protocol.FoundingVote, err error) {
	content, err := n.load(datadir.Founding)
	if content != nil {
		_, err = binary.Decode(content, binary.LittleEndian, &v)
	}
	return v, err
}

// SaveFounding makes the note durable.
func (n *Notes) SaveFounding(v protocol.FoundingVote) error {
	content, err := binary.Append(nil, binary.LittleEndian, v)
	if err != nil {
		return err
	}
	return n.files.writeNote(datadir.Founding, content)
}

// ReadFounding returns the founding that the store id in dir belongs to, or 0 if that is unknown.
// The zero Identity stands for the store that has written the note.
func ReadFounding(dir string, id Identity) protocol.FoundingID {
	vote, _ := newStore(Options{FS: vfs.OS{}, Dir: dir}, id).Notes.Founding() // zero if the note is damaged
	return vote.Decided()
}

// Sightings returns how far the stores of the voters have come, or nil if no such note can be read.
func (n *Notes) Sightings() []protocol.Sighting {
	content := n.read(datadir.Sightings)
	list := make([]protocol.Sighting, len(content)/binary.Size(protocol.Sighting{}))
	if _, err := binary.Decode(content, binary.LittleEndian, list); err != nil || len(list) == 0 {
		return nil
	}
	return list
}

// SaveSightings overwrites the note without a sync, because a busy store calls it several times a
// second. A power failure can leave older sightings, or none.
func (n *Notes) SaveSightings(list []protocol.Sighting) error {
	path := filepath.Join(n.files.dir, datadir.Sightings)
	file, err := n.files.fs.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = n.files.fs.Create(path)
	}
	if err != nil {
		return err
	}
	note := n.files.encodeNote(appendFixed(nil, list))
	if _, err = file.WriteAt(note, 0); err == nil {
		err = file.Truncate(int64(len(note)))
	}
	return errors.Join(err, file.Close())
}

// Scrub is the progress of the scrubber, which reads a store in the background to find damage early.
type Scrub struct {
	Running bool // a pass has begun, and has not ended

	// The pass continues with these, and leaves out what was written after it had begun.
	Generation, LastGeneration, Piece uint32
	Chunk, Chunks                     uint64

	Ended   int64  // Unix time in nanoseconds at which the last full pass ended; 0: none has
	Repairs uint64 // in the life of the store
}

// Scrub returns the progress that was saved last, or the zero Scrub if there is none that can be read.
// Nothing depends on it: without it, a pass begins again.
func (n *Notes) Scrub() Scrub {
	var progress Scrub
	if _, err := binary.Decode(n.read(datadir.Scrub), binary.LittleEndian, &progress); err != nil {
		return Scrub{}
	}
	return progress
}

// SaveScrub makes the progress durable.
func (n *Notes) SaveScrub(progress Scrub) error {
	return n.files.writeNote(datadir.Scrub, appendFixed(nil, progress))
}

// countRepair counts a repair of a store that is not open yet. It precedes
// the last step of the repair, so that a crash cannot hide a failing disk.
func (n *Notes) countRepair() {
	progress := n.Scrub()
	progress.Repairs++
	_ = n.SaveScrub(progress) // the repair matters more than its count
}

// MarkDiverged makes Open refuse this store from now on. Otherwise a supervisor that
// restarts the server would bring the wrong state back.
func (n *Notes) MarkDiverged() error { return n.mark(datadir.DivergedFile) }

// MarkOutdated makes Open refuse this store from now on. Otherwise it would
// vote after a restart, if the peer that has seen more of it is down by then.
func (n *Notes) MarkOutdated() error { return n.mark(datadir.OutdatedFile) }

// mark writes a file with the store's identity, which has no effect on a later store in the same folder.
func (n *Notes) mark(name string) error {
	return vfs.Replace(n.files.fs, filepath.Join(n.files.dir, name), n.files.identity.encode())
}
