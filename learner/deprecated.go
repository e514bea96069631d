package learner

import (
	"paxos/internal/core/fetch"
	"paxos/protocol"
)

// Names that moved.

// Fetcher has moved to an internal package.
//
// Deprecated: it is not for use outside this module.
type Fetcher = fetch.Fetcher

// FetcherConfig belongs to Fetcher.
//
// Deprecated: it is not for use outside this module.
type FetcherConfig = fetch.FetcherConfig

// Blob belongs to Fetcher.
//
// Deprecated: it is not for use outside this module.
type Blob = fetch.Blob

// NewFetcher belongs to Fetcher.
//
// Deprecated: it is not for use outside this module.
func NewFetcher(cfg FetcherConfig) *Fetcher { return fetch.NewFetcher(cfg) }

// Pieces belongs to Fetcher.
//
// Deprecated: it is not for use outside this module.
func Pieces(kind protocol.BlobKind, number uint64, data []byte, sum uint32, request *protocol.Fetch, pieceBytes, budget int) []*protocol.Piece {
	return fetch.Pieces(kind, number, data, sum, request, pieceBytes, budget)
}
