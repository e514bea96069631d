package repair

import (
	"time"

	"github.com/hashicorp/go-hclog"

	"paxos/internal/base/rtt"
	"paxos/internal/core/fetch"
	"paxos/internal/node/catchup"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
	"paxos/vfs"
)

// Config configures a Repairer. Its functions are called by the event loop, except for Encode.
type Config struct {
	Store *storage.Store
	Queue *Queue
	Log   hclog.Logger
	// Fetcher is used for nothing else. The caller passes it the pieces that arrive from trusted peers.
	Fetcher *fetch.Fetcher
	// Out receives the requests to peers.
	Out *protocol.Output
	// Peers returns the processes that keep the list.
	Peers func() []protocol.Peer
	// Decided returns the highest instance that may be decided. It is nil if the process cannot use images.
	Decided func() protocol.Instance
	// Encode compresses a chunk, within Work.Run.
	Encode func(dst, raw []byte) []byte
	// Checkpoint requests a checkpoint that replaces all of the log so far.
	Checkpoint func()
	// Repaired is called after each repair.
	Repaired func()
	// Rereads are repeated until they finish.
	Rereads []Reread
}

// Repairer repairs the parts in a Queue. It belongs to the event loop, and has no clock or goroutine.
type Repairer struct {
	Config
	receiver catchup.Receiver // used only within Work.Run

	entry    *entry // whose round is in progress; nil: none is
	asked    int    // peers in this round
	favorite int    // index of the peer that is asked first: the last one that has helped
	transfer uint64 // number of the last request to a peer
	fetching bool
	image    *storage.Image // the peer's, if it is being fetched

	rereads rereads

	work    *Work // not taken yet
	working bool  // there is work that is not done
}

// Work is a step of a repair that uses the disk.
type Work struct {
	// Run does the step, outside the event loop. An error has ended the store.
	Run  func() error
	then func(now protocol.Time)
}

// The pause after a round that has failed doubles from the first to the second of these.
const firstPause, longestPause = 200 * time.Millisecond, 10 * time.Second

// New returns a Repairer.
func New(c Config) *Repairer {
	return &Repairer{
		Config:   c,
		receiver: catchup.Receiver{Store: c.Store},
		rereads:  rereads{waiting: c.Rereads, at: protocol.Time(0).Add(firstRereadPause)},
	}
}

// Turn continues the current round, or begins one that is due.
func (r *Repairer) Turn(now protocol.Time) {
	if r.idle() {
		r.reread(now)
	}
	if r.idle() {
		if e, at := r.Queue.next(); e != nil && at <= now {
			r.begin(now, e)
		}
	}
	if r.fetching {
		r.Fetcher.Tick(now, r.Out)
	}
	if r.fetching && !r.working {
		r.takeFetched(now)
	}
}

// idle reports whether neither a round nor a Reread is in progress.
func (r *Repairer) idle() bool { return r.entry == nil && !r.working }

// Deadline returns when the next Turn is needed if nothing else happens, or 0 if none is.
func (r *Repairer) Deadline() protocol.Time {
	if r.idle() {
		switch e, at := r.Queue.next(); {
		case len(r.rereads.waiting) > 0 && (e == nil || r.rereads.at < at):
			return r.rereads.at
		case e != nil:
			return max(at, 1)
		}
	}
	if at, ok := r.Fetcher.Deadline(); ok && r.fetching {
		return max(at, 1)
	}
	return 0
}

// Busy reports whether there is anything that the Repairer has not given up.
func (r *Repairer) Busy() bool {
	e, _ := r.Queue.next()
	return e != nil || len(r.rereads.waiting) > 0
}

// TakeWork returns the next step for the disk, once, or nil. Done must be called after it has run.
func (r *Repairer) TakeWork() *Work {
	w := r.work
	r.work = nil
	return w
}

// Done continues after a step.
func (r *Repairer) Done(now protocol.Time, w *Work) {
	r.working = false
	w.then(now)
}

func (r *Repairer) do(run func() error, then func(now protocol.Time)) {
	r.work, r.working = &Work{Run: run, then: then}, true
}

// begin begins a round. A part that has waited is read again first: a block may have become
// readable, a journal may have been replayed, or the last round has requested a checkpoint.
func (r *Repairer) begin(now protocol.Time, e *entry) {
	r.entry = e
	r.asked = 0
	if e.rounds == 0 && e.Kind != storage.PartCheckpoint {
		r.replace(now)
		return
	}
	intact := false
	r.do(func() error {
		err := r.Store.DB.Check(e.Part)
		intact = err == nil
		if storage.IsDamage(err) || vfs.TooManyFiles(err) {
			return nil
		}
		return err
	}, func(now protocol.Time) {
		switch {
		case !intact:
			r.replace(now)
		case e.Kind == storage.PartCheckpoint:
			r.succeed("memory")
		default:
			r.succeed("the disk")
		}
	})
}

// replace looks for another copy of the part.
func (r *Repairer) replace(now protocol.Time) {
	switch e := r.entry; {
	case !r.Queue.writable(e):
		r.endRound(now, false)
	case e.Kind == storage.PartCheckpoint:
		r.Checkpoint()
		r.endRound(now, false)
	case e.Kind == storage.PartImage:
		r.shed(r.askNextPeer)
	default: // peers come first, because shedding a chunk also costs the older image
		r.askNextPeer(now)
	}
}

// shed gives up the part if the store's images make it unnecessary, and continues with otherwise if not.
func (r *Repairer) shed(otherwise func(now protocol.Time)) {
	part, shed := r.entry.Part, false
	r.do(func() (err error) {
		if err = r.receiver.DropImage(); err == nil { // of a transfer that has failed
			shed, err = r.Store.DB.Shed(part)
		}
		return err
	}, func(now protocol.Time) {
		if shed {
			r.succeed("another image")
		} else {
			otherwise(now)
		}
	})
}

// askNextPeer begins a transfer, or ends the round if all peers were asked.
func (r *Repairer) askNextPeer(now protocol.Time) {
	r.fetching, r.image = false, nil
	peers := r.Peers()
	if r.asked >= len(peers) {
		r.shed(func(now protocol.Time) { r.endRound(now, len(peers) == 0) })
		return
	}
	if r.asked > 0 {
		r.favorite++
	}
	peer := peers[r.favorite%len(peers)]
	r.asked, r.transfer, r.fetching = r.asked+1, r.transfer+1, true

	// Peers with images may have dropped a chunk, so every other round looks for an image that covers it.
	if r.entry.Kind == storage.PartChunk && (r.Decided == nil || r.entry.rounds%2 == 0) {
		r.Fetcher.StartChunk(now, peer, r.entry.Number, r.Out)
	} else {
		r.Fetcher.Start(now, peer, r.Out)
	}
}

// takeFetched handles what the current transfer has delivered.
func (r *Repairer) takeFetched(now protocol.Time) {
	if head, ok := r.Fetcher.TakeHead(); ok {
		if r.image = r.usefulImage(head.Data); r.image == nil {
			r.askNextPeer(now)
			return
		}
		r.Fetcher.WantPieces(now, catchup.PieceNumber(r.image.Generation, 0), catchup.PieceNumber(r.image.Generation, r.image.Pieces), r.Out)
	}
	switch blobs := r.Fetcher.TakeChunks(); {
	case r.Fetcher.Failed() != nil:
		r.askNextPeer(now)
	case len(blobs) > 0 && r.image == nil:
		r.replaceChunk(storage.Chunk{Number: blobs[0].Number, Data: blobs[0].Data})
	case len(blobs) > 0 || r.Fetcher.Done():
		r.storeImage(blobs, r.Fetcher.Done())
	}
}

// usefulImage returns the image that a peer's head announces, if it can replace the damaged part.
func (r *Repairer) usefulImage(data []byte) *storage.Image {
	head, peer, found := catchup.SplitTrailer(data)
	applied, length, err := list.PeekHead(head)
	if !found || err != nil || r.Decided == nil || peer.Check(length/protocol.ChunkEntries) != nil ||
		peer.Image.Index > catchup.MostEntries(applied, r.Decided(), length) {
		return nil
	}
	covered := peer.Image.Index / protocol.ChunkEntries
	if r.entry.Kind == storage.PartChunk && r.entry.Number >= min(covered, peer.Kept) || covered < r.Store.DB.Images().Kept {
		return nil // the peer still has the chunk, or its image would leave a gap here
	}
	return &peer.Image
}

func (r *Repairer) replaceChunk(c storage.Chunk) {
	var rejected error
	r.fetching = false
	r.do(func() (err error) {
		rejected, err = r.receiver.Replace(c, r.Encode)
		return err
	}, func(now protocol.Time) {
		if rejected != nil {
			r.reject(now, rejected)
		} else {
			r.succeed(r.peerName())
		}
	})
}

// storeImage writes pieces of the peer's image, and names the image after the last ones.
func (r *Repairer) storeImage(blobs []fetch.Blob, last bool) {
	_, pieces := catchup.Parts(blobs)
	transfer, image := r.transfer, r.image
	var rejected error
	r.fetching = !last
	r.do(func() (err error) {
		if rejected, err = r.receiver.PutPieces(transfer, pieces); rejected != nil || err != nil || !last {
			return err
		}
		if rejected = r.receiver.Complete(transfer, image); rejected != nil {
			return nil
		}
		return r.receiver.TakeImage().Adopt(image.Index)
	}, func(now protocol.Time) {
		if rejected != nil {
			r.reject(now, rejected)
		} else if last {
			r.shed(r.askNextPeer)
		}
	})
}

func (r *Repairer) reject(now protocol.Time, why error) {
	r.Log.Warn("a peer's copy of a damaged part was not used", "part", r.entry.Part.String(), "peer", r.peerName(), "error", why)
	r.askNextPeer(now)
}

func (r *Repairer) peerName() string {
	peer := r.Fetcher.Peer()
	return peer.Role.String() + " " + peer.ID.String()
}

func (r *Repairer) succeed(from string) {
	r.Log.Info("repaired a damaged part of the store", "part", r.entry.Part.String(), "from", from)
	r.Queue.remove(r.entry)
	r.entry, r.image = nil, nil
	r.Repaired()
}

// endRound ends a round that has failed. alone is set if there was no peer to ask.
func (r *Repairer) endRound(now protocol.Time, alone bool) {
	pause := rtt.BackOff(firstPause, longestPause, r.entry.rounds)
	r.Queue.failed(r.entry, now.Add(pause), alone)
	r.entry = nil
}
