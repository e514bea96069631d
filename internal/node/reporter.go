package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/internal/core/control"
	"paxos/internal/node/meter"
	"paxos/protocol"
)

// reporter reports the changes of a process to its callbacks, its log and its Probe.
type reporter struct {
	passive
	*core
	periodic periodic

	// What was last reported:
	leader     Leader
	recovering bool
	stalled    bool
	problem    string // of the Integrity
	epoch      uint64 // of the members
	maxBytes   uint64 // of the retention policy
	ballots    uint64 // candidacies when a leader was last known, or at the last warning
}

// periodic paces the checks whose results are only logged.
type periodic struct{ next protocol.Time }

const statusEvery = 5 * time.Second

func (p *periodic) restart(now protocol.Time) { p.next = now.Add(statusEvery) }

// due reports whether it is time for a check, and then begins the next interval.
func (p *periodic) due(now protocol.Time) bool {
	if now < p.next {
		return false
	}
	p.restart(now)
	return true
}

func (r *reporter) start(now protocol.Time) {
	r.notifyMembers()
	r.periodic.restart(now)
	o, l := r.o, r.machine.List
	o.Log.Info("started", r.in.WithNetwork(
		"role", o.Self.Role.String(), "id", o.Self.ID, "cluster", o.Cluster.String(), "acceptors", o.Quorum.Size(), "store", r.store.Identity().Store.String(),
		"applied", l.Applied(), "length", l.Length(), "datagram_bytes", o.Transport.MaxDatagram(), "window_bytes", o.Transport.Window())...)
	if o.Probe != nil {
		o.Probe.Attach(o.Transport.Wake, r.addLive, r.figures(now))
	}
}

func (r *reporter) endTurn(_ context.Context, now protocol.Time) error {
	r.notifyMembers()
	r.notifyLeader()
	r.logOversizedPolicy()
	r.logRefused()
	r.observeLag(now)
	if recovering := r.machine.Recovering(); recovering != r.recovering {
		r.recovering = recovering
		r.logIntegrity(now)
	}
	due := r.periodic.due(now)
	if due {
		r.logStall(now)
		r.logCatchUp(now)
		r.logIntegrity(now)
		r.in.Diagnose(r.o.Log)
		r.logElections()
		if r.o.Log.IsDebug() {
			r.o.Log.Debug("counters", r.counters()...)
		}
	}
	if r.o.Probe.Wanted() || due && r.o.Probe != nil { // it needs recent figures if the loop gets stuck
		r.o.Probe.Report(r.figures(now))
	}
	return nil
}

func (r *reporter) deadline() protocol.Time { return r.periodic.next }

// notifyMembers logs a change of the members and passes it to Options.OnMembers.
func (r *reporter) notifyMembers() {
	members, changed := r.machine.TakeMembers()
	if !changed {
		return
	}
	all := meter.MembersOf(&members)
	if r.machine.Dismissed() {
		all = nil // this process must not disturb them, and may still have itself in its list
	}
	if r.o.OnMembers != nil {
		r.o.OnMembers(all)
	}
	if members.Epoch > r.epoch {
		r.o.Log.Info("members", "epoch", members.Epoch, "voters", fmt.Sprint(protocol.IDs(members.Voters)),
			"learners", fmt.Sprint(protocol.IDs(members.Learners)), "changing", members.Changing())
		r.epoch = members.Epoch
	}
	if r.machine.Removed() {
		r.o.Log.Warn(fmt.Sprintf("this %s was removed from the cluster: it takes no part any more, and may be stopped", r.o.Self.Role))
	}
}

// notifyLeader calls Options.OnLeader if the leader has changed, and logs when this process begins or ceases to lead.
func (r *reporter) notifyLeader() {
	leader := Leader{ID: r.machine.Leader(), Leads: r.machine.Leading()}
	before := r.leader
	if leader == before {
		return
	}
	r.leader = leader
	if leader.ID == r.o.Self.ID { // it has won, even if it gives up before logElections looks
		r.ballots = r.machine.Candidacies()
	}
	if r.o.OnLeader != nil {
		r.o.OnLeader(leader)
	}
	switch {
	case leader.Leads == before.Leads:
	case leader.Leads:
		r.o.Log.Info("leading", "ballot", r.machine.Ballot().String())
	default:
		r.o.Log.Info("no longer leading", "leader", leader.ID)
	}
}

// logCatchUp logs the progress of a process that is far behind.
func (r *reporter) logCatchUp(now protocol.Time) {
	if !r.lag.behind { // an idle process need not put its status together
		return
	}
	if report := r.status(now).CatchUp; report != nil {
		r.o.Log.Info("catching up", report.LogFields()...)
	}
}

// logStall logs when the disk or the state machine stalls, and when it moves again.
func (r *reporter) logStall(now protocol.Time) {
	found := r.machine.WatchHealth(now)
	stalled := found != ConditionOK
	switch {
	case stalled == r.stalled:
	case stalled:
		r.o.Log.Warn("this member cannot do its part", "condition", string(found), "problem", found.Problem())
	default:
		r.o.Log.Info("the stall has ended")
	}
	r.stalled = stalled
}

// logIntegrity logs a problem when it begins, and when it has ended.
func (r *reporter) logIntegrity(now protocol.Time) {
	i := r.integrity.state(now)
	switch before := r.problem; {
	case i.Problem == before:
	case i.NeedsOperator:
		r.o.Log.Error("the store needs an operator", "problem", i.Problem)
	case i.Problem != "":
		r.o.Log.Warn("the store waits for its peers", "problem", i.Problem)
	default:
		r.o.Log.Info("the store's problem has ended")
	}
	r.problem = i.Problem
}

// logOversizedPolicy warns once of each limit of bytes that this process's volume cannot hold.
func (r *reporter) logOversizedPolicy() {
	limit := r.machine.List.Front().Policy.MaxBytes
	if limit == r.maxBytes || r.o.Self.Role == protocol.RoleProposer || r.o.Witness {
		return
	}
	r.maxBytes = limit
	if size, err := volumeBytes(r.o.DataDir); err == nil && limit > uint64(size) {
		r.o.Log.Warn("the retention policy is larger than the volume", "max_bytes", limit, "volume_bytes", size,
			"remedy", "lower it with paxos retention --bytes, or enlarge the volume")
	}
}

// logRefused logs each process that has turned out to be too old.
func (r *reporter) logRefused() {
	for _, p := range r.machine.Features.TakeRefused() {
		r.o.Log.Error("refused a process of release 0.3 or earlier", "role", p.Role.String(), "id", p.ID, "remedy", control.VersionRemedy)
	}
}

// logElections warns if this process was a candidate repeatedly, and still knows no leader.
// A majority is reachable then, because each candidacy follows a pre-vote.
func (r *reporter) logElections() {
	ballots := r.machine.Candidacies()
	switch tried := ballots - r.ballots; {
	case r.machine.Leader() != 0:
		r.ballots = ballots
	case tried >= 2:
		r.ballots = ballots
		r.o.Log.Warn("no leader after repeated elections: a majority answers, but does not promise in time; waiting longer",
			"candidacies", tried, "remedy", "check the latency of the voters' disks and links")
	}
}

// counters returns the fields of a log line.
func (c *core) counters() []any {
	st, tr := c.store.Stats(), c.o.Transport.Stats()
	fields := []any{
		"applied", c.machine.List.Applied(), "length", c.machine.List.Length(),
		"fsyncs", st.Log.Syncs, "commits", st.Log.Commits, "records", st.Log.Records,
		"checkpoints", st.Checkpoints, "log_bytes", st.Log.DiskBytes, "database_bytes", st.DatabaseBytes, "disk_bytes", st.Log.DiskBytes + st.DatabaseBytes,
		"sent", tr.SentDatagrams, "send_failures", tr.SendFailures, "received", tr.ReceivedDatagrams, "overflowed", tr.Overflowed,
	}
	return slices.Concat(fields, c.machine.Counters(), c.in.LogFields())
}

// withoutZeros returns the fields of a log line without the counters that are 0. The position in the list always stays.
func withoutZeros(fields []any) (kept []any) {
	for field := range slices.Chunk(fields, 2) {
		if field[0] == "applied" || field[0] == "length" || fmt.Sprint(field[1]) != "0" {
			kept = append(kept, field...)
		}
	}
	return kept
}
