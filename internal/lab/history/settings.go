package history

import (
	"cmp"
	"fmt"
	"math"
	"slices"
)

// Functions of the operations on a cluster's settings, such as its policy or its members.
const (
	Set F = "set" // requests a Setting; it succeeds without an effect if the setting has that value already
	Get F = "get" // its answer is a []Setting
	// Change records that a setting has got a value. Like Apply, it comes from an observer inside the cluster.
	Change F = "change"
)

// Setting is a named value, which must be comparable. Each setting begins with nil.
type Setting struct {
	Name  string
	Value any
}

// Rising is a value that begins at 0, never falls, and may rise without a
// request, such as the first index of a list. A Set asks for at least its value.
type Rising uint64

// Settings is the Checker of Set and Get, in a history with each Change. The zero value is ready for use.
//
// An operation that succeeds must have met its value between its start and its end. Each change needs
// a request of its own that was open at the time. A request with an unknown outcome stays open for ever.
type Settings struct {
	now      int // number of entries so far
	changes  map[string][]change
	requests map[Setting][]*interval
	open     map[int]*interval // by process
}

type change struct {
	at    int
	value any
}

// interval is the time in which an operation may take effect.
type interval struct{ from, to int }

// Add implements Checker.
func (c *Settings) Add(o Op) error {
	if o.F != Set && o.F != Get && o.F != Change {
		return nil
	}
	if c.open == nil {
		*c = Settings{changes: map[string][]change{}, requests: map[Setting][]*interval{}, open: map[int]*interval{}}
	}
	c.now++
	setting, _ := o.Value.(Setting)
	switch {
	case o.F == Change:
		c.changes[setting.Name] = append(c.changes[setting.Name], change{at: c.now, value: setting.Value})
		return c.checkRequested(setting)
	case o.Type == Invoke:
		c.open[o.Process] = &interval{from: c.now, to: math.MaxInt}
		if o.F == Set {
			c.requests[setting] = append(c.requests[setting], c.open[o.Process])
		}
		return nil
	}
	during := c.open[o.Process]
	delete(c.open, o.Process)
	switch {
	case o.F == Get:
		seen, _ := o.Value.([]Setting)
		return c.checkSeen(seen, during.from)
	case o.Type == Fail:
		during.to = during.from
	case o.Type == OK && !c.fulfilled(setting, during.from):
		return fmt.Errorf("a request to set %s to %+v succeeds, but meanwhile it was %+v", setting.Name, setting.Value, c.since(setting.Name, during.from))
	case o.Type == OK:
		during.to = c.now
	}
	return c.checkRequested(setting)
}

// Finish implements Checker.
func (c *Settings) Finish() error { return nil }

// since returns the values that a setting has had from a time on, in order.
func (c *Settings) since(name string, from int) []any {
	values := []any{nil}
	for _, x := range c.changes[name] {
		if x.at < from {
			values = values[:0]
		}
		values = append(values, x.value)
	}
	return values
}

// fulfilled reports whether a setting has been as requested at some moment from a time on.
func (c *Settings) fulfilled(s Setting, from int) bool {
	values := c.since(s.Name, from)
	if want, rises := s.Value.(Rising); rises {
		latest, _ := values[len(values)-1].(Rising)
		return latest >= want
	}
	return slices.Contains(values, s.Value)
}

// checkSeen checks the answer to a Get that began at the given time.
func (c *Settings) checkSeen(seen []Setting, from int) error {
	for _, s := range seen {
		values := c.since(s.Name, from)
		got, _ := s.Value.(Rising)
		least, _ := values[0].(Rising)
		if got < least || !c.fulfilled(s, from) {
			return fmt.Errorf("sees %s as %+v, but meanwhile it was %+v", s.Name, s.Value, values)
		}
	}
	return nil
}

// checkRequested gives each change to a value a request of its own. It takes
// the one that ends first, which leaves the most for the later changes.
func (c *Settings) checkRequested(s Setting) error {
	if _, rises := s.Value.(Rising); rises {
		return nil
	}
	unused := slices.SortedFunc(slices.Values(c.requests[s]), func(a, b *interval) int { return cmp.Compare(a.to, b.to) })
	for _, x := range c.changes[s.Name] {
		if x.value != s.Value {
			continue
		}
		i := slices.IndexFunc(unused, func(r *interval) bool { return r.from < x.at && x.at < r.to })
		if i < 0 {
			return fmt.Errorf("%s was set to %+v, but each request for that has failed, had ended, or had taken effect before", s.Name, s.Value)
		}
		unused = slices.Delete(unused, i, i+1)
	}
	return nil
}
