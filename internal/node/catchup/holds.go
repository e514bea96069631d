package catchup

import (
	"maps"
	"sync"

	"paxos/internal/core/fetch"
	"paxos/protocol"
	"paxos/storage"
)

// holds keep the chunks that peers are fetching. Under a policy, the first chunk of
// a head is trimmed by the next checkpoint, so a transfer would otherwise never succeed.
type holds struct {
	mu     sync.Mutex
	byPeer map[protocol.Peer]*hold
}

type hold struct {
	*storage.Hold
	usedAt protocol.Time
}

// maxHolds bounds the holds (rule 8). Further peers profit from those of the others.
const maxHolds = 16

// hold begins or prolongs the hold for a request. It precedes the read of a head.
func (s *Server) hold(r Request) {
	h := &s.holds
	h.mu.Lock()
	defer h.mu.Unlock()
	old, images := h.byPeer[r.From.Peer], s.cfg.Store.DB.Images()
	begins := r.Fetch.Kind == protocol.BlobHead && r.Fetch.Number == 0 && images.Kept > 0 && images.Newest.Index == 0
	switch {
	case begins && (old != nil || len(h.byPeer) < maxHolds):
		if old != nil {
			old.Release()
		}
		if h.byPeer == nil {
			h.byPeer = map[protocol.Peer]*hold{}
		}
		h.byPeer[r.From.Peer] = &hold{s.cfg.Store.DB.Hold(), s.cfg.Now()}
	case old != nil:
		old.usedAt = s.cfg.Now()
	}
}

// ReleaseIdle ends the holds of peers that have finished their transfers. It is safe for concurrent use.
func (s *Server) ReleaseIdle() {
	s.holds.mu.Lock()
	defer s.holds.mu.Unlock()
	maps.DeleteFunc(s.holds.byPeer, func(_ protocol.Peer, h *hold) bool {
		idle := s.cfg.Now().Sub(h.usedAt) >= fetch.HeadIdle
		if idle {
			h.Release()
		}
		return idle
	})
}
