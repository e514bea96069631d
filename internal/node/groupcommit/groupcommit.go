package groupcommit

import (
	"slices"
	"sync"
	"time"

	"paxos/internal/sys/system"
	"paxos/protocol"
	"paxos/storage"
)

// group is what one fdatasync covers: records, and the messages that wait for them.
type group struct {
	batch   storage.Batch
	records []protocol.Record // those of the batch, if Config.Durable is set
	held    protocol.Held
}

// Config configures a Committer.
type Config struct {
	Store *storage.Store
	// Release sends messages whose records are durable.
	Release func([]protocol.Send)
	// Fail is called with the error that ended the store.
	Fail func(error)
	// Commit is Store.Commit, or a function that measures it.
	Commit func(*storage.Store, *storage.Batch) error
	// Durable, if not nil, is called with the records
	// of each group, before their messages are sent.
	Durable func([]protocol.Record)
	// Yield lets the disk goroutine run.
	Yield func()
}

// Committer is the group commit. The event loop fills one group while the disk
// goroutine commits another. When that is durable, the goroutine releases its messages
// and immediately takes the next group, without involving the loop.
// The loop never waits for the disk, so it answers heartbeats however slow that is.
type Committer struct {
	cfg           Config
	maxGroupBytes int // size of the records that fill a group, in bytes

	mu     sync.Mutex
	work   sync.Cond // a group is waiting, or closed is set
	ended  sync.Cond // a commit has ended
	next   []*group  // the groups that wait for their commit, in order; none is empty
	spare  []*group  // empty groups for reuse, at most maxSpare
	busy   bool      // a group is being committed
	done   uint64    // number of groups that were committed
	closed bool      // Run returns once no group waits
	dead   bool      // a commit has failed: no more messages are released (rule 9)

	begun *group // the group that Begin has taken for CommitNext; always nil with Run
}

// New returns a Committer. Run commits until Close; without it, the owner calls CommitNext.
func New(cfg Config) *Committer {
	c := &Committer{cfg: cfg}
	c.maxGroupBytes = min(groupBytes, int(cfg.Store.MaxBatchBytes()/2)) // one more record always fits
	c.work.L, c.ended.L = &c.mu, &c.mu
	return c
}

// Add adds records, and the messages that wait for them. It returns
// messages that need not wait, because all records before them are durable.
func (c *Committer) Add(records []protocol.Record, held protocol.Held) []protocol.Send {
	if len(records) == 0 && held.Empty() {
		return nil
	}
	free, start := c.gather(records, held)
	if start {
		// The loop is about to block in a system call that would keep the disk
		// goroutine from this processor for a while, so let that run first.
		c.cfg.Yield()
	}
	return free
}

// gather adds records and messages to a group. It returns the
// messages that can be sent immediately, and whether the disk goroutine was given work.
func (c *Committer) gather(records []protocol.Record, held protocol.Held) (free []protocol.Send, start bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	idle := !c.busy && len(c.next) == 0
	switch {
	case c.dead:
		return nil, false
	case idle && len(records) == 0:
		// Only while idle: a repeated answer has no record, but may report one that is not durable yet (rule 1).
		return held.Release(), false
	}
	if pilesUp := len(records) == 0 && c.last().held.Len() >= maxHeld; pilesUp {
		return nil, false // drop repeated answers while the disk hangs
	}
	for _, rec := range records {
		g := c.last()
		g.batch.Add(rec)
		if c.cfg.Durable != nil {
			g.records = append(g.records, rec)
		}
	}
	// The records may span groups. These are committed in order, so the last one is durable after all others.
	c.last().held.Join(held)
	c.work.Signal()
	return nil, !c.busy
}

// recycle keeps a committed group for reuse.
func (c *Committer) recycle(g *group) {
	c.busy = false
	c.done++
	c.ended.Broadcast()
	if len(c.spare) < maxSpare {
		c.spare = append(c.spare, g)
	}
}

// maxSpare limits the groups that are kept for reuse. One is filled
// while the disk commits another; large commands fill one more.
const maxSpare = 2

// Waiting returns the number of records, and of messages
// that wait for them, whose commit has not started.
func (c *Committer) Waiting() (records, messages int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, g := range c.next {
		records, messages = records+g.batch.Len(), messages+g.held.Len()
	}
	return records, messages
}

// Progress returns the number of groups that were committed, and whether another one is pending.
// A disk on which one stays pending while the number does not change hangs.
func (c *Committer) Progress() (done uint64, pending bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.done, c.busy || len(c.next) > 0
}

// Waits reports whether a group is waiting to be committed.
func (c *Committer) Waits() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.dead && (c.begun != nil || len(c.next) > 0)
}

// Begin takes the first waiting group, if there is one, as the
// disk goroutine would: later records go into the next group.
func (c *Committer) Begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.dead && c.begun == nil && len(c.next) > 0 {
		c.busy, c.begun = true, c.takeFirst()
	}
}

// CommitNext commits the group that Begin has taken, or the first waiting one.
func (c *Committer) CommitNext() {
	c.Begin()
	g := c.begun
	if g == nil {
		return
	}
	c.begun = nil
	if err := c.commit(g); err != nil {
		c.failed(err)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recycle(g)
}

// CommitAll commits all waiting groups.
func (c *Committer) CommitAll() {
	for c.Waits() {
		c.CommitNext()
	}
}

func (c *Committer) takeFirst() *group {
	g := c.next[0]
	c.next = slices.Delete(c.next, 0, 1)
	return g
}

// groupBytes limits the records of a group, in bytes: more than
// accumulate for a busy disk, and less than a segment of the log.
const groupBytes = 1 << 20

// maxHeld limits the messages without records in a group. They are
// repeated answers, which would otherwise accumulate while the disk hangs.
const maxHeld = 4096

// last returns the group to which the next record is added.
func (c *Committer) last() *group {
	if n := len(c.next); n > 0 && c.next[n-1].batch.Bytes() < c.maxGroupBytes {
		return c.next[n-1]
	}
	g := new(group)
	if n := len(c.spare); n > 0 {
		g = c.spare[n-1]
		c.spare = c.spare[:n-1]
	}
	c.next = append(c.next, g)
	return g
}

// Run is the disk goroutine. It returns after the first error,
// or when the Committer was closed and everything is durable.
func (c *Committer) Run() {
	var g *group
	var periodic system.Yielder
	for c.swap(&g) {
		if err := c.commit(g); err != nil {
			c.failed(err) // no retry: a second sync may succeed although the data is lost (rule 9)
			return
		}
		periodic.Yield() // not before the commit: the loop may have yielded so that it can begin
	}
}

// swap returns an emptied group for reuse, and waits for the next one.
func (c *Committer) swap(g **group) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if *g != nil {
		c.recycle(*g)
	}
	for len(c.next) == 0 {
		if c.closed {
			return false
		}
		c.work.Wait()
	}
	c.busy = true
	*g = c.takeFirst()
	return true
}

// commit makes a group durable and then releases its messages. This is the only place
// that enforces rule 1: nothing is released before Commit has returned without an error.
func (c *Committer) commit(g *group) error {
	if g.batch.Len() > 0 { // a group without records has only waited for those before it
		if err := c.cfg.Commit(c.cfg.Store, &g.batch); err != nil {
			return err
		}
		if c.cfg.Durable != nil {
			c.cfg.Durable(g.records)
		}
	}
	g.batch.Reset()
	g.records = g.records[:0]
	c.cfg.Release(g.held.Release())
	return nil
}

// failed marks the disk as failed, so that no more messages are released (rule 9). The
// error is reported first, because a caller that finds the disk dead, in Drain, needs it.
func (c *Committer) failed(err error) {
	c.cfg.Fail(err)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dead = true
	c.ended.Broadcast()
}

// Drain waits until everything that was added is durable, or the disk has failed.
func (c *Committer) Drain() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for !c.dead && (c.busy || len(c.next) > 0) {
		c.ended.Wait()
	}
}

// Await waits until the records that were added before the call are durable, but not longer than
// most, and not for a Committer that has failed.
func (c *Committer) Await(most time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	until := c.done + uint64(len(c.next))
	if c.busy {
		until++
	}
	if most == 0 || c.done == until {
		return
	}
	timer := time.AfterFunc(most, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		until = 0
		c.ended.Broadcast()
	})
	defer timer.Stop()
	for !c.dead && c.done < until {
		c.ended.Wait()
	}
}

// Close makes Run return once everything is durable.
func (c *Committer) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.work.Signal()
}
