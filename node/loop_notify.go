package node

import (
	"fmt"
	"runtime"
	"time"

	"paxos/node/internal/frontend"
	"paxos/protocol"
)

// answerCalls answers the finished calls at the front end, after publishing the list
// that contains their results. Options.Placed receives its proposals before that.
func (r *runner) answerCalls() {
	if r.machine.frontend == nil {
		return
	}
	finished := r.machine.frontend.TakeFinished()
	others := r.notifyPlaced(finished)
	r.published.publish(r.machine)
	for _, c := range others {
		c.Answer()
	}
	if len(finished) > 0 && !r.environment.inline {
		// The loop is about to wait in a system call, which would keep the goroutines
		// that were woken off this processor for a while. Let them run first.
		runtime.Gosched()
	}
}

// notifyPlaced passes the proposals that have their index in the list to
// Options.Placed, before any View contains them, and returns the other calls.
func (r *runner) notifyPlaced(finished []*frontend.Call) (others []*frontend.Call) {
	if r.Placed == nil {
		frontend.IndexAsResult(finished)
		return finished
	}
	others, r.placed = frontend.TakePlaced(finished, r.placed)
	if len(r.placed) > 0 {
		r.Placed(r.placed)
		clear(r.placed)
		r.placed = r.placed[:0]
	}
	return others
}

// endProposals answers the proposals that are left when the event loop has ended.
func (r *runner) endProposals() {
	if r.mailbox == nil {
		return
	}
	var offered []*frontend.Call
	for _, a := range r.mailbox.close() {
		if a.append != nil {
			offered = append(offered, a.append)
		}
	}
	r.machine.frontend.End(offered)
}

// notifyMembers logs a change of the members and passes it to Options.OnMembers.
func (r *runner) notifyMembers() {
	members, changed := r.machine.TakeMembers()
	if !changed {
		return
	}
	all := toMembers(&members)
	if r.machine.dismissed {
		all = nil // this process must not disturb them, and may still have itself in its list
	}
	if r.OnMembers != nil {
		r.OnMembers(all)
	}
	if members.Epoch > r.logged.epoch {
		r.Log.Info("members", "epoch", members.Epoch, "voters", fmt.Sprint(protocol.IDs(members.Voters)),
			"learners", fmt.Sprint(protocol.IDs(members.Learners)), "changing", members.Changing())
		r.logged.epoch = members.Epoch
	}
	if r.machine.removed() {
		r.Log.Warn(fmt.Sprintf("this %s was removed from the cluster: it takes no part any more, and may be stopped", r.Self.Role))
	}
}

// notifyLeader calls Options.OnLeader if the leader has changed.
func (r *runner) notifyLeader() {
	if r.OnLeader == nil || r.machine.Proposer == nil {
		return
	}
	p := r.machine.Proposer
	now := Leader{ID: p.Leader(), Leads: p.Leading()}
	if now != r.notifiedLeader {
		r.notifiedLeader = now
		r.OnLeader(now)
	}
}

// notifyClients sends one Heartbeat to the clients when a proposer has begun to lead, so that they
// retransmit without their back-off. The front end of a list server follows the leader itself.
func (r *runner) notifyClients() {
	if p := r.machine.Proposer; r.Self.Role == protocol.RoleProposer && p.Leading() && p.Ballot() != r.announced {
		r.announced = p.Ballot()
		r.out.Send([]protocol.Send{{To: protocol.GroupClients, Msg: &protocol.Heartbeat{Ballot: r.announced}}})
	}
}

// notifyDifferences logs the members that are in another state, each once.
func (r *runner) notifyDifferences() {
	for _, d := range r.machine.differences {
		r.Log.Error("replicas differ", "members", fmt.Sprint(d.New), "in", subject(&d.Own), "entries", d.Own.Index)
	}
	r.machine.differences = nil
}

func (r *runner) logStart() {
	r.logged.next = r.now().Add(statusEvery)
	r.Log.Info("started",
		"role", r.Self.Role.String(), "id", r.Self.ID, "cluster", r.Cluster.String(), "acceptors", r.Quorum.Size(), "store", r.store.Identity().Store.String(),
		"applied", r.machine.List.Applied(), "length", r.machine.List.Length(),
		"datagram_bytes", r.Transport.MaxDatagram(), "window_bytes", r.Transport.Window())
}

// logTurn logs what operators need to know of a process: when it leads, why
// it can use none of the datagrams that it receives, and its counters.
func (r *runner) logTurn(now protocol.Time) {
	s := &r.logged
	if p := r.machine.Proposer; p != nil && p.Leading() != s.leading {
		s.leading = p.Leading()
		if s.leading {
			r.Log.Info("leading", "ballot", p.Ballot().String())
		} else {
			r.Log.Info("no longer leading", "leader", p.Leader())
		}
	}
	if recovering := r.machine.recovering(); recovering != s.recovering {
		s.recovering = recovering
		r.logIntegrity(now)
	}
	if now < s.next {
		return
	}
	s.next = now.Add(statusEvery)
	r.logIntegrity(now)
	r.in.Diagnose(r.Log)
	if only := r.machine.onlyCopy(now); only != s.onlyCopy {
		if s.onlyCopy = only; only {
			r.Log.Warn("this disk may have the only copy of older data", "remedy", "keep it, and start or replace the other full server")
		}
	}
	if p := r.machine.Proposer; p != nil && r.Self.Role == protocol.RoleProposer && p.Leader() == 0 {
		r.in.DiagnoseQuorum(r.Log, r.Quorum.Majority())
	}
	r.logElections()
	if r.Log.IsDebug() {
		r.Log.Debug("counters", r.counters()...)
	}
}

// logElections warns if this process was a candidate repeatedly, and still knows no leader.
// A majority is reachable then, because each candidacy follows a pre-vote.
func (r *runner) logElections() {
	p := r.machine.Proposer
	if p == nil {
		return
	}
	ballots := p.Stats().Candidacies
	switch tried := ballots - r.logged.ballots; {
	case p.Leader() != 0:
		r.logged.ballots = ballots
	case tried >= 2:
		r.logged.ballots = ballots
		r.Log.Warn("no leader after repeated elections: a majority answers, but does not promise in time; waiting longer",
			"candidacies", tried, "remedy", "check the latency of the voters' disks and links")
	}
}

// counters returns the fields of a log line.
func (r *runner) counters() []any {
	st, tr := r.store.Stats(), r.Transport.Stats()
	fields := []any{
		"applied", r.machine.List.Applied(), "length", r.machine.List.Length(),
		"fsyncs", st.Log.Syncs, "commits", st.Log.Commits, "records", st.Log.Records,
		"checkpoints", st.Checkpoints, "log_bytes", st.Log.DiskBytes, "database_bytes", st.DatabaseBytes, "disk_bytes", st.Log.DiskBytes + st.DatabaseBytes,
		"sent", tr.SentDatagrams, "send_failures", tr.SendFailures, "received", tr.ReceivedDatagrams, "overflowed", tr.Overflowed,
	}
	if p := r.machine.Proposer; p != nil {
		ps := p.Stats()
		fields = append(fields, "candidacies", ps.Candidacies, "retransmitted", ps.Retransmitted,
			"submits_too_long", ps.TooLong, "strangers", ps.Mismatches, "disputed", ps.Disputed)
	}
	if a := r.machine.Acceptor; a != nil {
		as := a.Stats()
		fields = append(fields, "abstained", as.Beyond+as.Full+as.Unvouched, "refused", as.Refused, "pin_conflicts", as.PinConflicts)
	}
	return append(fields, r.in.LogFields()...)
}

const statusEvery = 5 * time.Second
