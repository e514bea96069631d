package apply

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/core/notes"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Source is the part of a node that a Reader reads: the list and the store.
type Source interface {
	list.ChunkSource
	View() list.View
	Images() storage.Images
	ImagePiece(generation, number uint32) ([]byte, error)
	BeginImage() (*storage.ImageWriter, error)
}

// Server is the part of a running node that a Reader waits for.
type Server interface {
	Changed() <-chan struct{}
	Failed() <-chan struct{}
	Barrier(context.Context) error
}

// Turn keeps the nodes of a cluster from holding up their commands for a snapshot at the same time.
type Turn interface {
	// TakeTurn reports whether this node may go ahead. If so, EndTurn follows.
	TakeTurn(context.Context) bool
	EndTurn()
}

// Options configures a Reader.
type Options struct {
	Machine Machine
	Log     hclog.Logger
	// Dir is the folder of the store; empty if the store is simulated, and Run is not called.
	Dir string
	// ID determines the node's turn for images; 0: images are written when they are due.
	ID protocol.NodeID
	// SnapshotBytes is the minimum size of the commands between two images.
	SnapshotBytes int64
	// PieceBytes is the maximum size of a piece of an image, 1 to list.MaxRawPiece.
	PieceBytes int
	// Report, if not nil, receives the machine's checksums.
	Report func(index, sum uint64)
	// OnNotes, if not nil, is called when the term or the metadata may have changed. It must not block.
	OnNotes func(notes.State)
	// MayPass reports whether an image may reach beyond the machine's last command; nil: never.
	MayPass func() bool
	// Reach replaces large.Reach, if it is not 0.
	Reach uint64
}

// Counts contains the counters of a Reader.
type Counts struct {
	Waiting       uint64 // proposals that wait for their result
	Reads         uint64 // calls of Wait in progress
	Images        uint64 // written since the start
	ImageFailures uint64 // snapshots that failed since the start
	Restores      uint64 // images restored since the start
}

// ErrMachine is engine.ErrMachine.
var ErrMachine = errors.New("the state machine failed")

// ErrNotLeader is engine.ErrNotLeader.
var ErrNotLeader = errors.New("this node does not lead, or no longer in that term")

// ErrExited is the result of a call of the machine that does not return. It is set before the call.
var ErrExited = fmt.Errorf("%w: it has ended its goroutine, with a panic or with runtime.Goexit as in t.Fatal", ErrMachine)
