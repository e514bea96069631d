package catchup

import (
	"fmt"
	"sync/atomic"
	"time"

	"paxos/internal/base/rank"
	"paxos/internal/core/fetch"
	"paxos/learner"
	"paxos/protocol"
	"paxos/storage"
)

// Request is a peer's request for a part of a checkpoint (Fetch), or for decisions that are no
// longer in memory.
type Request struct {
	From  protocol.Sender
	Fetch *protocol.Fetch // nil: decisions are requested

	Span   protocol.Span     // of the decisions
	Forgot *protocol.Trimmed // the answer if they are not in the log either
}

// Config configures a Server.
type Config struct {
	Store *storage.Store
	Order *rank.Order
	Send  func([]protocol.Send)
	Fail  func(error) // called when the store has failed
	Now   func() protocol.Time

	WindowBytes int // maximum answer to one request, less than the receiver's buffer
	PageBytes   int // maximum body of one Decided
	PieceBytes  int // maximum data of one Piece
}

// Server answers peers from the store. It runs in its own goroutine, so that a peer that
// catches up does not slow down the event loop.
type Server struct {
	cfg      Config
	requests chan Request
	heads    fetch.HeadCache
	parts    fetch.PartCache
	holds    holds
	answered atomic.Uint64 // requests for parts of checkpoints
	dropped  atomic.Uint64 // requests
	pages    atomic.Uint64 // of decisions from the log
}

// Stats contains the counters of a Server.
type Stats struct {
	Answered uint64 // requests for parts of checkpoints
	Dropped  uint64 // requests that were dropped because the queue was full
	Pages    uint64 // of decisions that were sent
	Waiting  int    // requests in the queue
}

// depth is the length of the queue. Requests beyond it are dropped, and peers
// repeat them. A learner sends up to 32 requests for decisions at once.
const depth = 64

// NewServer returns a server. Run answers requests until Close.
func NewServer(cfg Config) *Server { return &Server{cfg: cfg, requests: make(chan Request, depth)} }

// Offer queues a request, or drops it if the queue is full.
func (s *Server) Offer(r Request) {
	select {
	case s.requests <- r:
	default:
		s.dropped.Add(1)
	}
}

// Run answers requests until Close.
func (s *Server) Run() {
	var expired <-chan time.Time // a peer may have abandoned its transfer; otherwise this costs a few reads
	for {
		if len(s.parts) > 0 && expired == nil {
			expired = time.After(fetch.HeadIdle)
		}
		select {
		case r, more := <-s.requests:
			if !more {
				return
			}
			s.serve(r)
		case <-expired:
			expired = nil
			s.parts = nil
		}
	}
}

// Close makes Run return when the queue is empty. Offer must not be called again.
func (s *Server) Close() { close(s.requests) }

// Stats returns the counters. It is safe for concurrent use.
func (s *Server) Stats() Stats {
	return Stats{s.answered.Load(), s.dropped.Load(), s.pages.Load(), len(s.requests)}
}

// ServeNext answers waiting requests, if there are any. It is for an owner that does not call Run.
func (s *Server) ServeNext() {
	select {
	case r := <-s.requests:
		s.serve(r)
	default:
	}
}

// serve answers a request together with others that are waiting: a peer
// requests many small chunks, and a system call costs more than a chunk.
func (s *Server) serve(r Request) {
	var out protocol.Output
	bytes := s.answer(&out, r)
	for more := true; more && bytes < answerBytes; {
		select {
		case r, more = <-s.requests:
			if more {
				bytes += s.answer(&out, r)
			}
		default:
			more = false
		}
	}
	s.cfg.Send(out.Now)
}

// answerBytes is the size at which answers are sent, in bytes. A single answer may be larger.
const answerBytes = 256 << 10

// answer answers a request, and returns the size of the answer's data in bytes.
func (s *Server) answer(out *protocol.Output, r Request) int {
	answers := s.decisions
	if r.Fetch != nil {
		answers = s.pieces
	}
	defer s.cfg.Order.BeginRead(rank.CatchUp)()
	bytes, err := answers(out, r)
	if err != nil {
		s.cfg.Fail(fmt.Errorf("serve %s %d: %w", r.From.Role, r.From.ID, err))
	}
	return bytes
}

// pieces sends the requested part of a checkpoint, or an empty piece if it does not exist.
func (s *Server) pieces(out *protocol.Output, r Request) (bytes int, err error) {
	s.answered.Add(1)
	s.hold(r)
	b, err := s.blob(r.Fetch)
	if storage.IsDamage(err) { // answered as missing: the peer asks another one, or again after the repair
		b = fetch.NewOffer(r.Fetch.Kind, r.Fetch.Number, nil)
	} else if err != nil {
		return 0, err
	}
	for _, p := range fetch.Pieces(r.Fetch.Kind, b.Number, b.Data, b.Sum, r.Fetch, s.cfg.PieceBytes, s.cfg.WindowBytes) {
		out.SendTo(r.From.Peer, p)
	}
	return len(b.Data), nil
}

func (s *Server) blob(f *protocol.Fetch) (fetch.Offer, error) {
	switch f.Kind {
	case protocol.BlobChunk:
		return s.parts.Get(f, func() ([]byte, error) { return s.cfg.Store.Chunk(f.Number) })
	case protocol.BlobImagePiece:
		return s.parts.Get(f, func() ([]byte, error) { return s.cfg.Store.Reader.ImagePiece(pieceOf(f.Number)) })
	}
	number, data, err := s.heads.Get(s.newestHead, f.Number, s.cfg.Now())
	return fetch.NewOffer(f.Kind, number, data), err
}

// newestHead returns the newest head in the form that peers receive, with the trailer.
func (s *Server) newestHead() (protocol.Instance, []byte, error) {
	applied, head, named, err := s.cfg.Store.Reader.HeadAndImages()
	return applied, AppendTrailer(head, named), err
}

// decisions sends decided values from the log, or Trimmed if a checkpoint is needed.
func (s *Server) decisions(out *protocol.Output, r Request) (bytes int, err error) {
	decisions, err := s.cfg.Store.Reader.Decisions(r.Span, s.cfg.WindowBytes)
	if err != nil {
		return 0, err
	}
	if len(decisions) == 0 {
		out.SendTo(r.From.Peer, r.Forgot)
		return 0, nil
	}
	for _, d := range decisions {
		bytes += len(d.Value)
	}
	for _, page := range learner.Pages(decisions, r.Forgot.Applied, s.cfg.PageBytes) {
		out.SendTo(r.From.Peer, page)
		s.pages.Add(1)
	}
	if r.From.Role == protocol.RoleServer && uint64(len(decisions)) < r.Span.Len() {
		out.SendTo(r.From.Peer, &protocol.Decided{}) // the peer would wait for the rest
	}
	return bytes, nil
}
