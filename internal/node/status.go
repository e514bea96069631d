package node

import (
	"time"

	"paxos/internal/core/control"
	"paxos/internal/core/health"
	"paxos/internal/node/meter"
	"paxos/internal/sys/logger"
	"paxos/list"
	"paxos/protocol"
	"paxos/storage"
)

// status returns the Status of a process of any role, without FreeBytes and Store, which need the disk. Only the event loop may call it.
func (c *core) status(now protocol.Time) Status {
	m := c.machine
	st := Status{
		Cluster:   c.o.Cluster,
		Self:      Member{ID: c.o.Self.ID},
		Leads:     m.Leading(),
		Leader:    m.Leader(),
		Followers: m.Followers(),
		Ballot:    m.Promised(),
		Decided:   c.decided(),
		Applied:   m.List.Applied(),
		Trim:      m.TrimPoint(),
		Length:    m.List.Values(),
		Front:     m.List.Front(),
		Sessions:  m.List.Sessions(),
		Waiting:   m.Waiting(),
		Full:      m.Space.Full(),
		Low:       m.Space.Low(),
		OnlyCopy:  m.OnlyCopy(now),
		Stale:     -1,
		Uptime:    now.Sub(0),
		Integrity: c.integrity.state(now),
		Network:   c.o.Transport.Stats(),
		Drops:     c.in.Drops(),
	}
	st.Drops["stranger"] = m.Gate.Dropped()
	if !c.o.proposes() { // it knows the leader only from heartbeats
		st.Leader = c.meter.Leader.Proposer
	}
	if at := m.FreshAt(); at != 0 {
		st.Stale = now.Sub(at)
	}
	if st.Leads && c.o.Self.Role == protocol.RoleProposer {
		st.Stale = 0 // a proposer does not receive its own heartbeats
	}
	if m.Links != nil {
		st.Links = c.links(now)
		st.QuorumRoundTrip = m.Links.LeaderRoundTrip(now)
	}
	members := m.List.Members()
	setMembers(&st, &members)
	st.Removed = m.Removed()
	st.ClusterVersion = int(control.OldestVersion)
	st.Versions = meter.VersionsOf(st.Members, m.Features.Reports())
	for _, first := range members.First {
		st.First = append(st.First, Member{ID: first.ID, Address: first.Address, Voter: true})
	}
	for _, member := range st.Members {
		if member.ID == c.o.Self.ID {
			st.Self = member
		}
	}
	st.Condition = c.condition(now, st)
	st.CatchUp = c.lag.report(now, st.Condition)
	return st
}

func setMembers(st *Status, members *list.Members) {
	st.Members = meter.MembersOf(members)
	st.Epoch = members.Epoch
	st.Changing = members.Changing()
}

// links returns Status.Links of a list server.
func (c *core) links(now protocol.Time) (all []meter.Link) {
	for _, l := range c.machine.Links.All() {
		all = append(all, meter.Link{ID: l.ID, RoundTrip: l.RoundTrip(now), Backlog: l.Backlog(), Bad: l.Slow(now)})
	}
	return all
}

// figures returns the figures that only the event loop can read.
func (c *core) figures(now protocol.Time) Figures {
	f := Figures{
		Status: c.status(now), Role: c.o.Self.Role, StoreID: c.store.Identity().Store,
		Leaders: c.meter.Leaders, LeaderFailures: c.meter.LeaderFailures, LeaderHeard: c.leaderHeard(now),
		Checkpoint: c.machine.Checkpoints.Last(), Checkpointing: c.background.checkpointing, PendingBytes: c.machine.Checkpoints.Pending(),
		CatchUps: meter.CatchUps{Begun: c.machine.CatchUp.Transfer(), Installed: c.meter.Installed, Rejected: c.meter.Rejected, Running: c.machine.CatchUp.Active()},
		Compared: c.machine.Comparer.Stats(),
	}
	f.DiskRecords, f.DiskMessages = c.disk.Waiting()
	if f.Leads {
		f.UnheardVoters = c.machine.Proposer.Unheard(now.Add(-health.MaxStale))
	}
	c.addCores(&f)
	if f.HandsOut = c.feed != nil; f.HandsOut {
		f.HandedOut = c.feed.delivered.Load()
	}
	return f
}

func (c *core) addCores(f *Figures) {
	learns := c.machine.Learner.Stats()
	learns.Answered += c.background.peers.Stats().Pages
	f.Learner = &learns
	if p := c.machine.Proposer; p != nil {
		f.Proposer = new(p.Stats())
	}
	if a := c.machine.Acceptor; a != nil {
		f.Acceptor = new(a.Stats())
	}
}

// leaderHeard returns the time since the last heartbeat of a
// leader: 0 if this process leads, and negative if there was none.
func (c *core) leaderHeard(now protocol.Time) time.Duration {
	switch {
	case c.machine.Leading():
		return 0
	case c.meter.LeaderAt == 0:
		return -1
	}
	return max(now.Sub(c.meter.LeaderAt), 0)
}

// addLive adds the figures that any goroutine can read, even while the
// event loop is blocked. The most important ones are those of the disk.
func (c *core) addLive(f *Figures) {
	f.DroppedLogLines = logger.Dropped(c.o.Log)
	f.Network = c.o.Transport.Stats()
	f.FreeBytes = -1
	f.VolumeBytes = -1
	volume, unanswered := c.volume.Get(volumeTimeout, nil, func() { go c.readVolume() })
	if volume != nil {
		f.Store = volume.store
		f.FreeBytes = volume.free
		f.VolumeBytes = volume.size
	}
	if unanswered >= health.StallsAfter {
		f.Condition = health.DiskStalled
	}
	served := c.background.peers.Stats()
	f.CatchUps.Answered, f.CatchUps.Dropped, f.CatchUps.Waiting = served.Answered, served.Dropped, served.Waiting
	m := c.meter
	f.Histograms = meter.Histograms{
		Syncs: m.Syncs.Counts(), Records: m.Records.Counts(), Bytes: m.Bytes.Counts(),
		Commands: m.Commands.Counts(), Checkpoints: m.Checkpoints.Counts(),
	}
	if m.Commits != nil {
		f.Histograms.Commits = m.Commits.Counts()
	}
}

// volumeFigures are the figures that only the file system has. Sizes are in bytes; -1: unknown.
type volumeFigures struct {
	store      storage.Stats
	free, size int64
}

// volumeTimeout is how long a Probe waits for the file system.
const volumeTimeout = 500 * time.Millisecond

// readVolume answers c.volume. It may hang with the disk.
func (c *core) readVolume() {
	v := &volumeFigures{store: c.store.Stats(), free: -1, size: -1}
	if free, err := c.o.FreeBytes(c.o.DataDir); err == nil {
		v.free = free
	}
	if size, err := volumeBytes(c.o.DataDir); err == nil {
		v.size = size
	}
	c.volume.Answer(v)
}
