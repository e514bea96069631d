package recovery

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"paxos/internal/folder/backup"
	"paxos/internal/folder/datadir"
	"paxos/internal/folder/rebuilds"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// Source is a list that a store can be made from. It is checked in advance or while
// it is read, and damage is an error.
type Source interface {
	// About describes the source for people.
	About() string
	Cluster() protocol.ClusterID
	// Founding returns the founding that the list belongs to, or 0 if it is unknown.
	Founding() protocol.FoundingID
	// Role is the role that the list comes from. The entries of servers are values; those of the
	// multicast roles are lines as clients sent them.
	Role() protocol.Role
	// Prepare is called once before Head and Contents, after the user has consented to the plan.
	Prepare(ctx context.Context, report func(string, ...any)) error
	// Head returns the head of the list, which must not be nil.
	Head() []byte
	// Last returns an entry near the end of the list, or nil if none is available,
	// and the length of the list. The length is 0 if there is nothing to compare.
	// Last may be called before Prepare.
	Last() (index uint64, payload []byte, length uint64, err error)
	// Images returns the images that replace the front of the list, if there are any.
	Images() storage.Images
	// Whole reads everything that Contents will return after the newest image, unless it
	// was read already. The error names the damage. Whole adds to p what replaces damaged
	// parts. It may be called before Prepare.
	Whole(ctx context.Context, p *Plan) error
	// Contents returns the initial contents of a store, with the given head and image. The image is
	// one of Images, possibly with another index, or none.
	Contents(head []byte, image storage.Image) (storage.Contents, error)
	Close() error
}

// Fetcher writes a backup that a running server makes to out.
type Fetcher func(ctx context.Context, out io.Writer) error

// create makes a store from a source, and closes the source.
func create(dir string, want storage.Identity, from Source) error {
	c, err := from.Contents(from.Head(), from.Images().Newest)
	if err == nil {
		c.Founding = from.Founding()
		_, err = storage.Create(storage.Options{Dir: dir, Want: want}, c)
	}
	return errors.Join(err, from.Close())
}

// demandEmptyMachine makes the new store in dir refuse a used database of a durable state machine, if its source
// is a backup. The database may be any cluster's. A backup without an image does not show whether it has a machine.
func demandEmptyMachine(dir string, from Source) error {
	if _, isBackup := from.(*backupSource); !isBackup {
		return nil
	}
	identity, err := storage.ReadIdentity(dir)
	if err != nil {
		return err
	}
	return datadir.RefuseUsed().Write(dir, identity.Store)
}

// sizeOf returns about how many bytes a store from a source takes, or 0 if that is unknown.
func sizeOf(s Source) int64 {
	switch s := s.(type) {
	case *Stopped:
		return rebuilds.StoreBytes(s.dir)
	case *fetchedSource:
		if s.backupSource != nil {
			return sizeOf(s.backupSource)
		}
	case *backupSource:
		if info, err := s.file.Stat(); err == nil {
			return info.Size()
		}
	}
	return 0
}

// OpenBackup verifies the file of a backup and opens it as a Source.
func OpenBackup(path string) (Source, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return openBackupFile(path, file)
}

// CopyBackup is OpenBackup for a backup that can be read only once, such as one from a pipe. It
// copies the backup to an unnamed file in dir. name identifies the backup in messages.
func CopyBackup(name string, in io.Reader, dir string) (Source, error) {
	file, err := unnamedFile(dir, "paxos-backup-*")
	if err != nil {
		return nil, err
	}
	if _, err := io.Copy(file, in); err != nil {
		return nil, errors.Join(fmt.Errorf("copy the backup from %s to %s: %w", name, dir, err), file.Close())
	}
	return openBackupFile(name, file)
}

// unnamedFile creates a file in dir and removes its name, so that a crash leaves nothing behind.
func unnamedFile(dir, pattern string) (*os.File, error) {
	file, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return nil, fmt.Errorf("create a temporary file for the backup: %w", err)
	}
	if err := os.Remove(file.Name()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// openBackupFile is OpenBackup for an open file. It closes the file after an error.
func openBackupFile(path string, file *os.File) (Source, error) {
	s := &backupSource{path: path, file: file}
	_, err := file.Seek(0, io.SeekStart)
	if err == nil {
		s.header, err = backup.Verify(bufio.NewReaderSize(file, 1<<20))
	}
	if err == nil {
		err = s.rewind()
	}
	if errors.Is(err, backup.ErrCorrupt) {
		err = fmt.Errorf("%w; use another copy or another backup: a partial backup cannot be restored", err)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", path, err), file.Close())
	}
	return s, nil
}

type backupSource struct {
	path   string
	file   *os.File
	header backup.Header
	reader *backup.Reader
}

func (s *backupSource) rewind() error {
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	var err error
	s.reader, err = backup.NewReader(bufio.NewReaderSize(s.file, 1<<20))
	return err
}

func (s *backupSource) About() string {
	text := fmt.Sprintf("backup %s of %s: %s", s.path, s.header.Made.UTC().Format(time.RFC3339), s.content())
	if s.header.Role != protocol.RoleServer {
		text += fmt.Sprintf(", from its %ss", s.header.Role)
	}
	if n := s.header.Image.Index; n > 0 {
		text += fmt.Sprintf("; an image of a program's state covers the first %s entries", number(n))
	}
	if n := s.header.Front.First; n > 0 {
		text += fmt.Sprintf("; the values below %s are trimmed", number(n))
	}
	return text
}

// content describes the list in the backup.
func (s *backupSource) content() string {
	return fmt.Sprintf("%s, at instance %s, from cluster %s", countEntries(s.header.Length), s.header.Applied, s.header.Cluster)
}

// Prepare implements Source.
func (s *backupSource) Prepare(context.Context, func(string, ...any)) error { return nil }

// Last implements Source.
func (s *backupSource) Last() (uint64, []byte, uint64, error) { return lastOf(s.Head()) }

func (s *backupSource) Cluster() protocol.ClusterID { return s.header.Cluster }

func (s *backupSource) Role() protocol.Role { return s.header.Role }

func (s *backupSource) Head() []byte { return s.reader.Head() }

func (s *backupSource) Close() error { return s.file.Close() }

// Whole implements Source. OpenBackup has read everything already.
func (s *backupSource) Whole(context.Context, *Plan) error { return nil }

// Images implements Source.
func (s *backupSource) Images() storage.Images {
	return storage.Images{Newest: s.header.Image, Kept: s.header.First()}
}

func (s *backupSource) Contents(head []byte, image storage.Image) (storage.Contents, error) {
	if err := s.rewind(); err != nil {
		return storage.Contents{}, err
	}
	return storage.Contents{
		Applied: s.header.Applied, Head: head, ChunkCount: s.header.Chunks, Floor: s.header.Front.Floor,
		Chunk: func(uint64) ([]byte, error) { return s.reader.Next() },
		Image: image, Piece: func(uint32) (storage.Piece, error) { return s.reader.NextPiece() },
	}, nil
}

// lastOf returns the last value in the tail of a head, or its reference, and the number of values.
func lastOf(head []byte) (index uint64, payload []byte, length uint64, err error) {
	if head == nil {
		return 0, nil, 0, nil
	}
	s, err := list.RestoreState(head, list.Options{})
	if err != nil {
		return 0, nil, 0, err
	}
	view := s.View()
	err = view.ReadValues(max(view.ValuesBefore(view.InMemory()/protocol.ChunkEntries), view.Front().First), nil, func(i uint64, e list.Entry) error {
		index, payload = i, e.Payload
		return nil
	})
	return index, payload, view.Values(), err
}

// Fetched returns a Source that Prepare fetches from a running server into an unnamed file in
// dir, so that a crash leaves nothing behind.
func Fetched(dir string, cluster protocol.ClusterID, fetch Fetcher) Source {
	return &fetchedSource{dir: dir, cluster: cluster, fetch: fetch}
}

type fetchedSource struct {
	*backupSource
	dir     string
	cluster protocol.ClusterID
	fetch   Fetcher
}

func (s *fetchedSource) About() string { return "list from the running servers" }

func (s *fetchedSource) Cluster() protocol.ClusterID { return s.cluster }

// Whole implements Source. There is nothing to read before Prepare.
func (s *fetchedSource) Whole(context.Context, *Plan) error { return nil }

// Role implements Source.
func (s *fetchedSource) Role() protocol.Role { return protocol.RoleServer }

// Last implements Source. There is nothing to compare, because the list is the cluster's own.
func (s *fetchedSource) Last() (uint64, []byte, uint64, error) { return 0, nil, 0, nil }

func (s *fetchedSource) Close() error {
	if s.backupSource == nil {
		return nil
	}
	return s.backupSource.Close()
}

func (s *fetchedSource) Prepare(ctx context.Context, report func(string, ...any)) error {
	if err := (vfs.OS{}).MkdirAll(s.dir); err != nil {
		return err
	}
	file, err := unnamedFile(s.dir, datadir.BeforePrefix+"fetched-*")
	if err != nil {
		return err
	}
	report("fetching the list")
	if err := s.fetch(ctx, file); err != nil {
		return errors.Join(fmt.Errorf("fetch the list: %w", err), file.Close())
	}
	fetched, err := openBackupFile("the fetched list", file)
	if err != nil {
		return err
	}
	s.backupSource = fetched.(*backupSource)
	if s.header.Cluster != s.cluster {
		return errors.Join(fmt.Errorf("%w: fetched a list of cluster %s, want cluster %s", storage.ErrForeign, s.header.Cluster, s.cluster), file.Close())
	}
	report("fetched: %s", s.content())
	return nil
}

// checkRole returns an error if a role cannot use a list. The entries of a server's list are values,
// in JSON or in the format of a program. Those of the multicast roles are lines as clients sent
// them, and a proposer keeps only the sessions.
func checkRole(s Source, want protocol.Role) error {
	from := s.Role()
	switch {
	case from == protocol.RoleServer && want != protocol.RoleServer:
		return fmt.Errorf("%w: %s; this is the list of list servers, not of multicast roles", storage.ErrForeign, s.About())
	case from != protocol.RoleServer && want == protocol.RoleServer:
		return fmt.Errorf("%w: %s; this is the list of a multicast cluster: its entries are lines from clients, not values of a list server. "+
			"Export them from the role's folder (paxos export) and submit them to a new multicast cluster (paxos client), or use the list for a multicast role (paxos repair rebuild)", storage.ErrForeign, s.About())
	case from == protocol.RoleProposer && want != protocol.RoleProposer:
		return fmt.Errorf("%w: %s; a proposer keeps the sessions only; use the list of an acceptor or a learner", storage.ErrForeign, s.About())
	}
	return nil
}

// isWitness reports whether a source is the store of a witness, which has sessions and members, but no entries.
func isWitness(s Source) bool {
	store, ok := s.(*Stopped) // a backup always has entries, and may have no head before Prepare
	return ok && store.Role() == protocol.RoleServer && list.IsSessionsOnly(store.Head())
}

// refuseWitness returns an error if a source whose entries are needed is the store of a witness.
func refuseWitness(s Source) error {
	if !isWitness(s) {
		return nil
	}
	return fmt.Errorf("%w: %s; this is the store of a witness, which votes but keeps no values; use a full server or a learner", storage.ErrForeign, s.About())
}
