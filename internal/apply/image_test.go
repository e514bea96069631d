package apply

import (
	"bytes"
	"io"
	"testing"

	"paxos/internal/core/notes"
	"paxos/storage"
)

// pieceSource is a Source that has only the pieces of an image.
type pieceSource struct {
	Source
	pieces [][]byte
}

func (s *pieceSource) ImagePiece(_, n uint32) ([]byte, error) { return s.pieces[n], nil }

// A machine's snapshot may begin with bytes that its clients have chosen.
func TestASnapshotThatLooksLikeTheNotesIsRestoredWhole(t *testing.T) {
	want := (&notes.State{Term: 9}).Piece()
	var s pieceSource
	err := WritePieces(t.Context(), func(w io.Writer) error { _, err := w.Write(want); return err }, func(p storage.Piece) error {
		s.pieces = append(s.pieces, p.Data)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	r := &imageReader{ctx: t.Context(), node: &s, image: storage.Image{Pieces: uint32(len(s.pieces))}}
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, want) || r.notes.Term != 0 {
		t.Errorf("read %q, %v, and the term %d; want %q", got, err, r.notes.Term, want)
	}
}
