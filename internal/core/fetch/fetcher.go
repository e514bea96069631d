package fetch

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"paxos/internal/base/rtt"
	"paxos/internal/base/stats"
	"paxos/protocol"
)

// FetcherConfig configures a Fetcher. Zero fields select the defaults.
type FetcherConfig struct {
	// Window limits the bytes that were requested and have not arrived,
	// so that the answers fit the socket buffer; default 48 KiB.
	Window int
	// RetryDelay is how long after the last piece the missing ones are
	// requested again; default 5 ms, doubling to MaxRetryDelay, default 200 ms.
	RetryDelay, MaxRetryDelay time.Duration
	// IdleTimeout is how long nothing new may arrive before the transfer fails; default 2 s, or 3 s if Reliable.
	// It is extended to twice the longest wait of the transfer before, up to eight times its value.
	IdleTimeout time.Duration
	// MaxHead and MaxChunk limit the size of one blob, in bytes; defaults 64 MiB and 20 MiB.
	MaxHead, MaxChunk int
	// MaxBuffered limits the chunks in memory, including those not
	// taken yet, in bytes; default 8 MiB. While none waits to be taken,
	// one more chunk is allowed, so that there is always progress.
	MaxBuffered int
	// Reliable means that the network queues what it cannot carry at once, as TCP does. Pieces
	// are then requested again after Resend, and otherwise only after rtt.LastResort.
	// Copies of up to four windows restart the IdleTimeout.
	Reliable bool
}

func (c FetcherConfig) withDefaults() FetcherConfig {
	c.Window = cmp.Or(c.Window, 48<<10)
	c.RetryDelay = cmp.Or(c.RetryDelay, 5*time.Millisecond)
	c.MaxRetryDelay = cmp.Or(c.MaxRetryDelay, 200*time.Millisecond)
	if c.Reliable {
		c.IdleTimeout = cmp.Or(c.IdleTimeout, rtt.LastResort+time.Second)
	}
	c.IdleTimeout = cmp.Or(c.IdleTimeout, 2*time.Second)
	c.MaxHead = cmp.Or(c.MaxHead, 64<<20)
	c.MaxChunk = cmp.Or(c.MaxChunk, 20<<20)
	c.MaxBuffered = cmp.Or(c.MaxBuffered, 8<<20)
	return c
}

// Blob is a complete blob with a correct CRC-32C.
type Blob struct {
	Kind   protocol.BlobKind
	Number uint64
	Data   []byte
}

const (
	maxChunksOpen         = 8  // chunks in flight at once
	maxChunksOpenReliable = 16 // the same over connections, whose round trips can be long; a chunk of numbers has 1 KiB
	maxRestarts           = 8  // of one blob, before the transfer fails
	maxRetries            = 64 // Fetches per retry
)

// Pause is how long a caller waits after each transfer, whatever its result,
// so that a peer that has nothing newer is not asked in a tight loop.
const Pause = 50 * time.Millisecond

// Fetcher fetches a checkpoint from a peer: first the newest head, then the chunks that the
// caller needs. It is a pure state machine.
//
//	Start -> TakeHead -> WantChunks -> TakeChunks ... -> Done
//
// The caller checks for heads and chunks after each Step. After a failure (Failed), the
// Fetcher does nothing until Start is called again, possibly with another peer. Pieces
// that other processes requested are used if they fit. It is not safe for concurrent use.
type Fetcher struct {
	cfg    FetcherConfig
	peer   protocol.Peer
	active bool
	err    error

	open     []*blob // in flight: the head, or chunks in ascending order
	head     *Blob   // complete, not taken
	optional *Blob   // complete or unavailable, not taken
	ready    []Blob  // complete chunks, not taken

	wanted bool        // WantChunks or WantPieces was called
	queue  []blobRange // wanted, but not opened yet
	count  stats.Work  // of the wanted blobs
	guess  int         // assumed size of a blob of unknown size, in bytes

	idle     time.Duration // IdleTimeout of this transfer
	longest  time.Duration // its longest wait for new data, including one that has timed out
	timer    rtt.Timer
	timeouts int // since the last new piece
	copied   int // bytes of pieces since then
	retryAt  protocol.Time
	failAt   protocol.Time
	tickNow  bool // chunks were taken: there may be space again

	path  rtt.Path
	timed timed
}

// NewFetcher returns a Fetcher that does nothing before Start.
func NewFetcher(cfg FetcherConfig) *Fetcher { return &Fetcher{cfg: cfg.withDefaults()} }

// Start cancels any previous transfer and requests the newest head from peer.
func (f *Fetcher) Start(now protocol.Time, peer protocol.Peer, out *protocol.Output) {
	f.reset(peer)
	f.open = append(f.open, &blob{kind: protocol.BlobHead})
	f.resetTimers(now)
	f.requestMore(now, out)
}

// StartChunk cancels any previous transfer and requests a single chunk from peer, without a head.
func (f *Fetcher) StartChunk(now protocol.Time, peer protocol.Peer, number uint64, out *protocol.Output) {
	f.reset(peer)
	f.WantChunks(now, number, number+1, out)
}

// Cancel ends the transfer, and drops what was not taken.
func (f *Fetcher) Cancel() {
	f.reset(f.peer)
	f.active = false
}

func (f *Fetcher) reset(peer protocol.Peer) {
	// On a link whose round trip exceeds the IdleTimeout, every transfer would fail.
	idle := min(max(f.cfg.IdleTimeout, 2*f.longest), 8*f.cfg.IdleTimeout)
	*f = Fetcher{cfg: f.cfg, idle: idle, peer: peer, active: true, guess: max(1, f.cfg.Window/2)}
	f.timer = rtt.Timer{Least: f.cfg.RetryDelay, Most: f.cfg.MaxRetryDelay, Reliable: f.cfg.Reliable, Costly: true}
	f.path = rtt.Path{Slack: rtt.CatchUpSlack, Shared: true}
}

// blobRange is the range of blobs of one kind from first to end-1.
type blobRange struct {
	kind       protocol.BlobKind
	first, end uint64
}

// WantChunks requests the chunks from number from up to, but not including, to: those
// of the taken head that the caller lacks. If there are none, the transfer is done.
func (f *Fetcher) WantChunks(now protocol.Time, from, to uint64, out *protocol.Output) {
	f.want(now, blobRange{protocol.BlobChunk, from, to}, out)
}

// WantPieces is WantChunks for the pieces of an image. It may be called for several ranges.
func (f *Fetcher) WantPieces(now protocol.Time, from, to uint64, out *protocol.Output) {
	f.want(now, blobRange{protocol.BlobImagePiece, from, to}, out)
}

func (f *Fetcher) want(now protocol.Time, r blobRange, out *protocol.Output) {
	if !f.active || f.wanted && r.kind == protocol.BlobChunk {
		return
	}
	f.wanted = true
	f.enqueue(r)
	f.resetTimers(now)
	f.requestMore(now, out)
}

func (f *Fetcher) enqueue(r blobRange) {
	if r.first < r.end {
		f.queue = append(f.queue, r)
		f.count.Total += r.end - r.first
	}
}

// WantAlso requests further chunks, in the same way, after those of WantChunks or WantPieces.
func (f *Fetcher) WantAlso(from, to uint64, out *protocol.Output) {
	if !f.active || !f.wanted {
		return
	}
	f.enqueue(blobRange{protocol.BlobChunk, from, to})
	f.requestMore(f.failAt.Add(-f.idle), out) // the time of that call
}

// WantOptional requests a piece of an image that the peer may lack. It
// must be taken with TakeOptional before anything else is requested.
func (f *Fetcher) WantOptional(now protocol.Time, number uint64, out *protocol.Output) {
	f.open = append(f.open, &blob{kind: protocol.BlobImagePiece, number: number})
	f.resetTimers(now)
	f.requestMore(now, out)
}

// TakeOptional returns the answer to WantOptional, once. data is nil if the peer lacks the piece.
func (f *Fetcher) TakeOptional() (data []byte, answered bool) {
	b := f.optional
	if f.optional = nil; b == nil {
		return nil, false
	}
	return b.Data, true
}

// isOptional reports whether an open blob is that of WantOptional.
func (f *Fetcher) isOptional(b *blob) bool { return b.kind == protocol.BlobImagePiece && !f.wanted }

// HeadInstance returns the instance of the head from its first piece until it is taken, and otherwise 0.
func (f *Fetcher) HeadInstance() protocol.Instance {
	switch {
	case f.head != nil:
		return protocol.Instance(f.head.Number)
	case len(f.open) > 0 && f.open[0].kind == protocol.BlobHead:
		return protocol.Instance(f.open[0].number)
	}
	return 0
}

// TakeHead returns the head when it is complete, once.
func (f *Fetcher) TakeHead() (Blob, bool) {
	if f.head == nil {
		return Blob{}, false
	}
	head := *f.head
	f.head = nil
	return head, true
}

// TakeChunks returns the chunks and pieces that were completed since the last call, in any order.
func (f *Fetcher) TakeChunks() []Blob { return f.take(len(f.ready)) }

// TakeBatch is TakeChunks for a caller that compresses one batch while it writes another. It takes about
// a third of MaxBuffered at most. Otherwise a long and a short batch would alternate, and hardly overlap.
func (f *Fetcher) TakeBatch() []Blob {
	n := 0
	for bytes := 0; n < len(f.ready) && bytes <= f.cfg.MaxBuffered/3; n++ {
		bytes += len(f.ready[n].Data)
	}
	return f.take(n)
}

func (f *Fetcher) take(n int) []Blob {
	if n == 0 {
		return nil
	}
	chunks := slices.Clone(f.ready[:n])
	f.ready = slices.Delete(f.ready, 0, n)
	f.tickNow = true
	return chunks
}

// Progress counts the chunks and pieces that are wanted, and those that have arrived.
func (f *Fetcher) Progress() stats.Work { return f.count }

// Done reports whether everything wanted was taken.
func (f *Fetcher) Done() bool {
	return f.active && f.err == nil && f.wanted && len(f.queue) == 0 && len(f.open) == 0 && len(f.ready) == 0
}

// Failed returns the error that ended the transfer, or nil.
func (f *Fetcher) Failed() error { return f.err }

// Peer returns the peer from which the checkpoint is fetched.
func (f *Fetcher) Peer() protocol.Peer { return f.peer }

// Step handles a piece.
func (f *Fetcher) Step(now protocol.Time, from protocol.Sender, m *protocol.Piece, out *protocol.Output) {
	waited := f.idle - f.failAt.Sub(now)
	if f.cfg.Reliable && from.Peer == f.peer {
		f.postpone(now, len(m.Data))
	}
	b := f.find(from.Peer, m)
	if b == nil || f.err != nil {
		return
	}
	switch {
	case m.Total == 0:
		f.onMissing(from.Peer, b)
	case !f.accepts(from.Peer, b, m):
	case b.add(m):
		f.longest = max(f.longest, waited)
		f.measure(now, b, m)
		f.resetTimers(now)
		if b.complete() {
			f.finish(b)
		}
	}
	f.requestMore(now, out)
}

// find returns the blob that a piece belongs to. Only the requested peer can
// report which head is the newest, because others may be at another instance.
// Its images are its own, too.
func (f *Fetcher) find(from protocol.Peer, m *protocol.Piece) *blob {
	if m.Kind == protocol.BlobImagePiece && from != f.peer {
		return nil
	}
	for _, b := range f.open {
		if b.kind == m.Kind && (b.number == m.Number || m.Kind == protocol.BlobHead && b.number == 0 && from == f.peer) {
			return b
		}
	}
	return nil
}

// onMissing handles the answer that the peer does not have the blob. A head
// may have been replaced by a newer one; otherwise the transfer fails.
func (f *Fetcher) onMissing(from protocol.Peer, b *blob) {
	switch {
	case from != f.peer:
	case b.kind == protocol.BlobHead && b.number != 0:
		b.number = 0
		f.restart(b)
	case f.isOptional(b):
		f.open, f.optional = nil, new(Blob)
	default:
		f.fail(fmt.Errorf("%s has no %s", f.describe(), describeBlob(b)))
	}
}

// accepts verifies that a piece belongs to the blob as described by
// its first piece, and rejects sizes beyond the limits (rule 11).
func (f *Fetcher) accepts(from protocol.Peer, b *blob, m *protocol.Piece) bool {
	if b.total != 0 && b.total == m.Total && b.sum == m.Sum {
		return true
	}
	if limit := f.limit(b.kind); uint64(m.Total) > uint64(limit) {
		if from == f.peer {
			f.fail(fmt.Errorf("%s offers %s of %d bytes, more than %d", f.describe(), describeBlob(b), m.Total, limit))
		}
		return false
	}
	if b.total != 0 {
		if from != f.peer {
			return false
		}
		if f.restart(b); f.err != nil { // the requested peer takes precedence
			return false
		}
	}
	if !f.fits(b, int(m.Total)) {
		b.asked, f.guess = 0, int(m.Total) // requested again when there is space
		return false
	}
	asked := b.asked
	b.begin(m)
	b.asked = min(asked, b.total)
	return true
}

func (f *Fetcher) limit(kind protocol.BlobKind) int {
	if kind == protocol.BlobHead {
		return f.cfg.MaxHead
	}
	return f.cfg.MaxChunk
}

// finish accepts a complete blob if its checksum is correct.
func (f *Fetcher) finish(b *blob) {
	if !b.intact() {
		f.restart(b)
		return
	}
	f.open = slices.DeleteFunc(f.open, func(o *blob) bool { return o == b })
	done := Blob{b.kind, b.number, b.data}
	switch {
	case b.kind == protocol.BlobHead:
		f.head = &done
	case f.isOptional(b):
		f.optional = &done
	default:
		f.guess = len(b.data) + len(b.data)/8 // a guess that is too short costs another round trip
		f.ready = append(f.ready, done)
		f.count.Done++
	}
}

func (f *Fetcher) restart(b *blob) {
	if b.restart(); b.restarts > maxRestarts {
		f.fail(fmt.Errorf("%s sent no intact %s in %d attempts", f.describe(), describeBlob(b), maxRestarts))
	}
}

func (f *Fetcher) fail(err error) {
	f.err = err
	f.open, f.ready, f.head = nil, nil, nil
}

func (f *Fetcher) describe() string {
	return fmt.Sprintf("checkpoint transfer: %s %d", f.peer.Role, f.peer.ID)
}

func describeBlob(b *blob) string {
	switch b.kind {
	case protocol.BlobHead:
		return "head"
	case protocol.BlobImagePiece:
		return fmt.Sprintf("piece %x of an image", b.number)
	}
	return fmt.Sprintf("chunk %d", b.number)
}
