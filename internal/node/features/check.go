package features

import (
	"errors"
	"fmt"
	"strings"

	"paxos/internal/core/control"
	"paxos/protocol"
)

// ErrUnsupported is returned for a request that a member could not apply.
var ErrUnsupported = errors.New("not all members support this")

// Check determines whether all members permit a feature.
type Check struct {
	feature    control.Feature
	answered   control.VersionReports // by the members themselves, during the check
	remembered control.VersionReports // by any of them; it counts for members that are down
}

// NewCheck returns a check without answers.
func NewCheck(f control.Feature) *Check {
	return &Check{feature: f, answered: control.VersionReports{}, remembered: control.VersionReports{}}
}

// Add adds the reports in a member's answer.
func (c *Check) Add(from protocol.NodeID, reports control.VersionReports) {
	c.answered[from] = reports[from]
	for id, r := range reports {
		// A refusal stays: a member that was away may remember a report from before the other one got a state machine.
		if other, known := c.remembered[id]; !known || other.Permits(c.feature) {
			c.remembered[id] = r
		}
	}
}

// Answered reports whether a member has answered.
func (c *Check) Answered(id protocol.NodeID) bool {
	_, ok := c.answered[id]
	return ok
}

// Result returns an ErrUnsupported that names the members that do not permit the feature, or nil if there are none.
func (c *Check) Result(members []protocol.Member) error {
	var remedies []string
	for _, m := range members {
		r, known := c.answered[m.ID]
		if !known {
			r, known = c.remembered[m.ID]
		}
		switch {
		case !known:
			remedies = append(remedies, fmt.Sprintf("%s has never reported its version: start it, or remove it", Name(m)))
		case !r.Runs.Has(c.feature):
			remedies = append(remedies, fmt.Sprintf("upgrade %s", Name(m)))
		case !r.Permits(c.feature):
			remedies = append(remedies, fmt.Sprintf("%s has a state machine, which rules them out", Name(m)))
		}
	}
	if remedies == nil {
		return nil
	}
	return fmt.Errorf("%w: %s: %s", ErrUnsupported, c.feature, strings.Join(remedies, "; "))
}

// Name names a member in an error.
func Name(m protocol.Member) string {
	if m.Address == "" {
		return fmt.Sprintf("member %s", m.ID)
	}
	return fmt.Sprintf("member %s (%s)", m.ID, m.Address)
}
