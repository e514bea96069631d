package metrics

import (
	"maps"

	"paxos/internal/base/stats"
	"paxos/internal/node"
	"paxos/internal/node/meter"
	"paxos/protocol"
)

// family is a group of metrics of those processes for which has returns true.
type family struct {
	has     func(*node.Figures) bool
	metrics []metric
}

// families are all metrics except for the two that consist only
// of labels, and those that package server adds for its requests.
var families = []family{
	{func(*node.Figures) bool { return true }, common},
	{func(f *node.Figures) bool { return f.Learner != nil }, storing},
	{func(f *node.Figures) bool { return f.Learner != nil }, onDisk},
	{func(f *node.Figures) bool { return f.Learner != nil }, integrity},
	{func(f *node.Figures) bool { return f.Learner != nil }, catchingUp},
	{func(f *node.Figures) bool { return f.Acceptor != nil }, voting},
	{func(f *node.Figures) bool { return f.Proposer != nil }, proposing},
	{func(f *node.Figures) bool { return f.HandsOut }, handingOut},
	{func(f *node.Figures) bool { return f.Role == protocol.RoleServer }, serving},
	{func(f *node.Figures) bool { return f.Client != nil }, submitting},
}

var common = []metric{
	gauge("paxos_uptime_seconds", "Seconds since the start of the process.", func(f *node.Figures) float64 { return f.Uptime.Seconds() }),
	gauge("paxos_loop_unanswered_seconds", "For how long the event loop has not answered scrapes; 0 if it does.", func(f *node.Figures) float64 { return f.Unanswered.Seconds() }),
	count("paxos_logger_dropped_lines_total", "Log lines that were dropped because stderr, or the logger of the program, was slow or failed.", func(f *node.Figures) uint64 { return f.DroppedLogLines }),
	reasonCounter("paxos_messages_dropped_total", "Messages received and dropped before they were used, by reason.", dropped),

	count("paxos_network_sent_messages_total", "Datagrams, or frames between list servers, handed to the network.", func(f *node.Figures) uint64 { return f.Network.SentDatagrams }),
	count("paxos_network_sent_bytes_total", "Bytes handed to the network.", func(f *node.Figures) uint64 { return f.Network.SentBytes }),
	count("paxos_network_send_failures_total", "Messages that the network refused.", func(f *node.Figures) uint64 { return f.Network.SendFailures }),
	count("paxos_network_received_messages_total", "Messages received.", func(f *node.Figures) uint64 { return f.Network.ReceivedDatagrams }),
	count("paxos_network_received_bytes_total", "Bytes received.", func(f *node.Figures) uint64 { return f.Network.ReceivedBytes }),
	count("paxos_network_oversized_total", "Messages dropped because they were too large.", func(f *node.Figures) uint64 { return f.Network.Oversized }),
	count("paxos_network_overflowed_total", "Datagrams lost because the receive buffer was full.", func(f *node.Figures) uint64 { return f.Network.Overflowed }),
	count("paxos_network_receive_errors_total", "Temporary errors while receiving.", func(f *node.Figures) uint64 { return f.Network.ReceiveErrors }),
}

// dropped counts the messages dropped by the loop, by a sealed transport, and by
// the cores because they came from a store that is not the bound one (rule 10).
func dropped(f *node.Figures) map[string]uint64 {
	all := maps.Clone(f.Drops)
	if all == nil {
		all = make(map[string]uint64)
	}
	all["unauthentic"], all["other_time"] = f.Network.Unauthentic, f.Network.Stale
	all["replayed"], all["crowded"] = f.Network.Replayed, f.Network.Crowded
	if f.Learner != nil { // released alert rules select this label
		all["stranger"] += f.Learner.NonMembers
	}
	if f.Proposer != nil {
		all["stranger"] += f.Proposer.Mismatches
	}
	return all
}

// storing are the metrics of every process with a store: its progress, and the leader it follows.
var storing = []metric{
	conditionGauge("paxos_condition", "Always 1; the label is ok, or names why this process cannot do its part."),
	gauge("paxos_leader_id", "Id of the leader; 0 if none is known.", func(f *node.Figures) float64 { return float64(f.Leader) }),
	count("paxos_leader_changes_total", "Changes of the leader, or of its ballot.", func(f *node.Figures) uint64 { return f.Leaders }),
	count("paxos_leader_failures_total", "Changes of the leader without a hand-over, and hand-overs because the leader was sick.", func(f *node.Figures) uint64 { return f.LeaderFailures }),
	gauge("paxos_leader_heard_seconds", "Seconds since the last heartbeat of a leader; 0 if this process leads, -1 if there was none.", func(f *node.Figures) float64 { return max(f.LeaderHeard.Seconds(), -1) }),
	gauge("paxos_stale_seconds", "Seconds since this process is last known to have had everything that was decided; -1 if it never has.", func(f *node.Figures) float64 { return max(f.Stale.Seconds(), -1) }),
	gauge("paxos_decided_instance", "The last instance known to be decided.", func(f *node.Figures) float64 { return float64(f.Decided) }),
	gauge("paxos_applied_instance", "The last instance applied.", func(f *node.Figures) float64 { return float64(f.Applied) }),
	gauge("paxos_checkpoint_instance", "The last instance in the durable checkpoint.", func(f *node.Figures) float64 { return float64(f.Checkpoint) }),
	gauge("paxos_list_length", "Entries in the list, including trimmed ones.", func(f *node.Figures) float64 { return float64(f.Length) }),
	gauge("paxos_list_first_index", "Index of the first retained entry; all before it were trimmed.", func(f *node.Figures) float64 { return float64(f.Front.First) }),
	gauge("paxos_retention_max_bytes", "Limit on the size of the retained entries; 0: none.", func(f *node.Figures) float64 { return float64(f.Front.Policy.MaxBytes) }),
	gauge("paxos_retention_max_entries", "Limit on the number of retained entries; 0: none.", func(f *node.Figures) float64 { return float64(f.Front.Policy.MaxEntries) }),
	gauge("paxos_retention_max_age_seconds", "Limit on the age of the retained entries; 0: none.", func(f *node.Figures) float64 { return float64(f.Front.Policy.MaxAgeSeconds) }),
	gauge("paxos_sessions", "Sessions that the list knows.", func(f *node.Figures) float64 { return float64(f.Sessions) }),
	gauge("paxos_members", "Servers or acceptors of the cluster, including those that do not vote.", func(f *node.Figures) float64 { return float64(len(f.Members)) }),
	gauge("paxos_voters", "Members that vote, including a witness.", voters),
	gauge("paxos_disk_full", "1 while commands are refused because no majority of the voters runs and has disk space.", func(f *node.Figures) float64 { return boolValue(f.Full) }),
	sizes("paxos_value_commands", "Commands in a decided value.", func(h *meter.Histograms) stats.Counts { return h.Commands }),
	count("paxos_pin_conflicts_total", "Messages that name another store for an acceptor than the known one.", func(f *node.Figures) uint64 { return f.Learner.PinConflicts + ofAcceptor(f).PinConflicts }),
	count("paxos_ballot_conflicts_total", "Second values for an instance in one ballot; always 0 unless a proposer is broken.", func(f *node.Figures) uint64 { return f.Learner.Conflicts + ofAcceptor(f).Conflicts }),
}

func voters(f *node.Figures) (n float64) {
	for _, m := range f.Members {
		n += boolValue(m.Voter)
	}
	return n
}

// onDisk are the metrics of the store.
var onDisk = []metric{
	gauge("paxos_log_bytes", "Size of the log on the disk.", func(f *node.Figures) float64 { return float64(f.Store.Log.DiskBytes) }),
	count("paxos_log_syncs_total", "Syncs of log files.", func(f *node.Figures) uint64 { return f.Store.Log.Syncs }),
	count("paxos_log_commits_total", "Batches committed to the log.", func(f *node.Figures) uint64 { return f.Store.Log.Commits }),
	count("paxos_log_records_total", "Records written to the log.", func(f *node.Figures) uint64 { return f.Store.Log.Records }),
	count("paxos_log_written_bytes_total", "Bytes written to the log.", func(f *node.Figures) uint64 { return f.Store.Log.Bytes }),
	count("paxos_log_late_segments_total", "Files that a commit had to create itself because none was prepared.", func(f *node.Figures) uint64 { return f.Store.Log.Inline }),
	seconds("paxos_log_sync_seconds", "Duration of a group commit: its write and its sync.", func(h *meter.Histograms) stats.Counts { return h.Syncs }),
	sizes("paxos_log_commit_records", "Records made durable by one sync.", func(h *meter.Histograms) stats.Counts { return h.Records }),
	sizes("paxos_log_commit_bytes", "Bytes made durable by one sync.", func(h *meter.Histograms) stats.Counts { return h.Bytes }),
	gauge("paxos_disk_waiting_records", "Records that wait for the disk.", func(f *node.Figures) float64 { return float64(f.DiskRecords) }),
	gauge("paxos_disk_waiting_messages", "Messages that wait until records are durable.", func(f *node.Figures) float64 { return float64(f.DiskMessages) }),
	gauge("paxos_disk_free_bytes", "Bytes free on the disk; -1 if unknown.", func(f *node.Figures) float64 { return float64(f.FreeBytes) }),
	gauge("paxos_disk_size_bytes", "Size of the store's volume; -1 if unknown.", func(f *node.Figures) float64 { return float64(f.VolumeBytes) }),

	gauge("paxos_database_bytes", "Size of the database on the disk.", func(f *node.Figures) float64 { return float64(f.Store.DatabaseBytes) }),
	count("paxos_database_transactions_total", "Transactions of the database.", func(f *node.Figures) uint64 { return f.Store.Transactions }),
	count("paxos_database_written_bytes_total", "Bytes written to the database.", func(f *node.Figures) uint64 { return f.Store.SavedBytes }),
	count("paxos_checkpoints_total", "Checkpoints written.", func(f *node.Figures) uint64 { return f.Store.Checkpoints }),
	gauge("paxos_checkpoint_running", "1 while a checkpoint is written.", func(f *node.Figures) float64 { return boolValue(f.Checkpointing) }),
	gauge("paxos_checkpoint_pending_bytes", "Bytes of values applied since the last checkpoint began.", func(f *node.Figures) float64 { return float64(f.PendingBytes) }),
	seconds("paxos_checkpoint_seconds", "Seconds to write a checkpoint, in the background.", func(h *meter.Histograms) stats.Counts { return h.Checkpoints }),
}

// integrity are the metrics of damage to the store, and of its repair.
var integrity = []metric{
	gauge("paxos_store_recovering", "1 while this process may have lost votes, and takes no part in elections.", func(f *node.Figures) float64 { return boolValue(f.Integrity.Recovering) }),
	gauge("paxos_store_damaged_parts", "Damaged chunks, images and checkpoints that wait for a repair.", func(f *node.Figures) float64 { return float64(f.Integrity.Damaged) }),
	gauge("paxos_store_needs_operator", "1 while the store has a problem that cannot end by itself; the log and the status describe it.", func(f *node.Figures) float64 { return boolValue(f.Integrity.NeedsOperator) }),
	count("paxos_store_repairs_total", "Repaired parts and salvaged logs in the life of the store, and rebuilds in its folder.", func(f *node.Figures) uint64 { return f.Integrity.Repairs }),
	gauge("paxos_store_rebuilt_timestamp_seconds", "Unix time at which a rebuild last replaced the store; 0 if none has.", func(f *node.Figures) float64 { return float64(max(f.Integrity.RebuiltAt.Unix(), 0)) }),
	gauge("paxos_scrub_last_pass_timestamp_seconds", "Unix time at which the scrubber last ended a full pass; 0 if it never has.", func(f *node.Figures) float64 { return float64(max(f.Integrity.ScrubbedAt.Unix(), 0)) }),
}

// catchingUp are the metrics of repairs and checkpoint transfers between processes.
var catchingUp = []metric{
	count("paxos_repairs_asked_total", "Requests sent for decisions that were missed.", func(f *node.Figures) uint64 { return f.Learner.Asked }),
	count("paxos_repairs_answered_total", "Pages of decisions sent to peers that asked.", func(f *node.Figures) uint64 { return f.Learner.Answered }),
	count("paxos_values_dropped_total", "Values received out of order and dropped because the buffer was full.", func(f *node.Figures) uint64 { return f.Learner.Dropped }),
	gauge("paxos_values_held_bytes", "Bytes of values that wait for earlier ones.", func(f *node.Figures) float64 { return float64(f.Learner.HeldBytes) }),
	gauge("paxos_decisions_cached_bytes", "Bytes of recent decisions kept for peers.", func(f *node.Figures) float64 { return float64(f.Learner.CacheBytes) }),
	count("paxos_catch_ups_begun_total", "Transfers of a peer's checkpoint, begun.", func(f *node.Figures) uint64 { return f.CatchUps.Begun }),
	count("paxos_catch_ups_installed_total", "Checkpoints of peers, installed.", func(f *node.Figures) uint64 { return f.CatchUps.Installed }),
	count("paxos_catch_ups_useless_total", "Checkpoints of peers, refused because they were damaged or did not fit.", func(f *node.Figures) uint64 { return f.CatchUps.Rejected }),
	gauge("paxos_catch_up_running", "1 while a checkpoint is copied from a peer.", func(f *node.Figures) float64 { return boolValue(f.CatchUps.Running) }),
	count("paxos_snapshot_requests_total", "Requests of peers for parts of a checkpoint, answered.", func(f *node.Figures) uint64 { return f.CatchUps.Answered }),
	count("paxos_snapshot_requests_dropped_total", "Requests of peers for checkpoints or old decisions, dropped because too many waited.", func(f *node.Figures) uint64 { return f.CatchUps.Dropped }),
	gauge("paxos_snapshot_requests_waiting", "Requests of peers for checkpoints or old decisions that wait.", func(f *node.Figures) float64 { return float64(f.CatchUps.Waiting) }),
}
