package node

import (
	"paxos/internal/base/rank"
	"paxos/internal/core/section"
	"paxos/protocol"
	"paxos/storage"
)

// engine contains what Server and Process have in common.
type engine struct {
	loop   *loop
	calls  *calls      // nil in an acceptor, proposer or learner
	server *serverRole // nil unless this is a list server
}

// Chunk implements list.ChunkSource for Views. If the chunk is damaged, it waits a few seconds for
// the repair. If the error is a *storage.Damage, the repair continues, and a later call may succeed.
func (e engine) Chunk(n uint64) ([]byte, error) {
	return e.read(func() ([]byte, error) { return e.loop.store.Chunk(n) })
}

// read reads a part of the store in its turn, and again after a repair.
func (e engine) read(part func() ([]byte, error)) ([]byte, error) {
	return e.loop.integrity.readRepaired(func() ([]byte, error) {
		defer e.beginRead()()
		return part()
	})
}

// beginRead is rank.Order.BeginRead for the callers of this process.
func (e engine) beginRead() (end func()) {
	if e.loop.o.servesReaders() {
		return e.loop.order.BeginRead(rank.Readers)
	}
	return e.loop.order.BeginRead(rank.Program)
}

// Sections lets a View read a part of a chunk; see section.Source.
func (e engine) Sections(at section.Place, use func(section.Section) bool) bool {
	end := e.beginRead()
	defer end()
	return e.loop.store.Reader.ReadSections(at, func(s section.Section) bool {
		end() // use may read another section
		return use(s)
	})
}

// Images returns the images of the node's store.
func (e engine) Images() storage.Images { return e.loop.store.DB.Images() }

// ImagePiece returns a piece of an image as encoded
// by list.EncodePiece, or nil if it no longer exists. Damage is handled as in Chunk.
func (e engine) ImagePiece(generation, number uint32) ([]byte, error) {
	return e.read(func() ([]byte, error) { return e.loop.store.Reader.ImagePiece(generation, number) })
}

// HoldImage keeps the newest image, and the chunks behind it, from
// being deleted while they are read. The caller must release it.
func (e engine) HoldImage() *storage.Hold { return e.loop.store.DB.Hold() }

// BeginImage starts writing an image of the caller's state machine. The
// machine must have applied the list's entries below the index that is given
// at the end. These entries need not be durable yet, because they are decided.
func (e engine) BeginImage() (*storage.ImageWriter, error) { return e.loop.store.DB.BeginImage() }

// ReportChecksum reports a checksum of the caller's state machine after the list's first index entries: at each
// multiple of protocol.ChunkEntries, and wherever the machine comes to rest.
// All list servers must report the same one; see Options.Compare.
func (e engine) ReportChecksum(index, sum uint64) {
	e.calls.mailbox.do(func(protocol.Time) {
		point := protocol.Compare{Subject: protocol.CompareMachine, At: index}
		e.loop.machine.Comparer.Report(protocol.Compared{Point: point, Sum: sum}, e.loop.machine.Output())
	})
}
