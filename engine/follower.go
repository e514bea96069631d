package engine

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/apply"
	"paxos/internal/core/notes"
)

// followed is the part of a node that a Follower uses: the list and the store.
type followed = apply.Source

// Follower is plumbing for the simulator; programs do not need it. It is the part of an Engine that
// passes the list to the Machine and keeps its images, without the goroutine, for code that drives
// a node.Process itself. It is not safe for concurrent use.
type Follower struct {
	r     *apply.Reader
	notes *notes.State // nil: none were reported
}

// FollowerOptions is plumbing for the simulator: it configures a Follower.
type FollowerOptions struct {
	Machine Machine
	// SnapshotBytes is Options.SnapshotBytes, without a default.
	SnapshotBytes int64
	// PieceBytes is the maximum size of a piece of an image, 1 to list.MaxRawPiece bytes.
	PieceBytes int
	// Report, if not nil, receives the checksums of a Checksummer. A node.Process can.
	Report interface{ ReportChecksum(index, sum uint64) }
	// Reach replaces large.Reach, if it is not 0. It must be the same on all nodes.
	Reach uint64
}

// Follow is plumbing for the simulator. It returns a Follower of a node (a node.Process,
// or a wrapper of one), which has not applied anything yet.
func Follow(node followed, o FollowerOptions) *Follower {
	options := apply.Options{
		Machine:       resolve(o.Machine),
		Log:           hclog.NewNullLogger(),
		SnapshotBytes: o.SnapshotBytes,
		PieceBytes:    o.PieceBytes,
		Reach:         o.Reach,
	}
	if o.Report != nil {
		options.Report = o.Report.ReportChecksum
	}
	f := new(Follower)
	options.OnNotes = func(s notes.State) { f.notes = &s }
	f.r = apply.New(options)
	f.r.Attach(node, nil)
	return f
}

// Notes returns the term and the metadata at the machine's position. found is
// false until the Follower has met a claim, metadata or an image, or has recalled them.
func (f *Follower) Notes() (term uint64, metadata map[NodeID]string, found bool) {
	if f.notes == nil {
		return 0, nil, false
	}
	return f.notes.Term, f.notes.Metadata, true
}

// WriteInBackground makes the Follower use the snapshots of a Snapshotter, and not Machine.Snapshot.
// run must run write, whose error must end the process, beside CatchUp, and return a function that
// waits until write has returned.
func (f *Follower) WriteInBackground(run func(write func() error) (wait func())) {
	f.r.WriteInBackground(run)
}

// CatchUp applies everything that the list currently contains, and writes an image whenever
// one is due. If the list no longer contains the next command, the machine is first restored
// from an image. After a *storage.Damage, CatchUp is called again when the node may have
// repaired the part. After any other error, CatchUp must not be called again, and the process must end:
// with ErrStopped because ctx has ended, otherwise because of that error (rule 9).
func (f *Follower) CatchUp(ctx context.Context) error { return f.r.CatchUp(ctx) }

// Next returns the index of the list entry that the machine applies next.
func (f *Follower) Next() uint64 { return f.r.Next() }
