package list

import (
	lru "container/list"
	"sync"

	"paxos/internal/core/section"
)

// ChunkCache is a ChunkSource whose chunks a View need not decode again. It keeps the most recently
// used ones, up to a limit but always at least one. It is safe for concurrent use if its source is.
type ChunkCache struct {
	source      func(n uint64) ([]byte, error)
	decodeSlots chan struct{} // semaphore for reading and decoding

	mu     sync.Mutex
	limit  int // bytes
	bytes  int
	byNum  map[uint64]*lru.Element
	recent *lru.List // of Chunk, most recently used first
}

// decoders is the maximum number of chunks that are decoded at a time. Each may take 16 MiB.
const decoders = 2

// NewChunkCache returns a cache for limit bytes of the chunks that source returns.
func NewChunkCache(source func(n uint64) ([]byte, error), limit int) *ChunkCache {
	return &ChunkCache{
		source: source, limit: limit, decodeSlots: make(chan struct{}, decoders),
		byNum: make(map[uint64]*lru.Element), recent: lru.New(),
	}
}

// WithSections returns a source that reads sections from source if that has them, and other chunks through the cache.
func (c *ChunkCache) WithSections(source ChunkSource) ChunkSource {
	sections, ok := source.(section.Source)
	if !ok {
		return c
	}
	return cacheAndSections{c, sections}
}

type cacheAndSections struct {
	*ChunkCache
	sections section.Source
}

// Sections implements section.Source. It does not ask the disk for a chunk that is in the cache.
func (c cacheAndSections) Sections(at section.Place, use func(section.Section) bool) bool {
	_, cached := c.cached(at.Chunk)
	return !cached && c.sections.Sections(at, use)
}

// Chunk implements ChunkSource.
func (c *ChunkCache) Chunk(n uint64) ([]byte, error) { return c.source(n) }

// block returns the payloads of chunk n, encoded as in protocol.Run.
func (c *ChunkCache) block(n uint64) ([]byte, error) {
	if block, ok := c.cached(n); ok {
		return block, nil
	}
	c.decodeSlots <- struct{}{}
	defer func() { <-c.decodeSlots }()
	if block, ok := c.cached(n); ok { // decoded by another request meanwhile
		return block, nil
	}
	block, err := decodeFrom(c, n, nil)
	if err != nil {
		return nil, err
	}
	c.add(Chunk{n, block})
	return block, nil
}

func (c *ChunkCache) cached(n uint64) ([]byte, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.byNum[n]
	if e == nil {
		return nil, false
	}
	c.recent.MoveToFront(e)
	return e.Value.(Chunk).Raw, true
}

func (c *ChunkCache) add(ch Chunk) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNum[ch.Number] != nil {
		return
	}
	c.byNum[ch.Number] = c.recent.PushFront(ch)
	c.bytes += len(ch.Raw)
	for c.bytes > c.limit && c.recent.Len() > 1 {
		old := c.recent.Remove(c.recent.Back()).(Chunk)
		delete(c.byNum, old.Number)
		c.bytes -= len(old.Raw)
	}
}
