package compare

import (
	"slices"

	"paxos/protocol"
)

// Replicas compares this replica with the others.
type Replicas struct {
	self    protocol.NodeID
	list    marks
	machine marks
	others  []*position // points that are no marks, or old ones; in the order of their first reports
	agreed  uint64
	found   uint64            // differences
	differ  []protocol.NodeID // members that have ever differed
}

// Stats contains the results of the comparisons since the start.
type Stats struct {
	Agreed      uint64 // positions at which a majority of the voters was in the same state as this replica
	Differences uint64 // checksums of other members that differed from this replica's
}

// marks holds the latest marks of the list, or of the state machines.
type marks [remembered]position

// remembered is the number of positions whose checksums are
// kept for each subject, because some replicas reach them late.
const remembered = 64

// position holds the checksums of the state at a point.
type position struct {
	point   Point
	reports []report // one for each member, in the order of their arrival
	agreed  bool     // a majority agrees with this replica
}

type report struct {
	from protocol.NodeID
	sum  uint64
}

// Difference is the result of a comparison that has found a difference.
type Difference struct {
	Own protocol.Compared // of this replica
	New []protocol.NodeID // members that differ for the first time
	Odd bool              // a majority of the voters agrees on another state than this replica's
}

// NewReplicas returns the Replicas of a member.
func NewReplicas(self protocol.NodeID) *Replicas { return &Replicas{self: self} }

// Add adds a member's checksum, which may be this replica's own. It returns
// the difference that this checksum shows, or nil if there is none.
func (r *Replicas) Add(from protocol.NodeID, c protocol.Compared, voters []protocol.Member) *Difference {
	p := r.find(c.Point)
	if p == nil {
		p = r.begin(c.Point)
	}
	if !p.add(report{from, c.Sum}) {
		return nil
	}
	own, known := p.sumOf(r.self)
	if !known {
		return nil
	}
	if !p.agreed && p.agree(own, voters) {
		p.agreed = true
		r.agreed++
	}
	var found *Difference
	for _, x := range p.reports {
		if x.sum == own || from != r.self && from != x.from {
			continue
		}
		if found == nil {
			found = &Difference{Own: protocol.Compared{Point: c.Point, Sum: own}}
		}
		found.Odd = found.Odd || p.agree(x.sum, voters)
		r.found++
		if !slices.Contains(r.differ, x.from) {
			r.differ = append(r.differ, x.from)
			found.New = append(found.New, x.from)
		}
	}
	return found
}

// Own returns this replica's checksum at a point, if that is remembered.
func (r *Replicas) Own(at Point) (sum uint64, known bool) {
	if p := r.find(at); p != nil {
		return p.sumOf(r.self)
	}
	return 0, false
}

func (r *Replicas) agreedAt(at Point) bool {
	p := r.find(at)
	return p != nil && p.agreed
}

// slot returns the place of a mark among the latest ones, or nil for other points.
func (r *Replicas) slot(at Point) *position {
	if !isMark(at) {
		return nil
	}
	latest := &r.list
	if at.Subject == protocol.CompareMachine {
		latest = &r.machine
	}
	return &latest[at.At/protocol.ChunkEntries%remembered]
}

// find returns the position of a point, or nil if it is not remembered.
func (r *Replicas) find(at Point) *position {
	if p := r.slot(at); p != nil && p.point == at {
		return p
	}
	if i := slices.IndexFunc(r.others, func(p *position) bool { return p.point == at }); i >= 0 {
		return r.others[i]
	}
	return nil
}

// begin returns a new position. The reports of a replica that is far behind do not displace the latest marks.
func (r *Replicas) begin(at Point) *position {
	if p := r.slot(at); p != nil && p.point.At < at.At {
		*p = position{point: at, reports: p.reports[:0]}
		return p
	}
	if len(r.others) == remembered {
		r.others = slices.Delete(r.others, 0, 1)
	}
	p := &position{point: at}
	r.others = append(r.others, p)
	return p
}

// add reports whether the checksum is new.
func (p *position) add(x report) bool {
	i := slices.IndexFunc(p.reports, func(y report) bool { return y.from == x.from })
	switch {
	case i < 0:
		p.reports = append(p.reports, x)
	case p.reports[i] == x:
		return false
	default:
		p.reports[i] = x
	}
	return true
}

func (p *position) sumOf(id protocol.NodeID) (sum uint64, known bool) {
	for _, x := range p.reports {
		if x.from == id {
			return x.sum, true
		}
	}
	return 0, false
}

// agree reports whether a majority of the voters has reported sum.
func (p *position) agree(sum uint64, voters []protocol.Member) bool {
	n := 0
	for _, x := range p.reports {
		if x.sum == sum && protocol.HasMember(voters, x.from) {
			n++
		}
	}
	return n > len(voters)/2
}

// Stats returns the results since the start.
func (r *Replicas) Stats() Stats {
	return Stats{Agreed: r.agreed, Differences: r.found}
}
