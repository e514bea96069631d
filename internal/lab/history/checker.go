package history

import (
	"errors"
	"fmt"
)

// Checker checks that a history is linearizable. [Ordered] does that step by step, for a history that has
// the order of the list. Package judge has the Checker for histories of real clusters, which lack it.
type Checker interface {
	// Add adds the next entry of the history. It may return a violation that the entry shows.
	Add(Op) error
	// Finish returns a violation that Add has not returned, or why the check is inconclusive.
	Finish() error
}

// Check passes a complete history to a Checker, and returns its first error.
func Check(c Checker, ops []Op) error {
	for _, o := range ops {
		if err := c.Add(o); err != nil {
			return err
		}
	}
	return c.Finish()
}

// Apply is the function of an entry that records that the list has grown by one entry. Only an observer
// inside the cluster knows this. Its type is Info, its process Nemesis, and its value the appended
// one, or nil for an entry that is not the value of an append.
const Apply F = "apply"

// ErrTwice is the violation of a value that is in the list twice.
var ErrTwice = errors.New("applied twice")

// Ordered is the Checker of a history of appends and of reads of the length, with an Apply for each
// entry of the list. The zero value is ready for use.
//
// Each operation then has a position: an append its index, a read the length that it saw. What remains
// to be checked is real time: an operation must not have a lower position than one that ended before it
// began. An append that is applied after it began cannot violate this, so only reads are compared.
//
// An append with an unknown outcome stays open: it may be applied once, at any later time, or never.
type Ordered struct {
	appends map[int64]*orderedAppend // by value
	reads   map[int]int64            // seen when the read began, by process
	length  int64                    // of the list
	seen    int64                    // greatest length that an operation that has ended has seen
}

type orderedAppend struct {
	index  int64 // Unknown until it is applied
	failed bool
}

// Add implements Checker. It finds each violation at the entry that completes it.
func (c *Ordered) Add(o Op) error {
	if c.appends == nil {
		c.appends, c.reads = map[int64]*orderedAppend{}, map[int]int64{}
	}
	switch {
	case o.F == Apply:
		return c.apply(o.Value)
	case !o.ByClient() || o.Type == Info:
	case o.F == Append:
		return c.append(o)
	case o.F == Read:
		return c.read(o)
	}
	return nil
}

// Finish implements Checker.
func (c *Ordered) Finish() error { return nil }

func (c *Ordered) apply(value any) error {
	index := c.length
	c.length++
	v, appended := value.(int64)
	switch a := c.appends[v]; {
	case !appended:
	case a == nil:
		return fmt.Errorf("applied at index %d, but never appended", index)
	case a.index != Unknown:
		return fmt.Errorf("%w, at the indexes %d and %d", ErrTwice, a.index, index)
	case a.failed:
		return fmt.Errorf("applied at index %d, although the answer was that it never will be", index)
	default:
		a.index = index
	}
	return nil
}

func (c *Ordered) append(o Op) error {
	answer := Appended{Index: Unknown}
	switch v := o.Value.(type) {
	case int64:
		answer.Value = v
	case Appended:
		answer = v
	}
	switch a := c.appends[answer.Value]; {
	case o.Type == Invoke:
		c.appends[answer.Value] = &orderedAppend{index: Unknown}
	case a == nil:
		return errors.New("answered, but never appended")
	case o.Type == Fail && a.index != Unknown:
		return fmt.Errorf("reported as not applied, but it is at index %d", a.index)
	case o.Type == Fail:
		a.failed = true
	case a.index == Unknown:
		return errors.New("reported as applied, but it is not")
	case answer.Index != Unknown && answer.Index != a.index:
		return fmt.Errorf("reported at index %d, but it is at %d", answer.Index, a.index)
	default:
		c.seen = max(c.seen, a.index+1)
	}
	return nil
}

func (c *Ordered) read(o Op) error {
	if o.Type == Invoke {
		c.reads[o.Process] = c.seen
		return nil
	}
	least := c.reads[o.Process]
	delete(c.reads, o.Process)
	switch answer, _ := o.Value.(Length); {
	case o.Type != OK:
	case answer.Length < least:
		return fmt.Errorf("sees %d entries, but it began when a list of %d was known", answer.Length, least)
	case answer.Length > c.length:
		return fmt.Errorf("sees %d entries, but there are only %d", answer.Length, c.length)
	default:
		c.seen = max(c.seen, answer.Length)
	}
	return nil
}
