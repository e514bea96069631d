package learner

import (
	"paxos/internal/base/scratch"
	"paxos/protocol"
)

// cache keeps the values of the most recently delivered instances, to answer other processes.
//
// It holds limit bytes. Decisions that this process has not yet checkpointed durably are
// otherwise available only from the log, so they stay until the cache is twice as large.
// After that, peers must wait for the next checkpoint.
type cache struct {
	values  scratch.Ring[protocol.Value]
	first   protocol.Instance // the oldest one cached
	next    protocol.Instance // one past the newest
	durable protocol.Instance // checkpointed up to here
	bytes   int
	limit   int
}

// cacheCost returns the size at which a value counts towards the limit, in bytes.
func cacheCost(v protocol.Value) int { return len(v) + 64 }

func newCache(limit int, applied protocol.Instance) cache {
	return cache{first: applied + 1, next: applied + 1, durable: applied, limit: limit}
}

// get returns the value of instance i, if it is cached.
func (c *cache) get(i protocol.Instance) (protocol.Value, bool) {
	if i < c.first || i >= c.next {
		return nil, false
	}
	return *c.values.At(i), true
}

// push adds the value of the next instance.
func (c *cache) push(v protocol.Value) {
	c.next++
	if c.limit == 0 {
		c.first = c.next
		return
	}
	c.values.Cover(c.first, c.next-1, 64)
	*c.values.At(c.next - 1) = v
	c.bytes += cacheCost(v)
	c.evict()
}

func (c *cache) checkpointed(i protocol.Instance) {
	c.durable = max(c.durable, i)
	c.evict()
}

func (c *cache) evict() { c.evictTo(c.limit) }

// evictTo drops the oldest decisions until the cache has at most so many bytes, as far as they may go.
func (c *cache) evictTo(bytes int) {
	for c.bytes > bytes && c.first < c.next && (c.first <= c.durable || c.bytes > 2*c.limit) {
		slot := c.values.At(c.first)
		c.bytes -= cacheCost(*slot)
		*slot = nil
		c.first++
	}
}
