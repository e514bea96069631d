package history

import (
	"fmt"
	"slices"
)

// Batch is a request to append values at consecutive indexes, or none of them.
type Batch struct {
	Values   []int64
	IfLength int64 // the number of values that must be before them; Unknown: any
}

// Batches is the Checker of what a Batch promises beyond linearizable appends. It takes the order of the
// list from the Apply entries, or else from the longest list that was read. The zero value is ready for use.
type Batches struct {
	batches []*Batch
	entries []any         // of the list: an int64, or nil for an entry that is not a value
	longest List          // that was read
	reads   map[int64]int // a process that has read it, by length
}

// Add implements Checker. Only Finish returns violations.
func (c *Batches) Add(o Op) error {
	switch {
	case o.Batch != nil:
		c.batches = append(c.batches, o.Batch)
	case o.F == Apply:
		c.entries = append(c.entries, o.Value)
	case o.F == Read && o.Type == OK:
		c.addRead(o)
	}
	return nil
}

func (c *Batches) addRead(o Op) {
	if c.reads == nil {
		c.reads = map[int64]int{}
	}
	switch v := o.Value.(type) {
	case Length:
		c.reads[v.Length] = o.Process
	case Entry:
		c.reads[v.Length] = o.Process
	case List:
		if c.reads[int64(len(v))] = o.Process; len(v) > len(c.longest) {
			c.longest = v
		}
	}
}

// place is the position of a value: the numbers of the entries and of the values before it.
type place struct{ entry, value int64 }

// Finish implements Checker.
func (c *Batches) Finish() error {
	if len(c.batches) == 0 {
		return nil
	}
	entries := c.entries
	if entries == nil {
		for _, v := range c.longest {
			entries = append(entries, v)
		}
	}
	places := map[int64]place{}
	for i, e := range entries {
		if v, ok := e.(int64); ok {
			places[v] = place{entry: int64(i), value: int64(len(places))}
		}
	}
	for _, b := range c.batches {
		if err := c.check(b, places); err != nil {
			return err
		}
	}
	return nil
}

func (c *Batches) check(b *Batch, places map[int64]place) error {
	violation := func(format string, args ...any) error {
		return fmt.Errorf("the batch %v %s", b.Values, fmt.Sprintf(format, args...))
	}
	if !slices.ContainsFunc(b.Values, func(v int64) bool { _, ok := places[v]; return ok }) {
		return nil
	}
	first := places[b.Values[0]]
	for i, v := range b.Values {
		at, ok := places[v]
		reader, seen := c.reads[at.entry]
		switch {
		case !ok:
			return violation("is in the list without its value %d", v)
		case at.entry != first.entry+int64(i):
			return violation("begins at index %d, but its value %d is at index %d", first.entry, v, at.entry)
		case i > 0 && seen:
			return violation("begins at index %d, but process %d saw the list end within it, at length %d", first.entry, reader, at.entry)
		}
	}
	if b.IfLength != Unknown && first.value != b.IfLength {
		return violation("needs a length of %d, but was appended at length %d", b.IfLength, first.value)
	}
	return nil
}
