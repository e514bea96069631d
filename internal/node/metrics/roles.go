package metrics

import (
	"paxos/acceptor"
	"paxos/internal/base/stats"
	"paxos/internal/node"
	"paxos/internal/node/meter"
)

// ofAcceptor returns the statistics of the acceptor, or zeros if there is none.
func ofAcceptor(f *node.Figures) acceptor.Stats {
	if f.Acceptor == nil {
		return acceptor.Stats{}
	}
	return *f.Acceptor
}

// voting are the metrics of an acceptor, or of the acceptor in a list server.
var voting = []metric{
	gauge("paxos_is_voter", "1 if this process is a member that votes; 0 for a learner, and for a member that is new, removed or has ended.", func(f *node.Figures) float64 { return boolValue(f.Self.Voter && !f.Removed) }),
	gauge("paxos_disk_below_reserve", "1 while this process's own disk is nearly full.", func(f *node.Figures) float64 { return boolValue(f.Low) }),
	gauge("paxos_ballot_round", "Round of the highest promised ballot.", func(f *node.Figures) float64 { return float64(f.Ballot.Round) }),
	gauge("paxos_trim_instance", "The last instance whose vote was replaced by the checkpoint.", func(f *node.Figures) float64 { return float64(f.Trim) }),
	count("paxos_votes_total", "Votes cast.", func(f *node.Figures) uint64 { return f.Acceptor.Voted }),
	count("paxos_votes_repeated_total", "Messages answered with an earlier vote.", func(f *node.Figures) uint64 { return f.Acceptor.Repeated }),
	reasonCounter("paxos_votes_withheld_total", "Messages of proposers that got neither vote nor promise, by reason.", withheld),
	gauge("paxos_votes_open", "Votes that wait for a checkpoint.", func(f *node.Figures) float64 { return float64(f.Acceptor.Open) }),
	gauge("paxos_votes_open_bytes", "Bytes of memory that votes waiting for a checkpoint take.", func(f *node.Figures) float64 { return float64(f.Acceptor.Bytes) }),
	count("paxos_promise_pages_total", "Pages of promises sent to candidates.", func(f *node.Figures) uint64 { return f.Acceptor.Pages }),
}

func withheld(f *node.Figures) map[string]uint64 {
	a := f.Acceptor
	return map[string]uint64{
		"old_ballot": a.Refused, "trimmed": a.Forgotten, "too_far_ahead": a.Beyond,
		"votes_full": a.Full, "removed": a.Removed, "not_vouched_for": a.Unvouched,
	}
}

// proposing are the metrics of a proposer, or of the proposer in a list server.
var proposing = []metric{
	gauge("paxos_leads", "1 while this process leads.", func(f *node.Figures) float64 { return boolValue(f.Leads) }),
	count("paxos_candidacies_total", "Elections that this process stood for.", func(f *node.Figures) uint64 { return f.Proposer.Candidacies }),
	count("paxos_leaderships_total", "Elections that this process won.", func(f *node.Figures) uint64 { return f.Proposer.Leaderships }),
	count("paxos_step_downs_total", "Leaderships of this process that ended.", func(f *node.Figures) uint64 { return f.Proposer.StepDowns }),
	count("paxos_yields_total", "Leaderships that this process handed over; also counted as step-downs.", func(f *node.Figures) uint64 { return f.Proposer.Transfers }),
	seconds("paxos_commit_seconds", "Seconds from the proposal of a value until the leader has applied it.", func(h *meter.Histograms) stats.Counts { return h.Commits }),
	count("paxos_proposed_values_total", "Values proposed, without no-ops and retransmissions.", func(f *node.Figures) uint64 { return f.Proposer.Values }),
	count("paxos_proposed_commands_total", "Commands in the values proposed.", func(f *node.Figures) uint64 { return f.Proposer.Commands }),
	count("paxos_proposed_bytes_total", "Bytes in the values proposed.", func(f *node.Figures) uint64 { return f.Proposer.Bytes }),
	count("paxos_retransmitted_total", "Values sent to the acceptors again.", func(f *node.Figures) uint64 { return f.Proposer.Retransmitted }),
	gauge("paxos_queued_bytes", "Bytes of commands that wait to be proposed.", func(f *node.Figures) float64 { return float64(f.Proposer.Queued) }),
	gauge("paxos_in_flight_values", "Values proposed and not decided yet.", func(f *node.Figures) float64 { return float64(f.Proposer.InFlight) }),
	gauge("paxos_window_bytes", "Bytes of values that may be in flight.", func(f *node.Figures) float64 { return float64(f.Proposer.Window) }),
	reasonCounter("paxos_commands_dropped_total", "Messages of clients that were dropped, by reason; clients repeat them.", refused),
	count("paxos_reads_total", "Linearizable reads, answered.", func(f *node.Figures) uint64 { return f.Proposer.Reads }),
	count("paxos_read_rounds_total", "Rounds of heartbeats for linearizable reads.", func(f *node.Figures) uint64 { return f.Proposer.ReadRounds }),
	gauge("paxos_unheard_voters", "Voters that have not answered this process for 5 s, if it leads.", func(f *node.Figures) float64 { return float64(f.UnheardVoters) }),
	gauge("paxos_disputed_acceptors", "Acceptors whose votes do not count because their store does not match the known one.", func(f *node.Figures) float64 { return float64(f.Proposer.Disputed) }),
	gauge("paxos_retransmit_timeout_seconds", "Seconds without an answer until a value is sent again.", func(f *node.Figures) float64 { return f.Proposer.RTO.Seconds() }),
}

func refused(f *node.Figures) map[string]uint64 {
	p := f.Proposer
	return map[string]uint64{"queue_full": p.Dropped, "disk_full": p.Refused, "too_long": p.TooLong, "too_many_readers": p.ReadsDropped}
}

// handingOut are the metrics of a learner that prints values.
var handingOut = []metric{
	gauge("paxos_output_entries", "Entries of the list up to the last one printed.", func(f *node.Figures) float64 { return float64(f.HandedOut) }),
}

// serving are the metrics of a list server's front end; package server has more.
var serving = []metric{
	gauge("paxos_certificate_expiry_timestamp_seconds", "Unix time at which the certificate in use expires, or its authority in --peer-ca or --tls-cert if that is earlier; 0 without TLS.", func(f *node.Figures) float64 { return float64(max(f.CertificateExpiry.Unix(), 0)) }),
	gauge("paxos_commands_waiting", "Commands that wait for their answer at this server.", func(f *node.Figures) float64 { return float64(f.Waiting) }),
	gauge("paxos_only_copy", "1 while this server leads a cluster with a witness, and no other full server is up to date.", func(f *node.Figures) float64 { return boolValue(f.OnlyCopy) }),
	count("paxos_comparisons_total", "Positions of the list at which a majority was in the same state as this server.", func(f *node.Figures) uint64 { return f.Compared.Agreed }),
	count("paxos_replica_differences_total", "States of other servers that differed from this one's at the same position; always 0 unless something is broken.", func(f *node.Figures) uint64 { return f.Compared.Differences }),

	linkGauge("paxos_link_bad", "1 if the peer is not connected, or the round trip is 1 s or more.", func(l meter.Link) float64 { return boolValue(l.Bad) }),
	linkGauge("paxos_link_round_trip_seconds", "Round trip to the peer, including all queues; grows while the peer is silent; 0 if unknown.", func(l meter.Link) float64 { return l.RoundTrip.Seconds() }),
	linkGauge("paxos_link_backlog_bytes", "Bytes queued or in flight to the peer.", func(l meter.Link) float64 { return float64(l.Backlog) }),
}

// submitting are the metrics of a client.
var submitting = []metric{
	count("paxos_client_submitted_total", "Values read from the input.", func(f *node.Figures) uint64 { return f.Client.Submitted }),
	count("paxos_client_acknowledged_total", "Values acknowledged.", func(f *node.Figures) uint64 { return f.Client.Acked }),
	count("paxos_client_repeated_total", "Messages with values, sent again.", func(f *node.Figures) uint64 { return f.Client.Repeated }),
	gauge("paxos_client_outstanding", "Values not acknowledged yet.", func(f *node.Figures) float64 { return float64(f.Client.Outstanding) }),
	gauge("paxos_client_session_open", "1 while there is a session that awaits no renewal.", func(f *node.Figures) float64 { return boolValue(f.Client.Session) }),
	gauge("paxos_client_retransmit_timeout_seconds", "Seconds without an answer until values are sent again.", func(f *node.Figures) float64 { return f.Client.RTO.Seconds() }),
	seconds("paxos_client_acknowledge_seconds", "Seconds from sending a value to its acknowledgement; one value at a time is measured.", func(h *meter.Histograms) stats.Counts { return h.Acks }),
}
