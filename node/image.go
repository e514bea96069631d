package node

import "paxos/storage"

// engine contains what Server and Process have in common.
type engine struct{ r *runner }

// Chunk implements list.ChunkSource for Views.
func (e engine) Chunk(n uint64) ([]byte, error) { return e.r.store.Chunk(n) }

// Images returns the images of the node's store.
func (e engine) Images() storage.Images { return e.r.store.Images() }

// ImagePiece returns a piece of an image as encoded
// by list.EncodePiece, or nil if it no longer exists.
func (e engine) ImagePiece(generation, number uint32) ([]byte, error) {
	return e.r.store.ImagePiece(generation, number)
}

// HoldImage keeps the newest image, and the chunks behind it, from
// being deleted while they are read. The caller must release it.
func (e engine) HoldImage() *storage.Hold { return e.r.store.Hold() }

// BeginImage starts writing an image of the caller's state machine. The
// machine must have applied the list's entries below the index that is given
// at the end. These entries need not be durable yet, because they are decided.
func (e engine) BeginImage() (*storage.ImageWriter, error) { return e.r.store.BeginImage() }

// Fail stops the server as a failed disk does. Stop returns the reason.
func (s *Server) Fail(reason error) { s.r.failure.fail(reason) }

// ownImage is the newest image of this node.
type ownImage struct {
	generation uint32
	digests    []byte // nil: it has none
}

func (r *runner) ownDigests() ownImage {
	generation := r.store.Images().Newest.Generation
	digests, _ := r.store.ImagePiece(generation, storage.DigestsPiece) // an error ends the store, and so the node
	return ownImage{generation, digests}
}
