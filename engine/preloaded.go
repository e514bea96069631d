package engine

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"

	"paxos/internal/apply"
	"paxos/internal/discovery"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// A preloaded state is an image that stands for the list's first chunks, which never existed. No node
// can replay them, so each one that joins must fetch the image, as after a restored backup.

// checkPreloaded returns an error if the store was certainly created without the state that Options.Preloaded
// announces. This node would apply the list to that state, and all others to an empty one.
func (e *Engine) checkPreloaded(c creation) error {
	if !e.options.Preloaded || e.identity.IsNew {
		return nil
	}
	// A node that has joined may share the founder's options, and may not have fetched the image yet.
	founder := c == byPreload || slices.Contains(discovery.IDs(e.node.Status().First), e.identity.ID)
	if founder && e.node.Images().Kept == 0 { // a preloaded store never has the first chunk
		return fmt.Errorf("%w: the store in %s was created without Options.Preloaded: use an empty folder, or start with an empty machine and without the option",
			ErrWrongStore, e.options.Dir)
	}
	// This may be a restart with unchanged options, which must work. The image replaces the machine's state.
	if c == byPreload {
		e.log.Warn("ignored the preloaded state: the store exists already", "dir", e.options.Dir)
	}
	return nil
}

// maxPreloaded is the highest position of a preloaded machine. It leaves half of the list's indexes.
const maxPreloaded uint64 = 1 << 51

// preloadedChunks returns the number of chunks that a preloaded state stands for. They reach a Durable machine's
// position, so the indexes that it stores keep rising, and Restore may set that position on any node.
func preloadedChunks(m Machine) (uint64, error) {
	var position uint64
	if applied := resolve(m).Applied; applied != nil {
		position = applied()
	}
	if position > maxPreloaded {
		return 0, fmt.Errorf("%w: Options.Preloaded: Applied is %d, the limit is %d: keep the data, and set its position to 0", ErrMachine, position, maxPreloaded)
	}
	return max((position+protocol.ChunkEntries-1)/protocol.ChunkEntries, 1), nil
}

// createPreloaded creates the store, with the machine's state as its image. The store has
// its identity only when it is complete, so no cluster begins with a part of the state.
func (e *Engine) createPreloaded(ctx context.Context) error {
	chunks, err := preloadedChunks(e.options.Machine)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(e.options.Dir, 0o700); err != nil {
		return err
	}
	// The store needs the image's checksum before its pieces, and Snapshot may not repeat itself.
	spool, err := os.CreateTemp(e.options.Dir, "preloaded-")
	if err != nil {
		return err
	}
	if os.Remove(spool.Name()) != nil { // at once, so that a crash leaves no copy; Windows refuses that
		defer os.Remove(spool.Name())
	}
	defer spool.Close()
	image := storage.Image{Index: chunks * protocol.ChunkEntries}
	type size struct{ raw, encoded int }
	var sizes []size // of the pieces
	err = apply.WritePieces(ctx, e.options.Machine.Snapshot, func(p storage.Piece) error {
		image.Add(p)
		sizes = append(sizes, size{raw: p.Bytes, encoded: len(p.Data)})
		_, err := spool.Write(p.Data)
		return err
	})
	if err == nil {
		_, err = spool.Seek(0, io.SeekStart)
	}
	if err != nil {
		return fmt.Errorf("write the preloaded state to %s: %w", e.options.Dir, err)
	}
	first := list.New(list.Options{Members: list.FirstMembers([]protocol.Member{{ID: e.identity.ID, Address: e.identity.Self}})})
	first.SkipTo(image.Index)
	_, err = storage.Create(
		storage.Options{Dir: e.options.Dir, Want: storage.Identity{Cluster: e.identity.Cluster, Role: protocol.RoleServer, ID: e.identity.ID}},
		storage.Contents{
			Applied:    first.Applied(),
			Head:       first.AppendHead(nil),
			ChunkCount: chunks,
			Image:      image,
			Piece: func(n uint32) (storage.Piece, error) {
				p := storage.Piece{Number: n, Data: make([]byte, sizes[n].encoded), Bytes: sizes[n].raw}
				_, err := io.ReadFull(spool, p.Data)
				return p, err
			},
		})
	return err
}
