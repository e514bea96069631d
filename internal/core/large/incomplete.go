package large

import (
	"slices"

	"paxos/list"
	"paxos/protocol"
)

// Incomplete keeps count of the data in a list that a later part may still refer to. It
// may have missed entries at the beginning if no command was incomplete after them.
type Incomplete struct {
	Reach uint64 // must be set

	read uint64 // cost of all entries so far
	none uint64 // read when there was no such data
	data []data // ascending; bounded, because each part costs the size of the longest one
}

type data struct {
	index uint64
	until uint64 // it is void when read exceeds this
}

// Add adds the next entry of the list.
func (c *Incomplete) Add(e list.Entry) {
	if !e.Part {
		c.AddCommand(len(e.Payload))
		return
	}
	until := c.read + c.Reach
	c.advance(Cost(e))
	if isKind(e, kindData) {
		c.data = append(c.data, data{e.Index, until})
	} else if used := Indexes(e); len(used) > 0 {
		c.data = slices.DeleteFunc(c.data, func(d data) bool {
			_, found := slices.BinarySearch(used, d.index)
			return found
		})
	}
	if len(c.data) == 0 {
		c.none = c.read
	}
}

// AddCommand is Add for an entry of so many bytes that is not a part.
func (c *Incomplete) AddCommand(bytes int) {
	c.advance(costOfBytes(bytes))
	if c.None() {
		c.none = c.read
	}
}

// advance counts an entry, and forgets the data that it makes void.
func (c *Incomplete) advance(cost uint64) {
	c.read += cost
	for len(c.data) > 0 && c.data[0].until < c.read {
		c.data = c.data[1:]
	}
}

// None reports whether no command is incomplete.
func (c *Incomplete) None() bool { return len(c.data) == 0 }

// NoneBefore reports whether no incomplete command has data before an index.
func (c *Incomplete) NoneBefore(index uint64) bool { return c.None() || c.data[0].index >= index }

// End returns the index after the newest data of an incomplete command, or 0 if there is none.
func (c *Incomplete) End() uint64 {
	if c.None() {
		return 0
	}
	return c.data[len(c.data)-1].index + 1
}

// Read returns the cost of all entries that were added.
func (c *Incomplete) Read() uint64 { return c.read }

// Idle returns the cost of the entries from the newest data of an incomplete command on, or 0 if there is none.
func (c *Incomplete) Idle() uint64 {
	if c.None() {
		return 0
	}
	return c.read - (c.data[len(c.data)-1].until - c.Reach)
}

// Since returns the cost of the entries since no command was incomplete.
func (c *Incomplete) Since() uint64 { return c.read - c.none }

// IncompleteAt returns the count for the entries below index to. It reads
// at most reach and one chunk back, and nothing before index from, across
// which no command must complete.
func IncompleteAt(v list.View, older list.ChunkSource, from, to, reach uint64) (Incomplete, error) {
	c, start := Incomplete{Reach: reach}, to
	for total := uint64(0); start > from && total <= reach; {
		end := start
		start = max((end-1)/protocol.ChunkEntries*protocol.ChunkEntries, from)
		err := read(v, older, start, end, func(e list.Entry) error {
			total += Cost(e)
			return nil
		})
		if err != nil {
			return c, err
		}
	}
	err := read(v, older, start, to, func(e list.Entry) error {
		c.Add(e)
		return nil
	})
	return c, err
}
