package recovery

import (
	"errors"
	"fmt"

	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// The store of a program with a state machine (package engine) may have images of the
// program's state, which replace the front of the list (storage/image.go). A store that is
// made from one must meet these conditions:
//
//   1. The image and the chunks come from the same store. Images of the same state may differ
//      between stores, so their pieces must not be mixed.
//   2. The list has at least as many entries as the image covers. Otherwise the next command would
//      get the index of a command that the image contains, and be skipped.
//   3. The entries after the image's index are those that come next in that state. This is
//      uncertain if entries between the checkpoint and the image come from votes. The plan reports this.
//
// Images are written independently of checkpoints, so an image may be ahead of the list in
// the last checkpoint. Everything that it covers was decided, because only decided
// commands are applied to a state machine.

// imageFor returns the image for a list that begins a new cluster, or none if there is none, and
// adds the consequences to p. saved is the length of the list in the checkpoint; votes may have
// been applied to s since. The newest image is never dropped in favor of votes, because what it
// covers was decided, and the votes may not have been. Entries from votes follow the image.
func imageFor(p *Plan, image storage.Image, saved uint64, s *list.State) storage.Image {
	switch {
	case image.Index > s.Length():
		p.step("continue from the image of the program's state, which covers %s entries, more than the list. All of these were decided, so "+
			"losses reported for their votes do not apply. The sessions are those of the first %s entries: a repeated request that only the image has is executed again",
			number(image.Index), number(s.Length()))
		image.Index = (image.Index + protocol.ChunkEntries - 1) / protocol.ChunkEntries * protocol.ChunkEntries
		s.SkipTo(image.Index)
	case image.Index > saved:
		p.lose("the guarantee that each command is applied once, for commands around entry %s: the image of the program's state covers that many decided entries, but the checkpoint has only %s, "+
			"and the positions of the others come from votes. If a different value was decided, a command may be missing or applied twice", number(image.Index), number(saved))
	}
	if image.Index > 0 {
		p.step("use the image of the program's state (%s bytes) in place of the first %s entries, which are not in the list", number(image.Bytes), number(image.Index))
	}
	return image
}

// preferImage selects another store if its image covers more entries than the selected list
// has with all votes applied, because what an image covers was decided. If the selected
// list is long enough only because of votes, preferImage adds the risk to p: the image of
// another store cannot be used in this one.
func (s *Survivors) preferImage(p *Plan) error {
	most := s.best
	for i, store := range s.stores {
		if store.imageError == nil && store.trust() >= s.stores[most].trust() && store.Images().Newest.Index > s.stores[most].Images().Newest.Index {
			most = i
		}
	}
	best, _ := s.Best()
	index, known := s.stores[most].Images().Newest.Index, max(best.Length(), best.Images().Newest.Index)
	if index <= known {
		return nil
	}
	state, err := list.RestoreState(best.Head(), list.Options{})
	if err != nil {
		return err
	}
	s.votes.applyTo(state, best, !s.DropVotes)
	if index > state.Length() {
		s.best = most
		return nil
	}
	p.lose("the decided values of entries %s to %s, if the votes there are for different values: the image in %s covers them, while the longer list in %s has only votes",
		number(known), number(index-1), s.stores[most].dir, best.dir)
	return nil
}

// mustBeList returns an error if the store has no entries, or an image replaces the front of its list.
func (s *Stopped) mustBeList() error {
	if s.Role() == protocol.RoleProposer {
		return fmt.Errorf("%s: %w; a proposer keeps no list, so name the folder of an acceptor or a learner", s.dir, list.ErrSessionsOnly)
	}
	n := s.Images().Newest.Index
	if n == 0 {
		return refuseWitness(s)
	}
	return fmt.Errorf("%w: %s: an image of a program's state replaces the first %d entries (docs/library/engine.md, Images), and only that program can read it; query a node of the program, or copy the store with paxos backup",
		storage.ErrImages, s.dir, n)
}

// piece returns a piece of an image after checking it.
func (s *Stopped) piece(i storage.Image, n uint32) (storage.Piece, error) {
	data, err := s.Piece(i, n)
	if err != nil {
		return storage.Piece{}, err
	}
	if s.raw, err = list.DecodePiece(s.raw[:0], data); err != nil {
		return storage.Piece{}, fmt.Errorf("%w: piece %d of image %d in %s: %w", storage.ErrCorrupt, n, i.Generation, s.dir, err)
	}
	return storage.Piece{Number: n, Data: data, Bytes: len(s.raw)}, nil
}

// Images are read before the user consents to anything: if the newest one is damaged, the previous
// one and the list after it may be intact.

// Settle reads the images of the store. If the newest one is damaged, Settle replaces it with the
// previous one, or with the list from its first entry, provided that the list after it was kept. It
// adds to p what it did and what is lost. If there is no replacement, the error names the damage.
func (s *Stopped) Settle(p *Plan) error {
	damaged := s.images.Newest
	if err := s.settle(p); err != nil {
		return err
	}
	if s.images.Newest != damaged && damaged.Index > s.length {
		p.lose("the decided values of entries %s to %s: the list in %s is shorter, and the image that covers them is damaged",
			number(s.length), number(damaged.Index-1), s.dir)
	}
	return nil
}

// settle is Settle for callers that get the lost entries from other nodes.
func (s *Stopped) settle(p *Plan) error {
	named := s.images
	damage := s.readImage(named.Newest)
	if !errors.Is(damage, storage.ErrCorrupt) {
		return damage
	}
	before := s.readImage(named.Before)
	instead := ""
	switch {
	case named.Before.Index > 0 && named.Before.Index/protocol.ChunkEntries >= named.Kept && before == nil:
		s.images = storage.Images{Newest: named.Before, Kept: named.Kept}
		instead = fmt.Sprintf("the previous image is used, which covers %s entries, and the list after it", number(named.Before.Index))
	case named.Kept == 0:
		s.images = storage.Images{}
		instead = "the complete list is used; the store still belongs to a program with a state machine: start that program on it, not a list server"
	default:
		s.imageError = fmt.Errorf("the list in %s is unusable: no intact image of the program's state covers the removed entries; "+
			"use another node's folder, a running node, or an older backup: %w", s.dir, errors.Join(damage, before))
		return s.imageError
	}
	p.found("the newest image of the program's state in %s, which covers %s entries, is damaged: %v; %s", s.dir, number(named.Newest.Index), damage, instead)
	return nil
}

// readImage reads and checks the pieces of an image, if there is one.
func (s *Stopped) readImage(image storage.Image) error {
	var found storage.Image
	for n := range image.Pieces {
		piece, err := s.piece(image, n)
		if errors.Is(err, storage.ErrCorrupt) { // add the file and offset, if they can be found
			if at, _ := s.folder.Piece(image.Generation, n); at.File != "" {
				return fmt.Errorf("%w (%s)", err, at)
			}
		}
		if err != nil {
			return err
		}
		found.Add(piece)
	}
	if !found.SamePieces(image) {
		return fmt.Errorf("%w: checksum mismatch in the pieces of image %d in %s", storage.ErrCorrupt, image.Generation, s.dir)
	}
	return nil
}
