# Rules for Prometheus. docs/reference/metrics.md explains each alert, and what to do.
#
# The processes of one cluster, and only they, must have one "job", whose name begins with "paxos". "severity: page" is
# for what stops the cluster, or soon will, and for what needs a human before it gets worse; "ticket" can wait until
# morning.
#
# A program with several engines labels their metrics with "group". Each group is a cluster, so rules keep that label,
# except where they concern the whole process.
#
# Of a process that is down there are no series but Prometheus's own "up", and an aggregation over no series is no
# alert: so rules that count processes fall back to series that others of the cluster have, and to "up". alerts_test.yaml tests them: promtool test rules alerts_test.yaml
#
# Learners and removed members are not voters, and their own count of the voters may be outdated. A process of a release
# without paxos_is_voter and paxos_voters counts as a voter. Without paxos_leader_failures_total, every change of the leader counts.
#
# Some gauges are -1 if their value is unknown. A trend leaves those samples out.
#
# A scrape over TLS fails once the certificate has expired, so its last value counts while the target exists.
groups:
  - name: paxos
    rules:
      - alert: PaxosNoLeader
        expr: (max by (job, group) (paxos_leads) or 0 * max by (job, group) (paxos_node_info) or max by (job) (up{job=~"paxos.*"}) == 0) == 0
        for: 30s
        labels: {severity: page}
        annotations: {summary: "{{ $labels.job }}: no leader, so nothing is decided"}
      - alert: PaxosMajorityLost
        expr: (count by (job, group) (paxos_node_info{role=~"acceptor|server"} unless on (job, group, instance) paxos_is_voter == 0) or 0 * max by (job, group) (paxos_members)) <= (max by (job, group) (paxos_voters unless on (job, group, instance) paxos_is_voter == 0) or max by (job, group) (paxos_voters) or max by (job, group) (paxos_members)) / 2 or max by (job) (up{job=~"paxos.*"}) == 0
        for: 30s
        labels: {severity: page}
        annotations: {summary: "{{ $labels.job }}: no majority of the voters runs"}
      - alert: PaxosVoterDown
        expr: (count by (job, group) (paxos_node_info{role=~"acceptor|server"} unless on (job, group, instance) paxos_is_voter == 0) or 0 * max by (job, group) (paxos_members)) < (max by (job, group) (paxos_voters unless on (job, group, instance) paxos_is_voter == 0) or max by (job, group) (paxos_voters) or max by (job, group) (paxos_members))
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.job }}: a voter is down or not scraped"}
      - alert: PaxosProcessDown
        expr: up{job=~"paxos.*"} == 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} is down or not reached"}
      - alert: PaxosNoMetrics
        expr: absent(up{job=~"paxos.*"}) or group by (job) (up{job=~"paxos.*"} offset 1h) unless group by (job) (up{job=~"paxos.*"}) or up{job=~"paxos.*"} == 1 unless on (job, instance) paxos_node_info
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.job }} {{ $labels.instance }}: no metrics, so no other alert can fire"}
      - alert: PaxosRestarts
        expr: changes(process_start_time_seconds{job=~"paxos.*"}[15m]) > 2
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} restarts repeatedly: the last line of its log has the reason"}
      - alert: PaxosLoopStuck
        expr: paxos_loop_unanswered_seconds > 10 unless ignoring (condition) paxos_condition{condition="busy"}
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} hangs: its disk does not respond, or its output is not read"}
      - alert: PaxosMemberHangs
        expr: paxos_condition{condition=~"disk_hangs|machine_hangs"}
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} has made no progress for 20 s: {{ $labels.condition }}"}
      - alert: PaxosEngineFailed
        expr: paxos_condition{condition="failed"}
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: an error has ended an engine, and its program has not started it again"}
      - alert: PaxosMemberSick
        expr: max without (condition) (paxos_condition{condition=~"busy|recovering|no_space|cut_off|bad_link"} or count_over_time(paxos_condition{condition="busy"}[1m]) > ignoring (condition) 0.35 * count_over_time(paxos_loop_unanswered_seconds[1m]) or (paxos_condition{condition=~"behind|restoring|slow"} unless ignoring (condition) paxos_is_voter == 0)) unless paxos_uptime_seconds < 10
        for: 15s
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot do its part: paxos status has the reason"}
      - alert: PaxosVoterUnheard
        expr: max by (job, group) (paxos_voters - (paxos_unheard_voters > 0)) < sum by (job, group) (paxos_is_voter)
        for: 15s
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.job }}: a voter runs, but the leader does not hear it"}
      - alert: PaxosOutOfStep
        expr: paxos_stale_seconds > 30 or paxos_stale_seconds == -1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} does not keep up with its leader"}
      - alert: PaxosHearsNoLeader
        expr: paxos_leader_heard_seconds > 5 or paxos_leader_heard_seconds == -1
        for: 1m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} hears no leader"}
      - alert: PaxosLeaderChanges
        expr: increase(paxos_leader_failures_total[15m]) > 5
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} sees one leader after the other"}
      - alert: PaxosSlowSync
        expr: histogram_quantile(0.99, sum by (job, group, instance, le) (rate(paxos_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: 1 % of the commits to the log take over 0.1 s"}
      - alert: PaxosSlowCommit
        expr: histogram_quantile(0.99, sum by (job, group, le) (rate(paxos_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.job }}: 1 % of the values take over 0.5 s to be decided"}
      - alert: PaxosQueueFull
        expr: sum by (job, group) (rate(paxos_commands_dropped_total{reason="queue_full"}[5m])) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.job }}: clients send more than the cluster can take"}
      - alert: PaxosDiskFull
        expr: paxos_disk_below_reserve == 1 and paxos_disk_full == 1 or max by (job, group) (paxos_disk_full) == 1 unless on (job, group) paxos_disk_below_reserve == 1
        labels: {severity: page}
        annotations: {summary: "{{ $labels.job }} {{ $labels.instance }}: appends are refused because no majority has disk space"}
      - alert: PaxosDiskLow
        expr: paxos_disk_free_bytes >= 0 and paxos_disk_free_bytes < 2e9 and paxos_disk_free_bytes < 0.2 * paxos_disk_size_bytes
        for: 5m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: under 2 GB, and under a fifth, left on the disk"}
      - alert: PaxosDiskFillsUp
        expr: predict_linear((paxos_disk_free_bytes >= 0)[6h:1m], 2 * 86400) < 0
        for: 1h
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: at this rate, the disk will be full in two days"}
      - alert: PaxosCheckpointStuck
        expr: paxos_checkpoint_running == 1 and increase(paxos_checkpoints_total[5m]) == 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} cannot finish a checkpoint"}
      - alert: PaxosVotesWithheld
        expr: rate(paxos_votes_withheld_total{reason=~"votes_full|too_far_ahead"}[5m]) > 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} does not vote: its checkpoints do not keep up"}
      - alert: PaxosStoreDisputed
        expr: max by (job, group) (paxos_disputed_acceptors) > 0 or increase(paxos_pin_conflicts_total[15m]) > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.job }}: a store was wiped, copied or swapped"}
      - alert: PaxosStoreNeedsOperator
        expr: paxos_store_needs_operator == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: its store has a problem that cannot end by itself"}
      - alert: PaxosStoreDamaged
        expr: paxos_store_damaged_parts + paxos_store_recovering > 0
        for: 10m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: its store is damaged, and waits for its peers"}
      - alert: PaxosStoreRebuilt
        expr: time() - (paxos_store_rebuilt_timestamp_seconds != 0) < 3600
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has a rebuilt store: check the disk"}
      - alert: PaxosStoreRepaired
        expr: delta(paxos_store_repairs_total[1h]) > 0 or paxos_store_repairs_total - last_over_time(paxos_store_repairs_total[7d] offset 1h) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has repaired its store: check the disk"}
      - alert: PaxosScrubOverdue
        expr: (time() - (paxos_scrub_last_pass_timestamp_seconds != 0) or paxos_uptime_seconds and paxos_scrub_last_pass_timestamp_seconds == 0) > 7 * 86400
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: its store has not been scrubbed for a week"}
      - alert: PaxosBallotConflict
        expr: paxos_ballot_conflicts_total > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} heard two values for one instance in one ballot: this must never be"}
      - alert: PaxosReplicasDiffer
        expr: max by (job, group) (increase(paxos_replica_differences_total[1h])) > 0
        labels: {severity: page}
        annotations: {summary: "{{ $labels.job }}: servers are in different states"}
      - alert: PaxosOnlyCopy
        expr: paxos_only_copy == 1
        for: 1m
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }} may have the only copy of older values"}
      - alert: PaxosNotBelieved
        expr: sum by (job, group, instance, reason) (rate(paxos_messages_dropped_total{reason=~"unauthentic|other_time|replayed|bad_checksum|malformed|stranger"}[5m])) > 1
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} drops what it hears: {{ $labels.reason }}"}
      - alert: PaxosBuffersOverflow
        expr: rate(paxos_network_overflowed_total[5m]) > 10
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} loses datagrams because its socket buffer is full"}
      - alert: PaxosRetransmits
        expr: sum by (job, group) (rate(paxos_retransmitted_total[5m])) > 0.05 * sum by (job, group) (rate(paxos_proposed_values_total[5m])) + 1
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.job }}: more than 5 % of the values are sent twice"}
      - alert: PaxosCatchesUpAgain
        expr: increase(paxos_catch_ups_begun_total[15m]) > 3 or increase(paxos_catch_ups_useless_total[15m]) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} copies checkpoints over and over, or damaged ones"}
      - alert: PaxosPeerDown
        expr: paxos_peer_connected == 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has no connection to server {{ $labels.peer }}"}
      - alert: PaxosLinkBad
        expr: max by (job, group, instance, peer) (avg_over_time(paxos_link_bad[4m])) > 0.5 unless on (job, group, instance, peer) max_over_time(paxos_peer_connected[4m]) == 0
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has a slow or broken link to server {{ $labels.peer }}"}
      - alert: PaxosRequestsFail
        expr: sum by (job) (rate(paxos_http_request_seconds_count{code=~"5..", endpoint!~".* /readyz"}[5m])) > 0.01 * sum by (job) (rate(paxos_http_request_seconds_count[5m]))
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.job }}: over 1 % of the requests fail"}
      - alert: PaxosCertificateExpires
        expr: (paxos_certificate_expiry_timestamp_seconds != 0) - time() < 14 * 86400
        for: 10m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }}: its certificate expires within 14 days, or has expired"}
      - alert: PaxosCertificateExpired
        expr: (last_over_time(paxos_certificate_expiry_timestamp_seconds[1d]) != 0) - time() < 3600 and on (job, instance) up
        labels: {severity: page}
        annotations: {summary: "{{ $labels.instance }}: its certificate has expired, or will within an hour, which locks out all clients"}
      - alert: PaxosReloadFails
        expr: paxos_reload_failing == 1
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} refuses a file, and keeps its old tokens or certificates"}
      - alert: PaxosBatchesRefused
        expr: increase(paxos_http_refused_batches_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has refused a batch of values, so a log shipper has lost lines or is stuck"}
      - alert: PaxosLogLinesDropped
        expr: increase(paxos_logger_dropped_lines_total[1h]) > 0
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} has dropped log lines"}
      - alert: PaxosFilesRunOut
        expr: process_open_fds{job=~"paxos.*"} > 0.8 * process_max_fds{job=~"paxos.*"}
        for: 5m
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.instance }} soon has no file descriptors left"}
      - alert: PaxosVersionsDiffer
        expr: count by (job) (count by (job, version) (paxos_build_info)) > 1
        for: 1d
        labels: {severity: ticket}
        annotations: {summary: "{{ $labels.job }} has been running several versions for a day"}
