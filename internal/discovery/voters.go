package discovery

import (
	"fmt"
	"strings"

	"paxos/protocol"
)

// Voters are the voters of a cluster, as seen by one observer. The zero value is empty.
type Voters struct {
	// Witness is set if one of the voters that answer is a witness.
	Witness bool

	count  int
	silent []string
}

// Add adds a voter. id is 0 if it is unknown.
func (v *Voters) Add(id protocol.NodeID, address string, answers bool) {
	v.count++
	switch {
	case answers:
	case id == 0:
		v.silent = append(v.silent, address)
	default:
		v.silent = append(v.silent, fmt.Sprintf("%s (%s)", id, address))
	}
}

// NoMajority names the voters that do not answer, if the
// others are not a majority. Otherwise it returns "".
func (v *Voters) NoMajority() string {
	last := len(v.silent) - 1
	switch {
	case v.count-len(v.silent) > v.count/2 || last < 0:
		return ""
	case last == 0:
		return "no majority: " + v.silent[0] + " does not answer"
	}
	return "no majority: " + strings.Join(v.silent[:last], ", ") + " and " + v.silent[last] + " do not answer"
}

// MissingDataAt is MissingData for a voter with this status. It returns "" if that voter knows a leader that can serve.
func (v *Voters) MissingDataAt(self, leader protocol.NodeID, leads bool) string {
	// The winner of an election leads only when it has caught up, and it cannot do that from the witness alone.
	hasOnePeer := v.count-len(v.silent) == 2
	electedInVain := leader == self && !leads && hasOnePeer
	if leader != 0 && !electedInVain {
		return ""
	}
	return v.MissingData()
}

// MissingData explains why there is no leader if the voters that answer are a majority only with
// the witness. It names those that do not answer. Otherwise it returns "".
func (v *Voters) MissingData() string {
	if !v.Witness || len(v.silent) == 0 || v.count-len(v.silent) != v.count/2+1 {
		return ""
	}
	return "no leader: a majority is connected, but the witness has no data, and what the others lack is on member " +
		strings.Join(v.silent, " or ") + "; start that member"
}
