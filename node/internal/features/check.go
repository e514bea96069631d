package features

import (
	"errors"
	"fmt"
	"strings"

	"paxos/protocol"
)

// ErrUnsupported is returned for a request that a member would not understand.
var ErrUnsupported = errors.New("not all members support this")

// Check determines whether all members have a level. The zero value has no answers.
type Check struct {
	answered   Levels // by the members themselves, during the check
	remembered Levels // the lowest that any of them remembers
}

// Add adds the levels in a member's answer.
func (c *Check) Add(from protocol.NodeID, levels Levels) {
	if c.answered == nil {
		c.answered, c.remembered = Levels{}, Levels{}
	}
	c.answered[from] = levels[from]
	for id, level := range levels {
		// One that was away may remember a level from before a downgrade.
		if other, known := c.remembered[id]; known {
			level &= other
		}
		c.remembered[id] = level
	}
}

// Answered reports whether a member has answered.
func (c *Check) Answered(id protocol.NodeID) bool {
	_, ok := c.answered[id]
	return ok
}

// Result returns an ErrUnsupported that names the members below a level, or nil if there are none.
func (c *Check) Result(members []protocol.Member, want Level) error {
	var remedies []string
	for _, m := range members {
		level, known := c.answered[m.ID]
		if !known {
			level, known = c.remembered[m.ID]
		}
		switch {
		case !known:
			remedies = append(remedies, fmt.Sprintf("%s has never reported what it supports: start it with this release, or remove it", Name(m)))
		case !level.Has(want):
			remedies = append(remedies, fmt.Sprintf("upgrade %s", Name(m)))
		}
	}
	if remedies == nil {
		return nil
	}
	return fmt.Errorf("%w: %s", ErrUnsupported, strings.Join(remedies, "; "))
}

// Name names a member in an error.
func Name(m protocol.Member) string {
	if m.Address == "" {
		return fmt.Sprintf("member %s", m.ID)
	}
	return fmt.Sprintf("member %s (%s)", m.ID, m.Address)
}
