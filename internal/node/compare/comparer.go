package compare

import (
	"fmt"
	"slices"

	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// Comparer is one process's part in the comparison: it reports its own checksums, asks for those of the others, and answers them.
type Comparer struct {
	self     protocol.Peer
	list     *list.State
	chunks   *Chunks
	replicas *Replicas // nil: this process compares nothing
	schedule Schedule

	unread      []uint64     // the ends of the entries whose checksums were asked for
	differences []Difference // found since TakeDifferences
}

// NewComparer returns the Comparer of a process whose list passes its entries to chunks. If chunks is nil, it compares nothing.
func NewComparer(self protocol.Peer, l *list.State, chunks *Chunks) *Comparer {
	c := &Comparer{self: self, list: l, chunks: chunks, schedule: NewSchedule(l.Length())}
	if chunks != nil {
		c.replicas = NewReplicas(self.ID)
	}
	return c
}

// Step handles a checksum, or a question for one. The sender may be this server.
func (c *Comparer) Step(from protocol.Peer, msg protocol.Message, out *protocol.Output) {
	if c.replicas == nil {
		return
	}
	switch msg := msg.(type) {
	case *protocol.Checksum:
		c.compare(from, FromChecksum(msg), out)
	case *protocol.Compared:
		c.compare(from, *msg, out)
	case *protocol.Compare:
		c.answer(from, *msg, out)
	}
}

// compare handles a list server's checksum. As with votes, the sender must be a member (rule 4), and the gate
// has checked its store. Otherwise two wiped servers could stop the third one, which still has the list.
func (c *Comparer) compare(from protocol.Peer, sum protocol.Compared, out *protocol.Output) {
	members := c.list.Members()
	if from.Role != protocol.RoleServer || !protocol.HasMember(members.All(), from.ID) {
		return
	}
	d := c.replicas.Add(from.ID, sum, members.FullVoters())
	if d == nil {
		return
	}
	if len(d.New) > 0 {
		c.differences = append(c.differences, *d)
	}
	if from != c.self {
		out.SendTo(from, Message(d.Own)) // it may have been cut off when this server reported it
	}
	if d.Odd {
		subject, unit := Describe(sum.Point)
		out.Fail(fmt.Errorf("%w: the %s after %d %s; keep the folder, and rebuild the store (docs/reference/recovery.md)", storage.ErrDiverged, subject, sum.Point.At, unit))
	}
}

// maxUnread limits the checksums that wait to be computed (rule 8).
const maxUnread = 16

// answer reports this replica's state at a point, if it can determine that.
func (c *Comparer) answer(to protocol.Peer, p Point, out *protocol.Output) {
	switch sum, known := c.replicas.Own(p); {
	case known:
		out.SendTo(to, Message(protocol.Compared{Point: p, Sum: sum}))
	case p.Subject == protocol.CompareLength && p.At == uint64(c.list.Applied()):
		c.Report(protocol.Compared{Point: p, Sum: c.list.Length()}, out)
	case p.Subject == protocol.CompareEntries && p.At <= c.list.Length():
		if len(c.unread) < maxUnread && !slices.Contains(c.unread, p.At) {
			c.unread = append(c.unread, p.At)
		}
	}
}

// Report sends a checksum of this replica to all list servers, including this one.
func (c *Comparer) Report(sum protocol.Compared, out *protocol.Output) {
	out.Send(protocol.GroupLearners, Message(sum))
	if sum.Point.Subject == protocol.CompareMachine && sum.Point.At == c.list.Length() {
		c.schedule.MachineReported(sum.Point)
	}
}

// ReportChunks sends the checksums of the chunks that were just completed to all list servers.
func (c *Comparer) ReportChunks(out *protocol.Output) {
	if c.replicas == nil {
		return
	}
	for _, sum := range c.chunks.Take() {
		out.Send(protocol.GroupLearners, sum)
	}
}

// Ask asks all list servers, including this one, for the points that are due. present is as
// for Schedule.Due. It needs no deadline, because nothing is due without heartbeats.
func (c *Comparer) Ask(now protocol.Time, present bool, out *protocol.Output) {
	if c.replicas == nil {
		return
	}
	for _, point := range c.schedule.Due(now, present, c.list, c.replicas) {
		out.Send(protocol.GroupLearners, &point)
	}
}

// TakeRead removes and returns a checksum that the caller must compute and Report, or nil if there is none.
func (c *Comparer) TakeRead() *Read {
	if len(c.unread) == 0 {
		return nil
	}
	read := &Read{View: c.list.View(), End: c.unread[0]}
	c.unread = slices.Delete(c.unread, 0, 1)
	return read
}

// TakeDifferences removes and returns the members that were found to be in another state.
func (c *Comparer) TakeDifferences() []Difference {
	found := c.differences
	c.differences = nil
	return found
}

// Stats returns the results of the comparisons so far.
func (c *Comparer) Stats() Stats {
	if c.replicas == nil {
		return Stats{}
	}
	return c.replicas.Stats()
}
