package node

import (
	"time"

	"paxos/protocol"
)

// report returns the Status of a process of any role. Only the event loop may call it.
func (r *runner) report(now protocol.Time) Status {
	m := r.machine
	st := Status{
		Cluster: r.Cluster, Leader: r.meter.leader.Proposer,
		Decided: max(m.leaderDecided, m.Learner.Watermark(), m.List.Applied()), Applied: m.List.Applied(),
		Length: m.List.Values(), Front: m.List.Front(), Sessions: m.List.Sessions(),
		FreeBytes: r.space.available, Full: m.full, Low: m.diskLow, OnlyCopy: m.onlyCopy(now), Stale: -1, Uptime: now.Sub(0),
		Store: r.store.Stats(), Network: r.Transport.Stats(), Drops: r.in.Drops(),
	}
	if m.Proposer != nil {
		st.Leads, st.Leader, st.Followers = m.Proposer.Leading(), m.Proposer.Leader(), m.Proposer.Followers()
	}
	if m.Acceptor != nil {
		st.Ballot, st.Trim = m.Acceptor.Promised(), m.Acceptor.TrimPoint()
	}
	if m.frontend != nil {
		st.Waiting = m.frontend.Waiting()
	}
	st.Self.ID, st.Integrity = r.Self.ID, r.integrity(now)
	st.Drops["stranger"] = m.trust.dropped
	if m.caughtUpAt != 0 {
		st.Stale = now.Sub(m.caughtUpAt)
	}
	members := m.List.Members()
	st.Members, st.Epoch, st.Changing, st.Removed = toMembers(&members), members.Epoch, members.Changing(), m.removed()
	for _, first := range members.First {
		st.First = append(st.First, Member{ID: first.ID, Address: first.Address, Voter: true})
	}
	for _, member := range st.Members {
		if member.ID == r.Self.ID {
			st.Self = member
		}
	}
	return st
}

// figures returns the figures that only the event loop can read.
func (r *runner) figures(now protocol.Time) Figures {
	f := Figures{
		Status: r.report(now), Role: r.Self.Role, StoreID: r.store.Identity().Store,
		Leaders: r.meter.leaders, LeaderHeard: r.leaderHeard(now),
		Checkpoint: r.machine.checkpoint, Checkpointing: r.checkpointing, PendingBytes: r.machine.Pending(),
		CatchUps: CatchUps{Begun: r.machine.Transfer(), Installed: r.meter.installed, Rejected: r.meter.rejected, Useless: r.meter.rejected, Running: r.machine.install.active},
		Compared: r.machine.compared(),
	}
	f.DiskRecords, f.DiskMessages = r.disk.Waiting()
	if f.Leads && f.Role == protocol.RoleProposer {
		f.Stale = 0 // a proposer does not receive its own heartbeats
	}
	r.addCores(&f)
	if f.HandsOut = r.feed != nil; f.HandsOut {
		f.HandedOut = r.feed.delivered.Load()
	}
	return f
}

func (r *runner) addCores(f *Figures) {
	learns := r.machine.Learner.Stats()
	learns.Answered += r.catchup.Stats().Pages
	f.Learner = &learns
	if p := r.machine.Proposer; p != nil {
		f.Proposer = new(p.Stats())
	}
	if a := r.machine.Acceptor; a != nil {
		f.Acceptor = new(a.Stats())
	}
}

// leaderHeard returns the time since the last heartbeat of a
// leader: 0 if this process leads, and negative if there was none.
func (r *runner) leaderHeard(now protocol.Time) time.Duration {
	switch p := r.machine.Proposer; {
	case p != nil && p.Leading():
		return 0
	case r.meter.leaderAt == 0:
		return -1
	}
	return max(now.Sub(r.meter.leaderAt), 0)
}

// addLive adds the figures that any goroutine can read, even while the
// event loop is blocked. The most important ones are those of the disk.
func (r *runner) addLive(f *Figures) {
	f.Store, f.Network = r.store.Stats(), r.Transport.Stats()
	f.FreeBytes = r.freeSpace()
	f.VolumeBytes = -1
	if size, err := volumeBytes(r.DataDir); err == nil {
		f.VolumeBytes = size
	}
	served := r.catchup.Stats()
	f.CatchUps.Answered, f.CatchUps.Dropped, f.CatchUps.Waiting = served.Answered, served.Dropped, served.Waiting
	f.Histograms = r.meter.counts()
}

// freeSpace returns the free space on the store's disk in bytes, or -1 if it is unknown.
func (r *runner) freeSpace() int64 {
	free, err := r.FreeBytes(r.DataDir)
	if err != nil {
		return -1
	}
	return free
}
