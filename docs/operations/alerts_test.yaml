# Tests of the rules in alerts.yaml: promtool test rules alerts_test.yaml
#
# Most cases are a cluster of three list servers, n1 to n3, of which n1 leads. It works for 10 minutes; then something
# happens to it. A process that does not answer has up 0, and no other series (stale).
rule_files: [alerts.yaml]
evaluation_interval: 15s

tests:
  - name: all is well
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x400'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '1x400'}
      - {series: 'up{job="paxos-a", instance="n3"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n2"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2"}', values: '0x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n3", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n3"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n3"}', values: '0x400'}
    alert_rule_test:
      - {eval_time: 90m, alertname: PaxosNoLeader}
      - {eval_time: 90m, alertname: PaxosMajorityLost}
      - {eval_time: 90m, alertname: PaxosVoterDown}
      - {eval_time: 90m, alertname: PaxosProcessDown}
      - {eval_time: 90m, alertname: PaxosNoMetrics}

  - name: sick members, beside an election, a start and a join
    interval: 15s
    input_series:
      - {series: 'paxos_condition{job="paxos-a", instance="n1", condition="disk_hangs"}', values: '1x4'}
      - {series: 'paxos_condition{job="paxos-a", instance="n2", condition="bad_link"}', values: '1 stale'}
      - {series: 'paxos_condition{job="paxos-a", instance="n2", condition="behind"}', values: '_ 1x3'}
      - {series: 'paxos_condition{job="paxos-a", instance="n3", condition="no_space"}', values: '1x4'}
      - {series: 'paxos_condition{job="paxos-a", instance="n4", condition="electing"}', values: '1x4'}
      - {series: 'paxos_condition{job="paxos-a", instance="n5", condition="cut_off"}', values: '1'}
      - {series: 'paxos_uptime_seconds{job="paxos-a", instance="n5"}', values: '1'}
      - {series: 'paxos_condition{job="paxos-a", instance="n6", condition="behind"}', values: '1x4'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n6"}', values: '0x4'}
      - {series: 'paxos_loop_unanswered_seconds{job="paxos-a", instance="n7"}', values: '0 15'}
    alert_rule_test:
      - eval_time: 0s
        alertname: PaxosMemberHangs
        exp_alerts:
          - exp_labels: {severity: page, job: paxos-a, instance: n1, condition: disk_hangs}
            exp_annotations: {summary: "n1 has made no progress for 20 s: disk_hangs"}
      - eval_time: 15s
        alertname: PaxosMemberSick
        exp_alerts:
          - exp_labels: {severity: ticket, job: paxos-a, instance: n2}
            exp_annotations: {summary: "n2 cannot do its part: paxos status has the reason"}
          - exp_labels: {severity: ticket, job: paxos-a, instance: n3}
            exp_annotations: {summary: "n3 cannot do its part: paxos status has the reason"}
      - eval_time: 15s
        alertname: PaxosLoopStuck
        exp_alerts:
          - exp_labels: {severity: page, job: paxos-a, instance: n7}
            exp_annotations: {summary: "n7 hangs: its disk does not respond, or its output is not read"}

  - name: n1 waits for a slow checkpoint, n2 blocks again and again, n3 once, and n4 is slow or busy
    interval: 15s
    input_series:
      - {series: 'paxos_loop_unanswered_seconds{job="paxos-a", instance="n1"}', values: '1+15x8'}
      - {series: 'paxos_condition{job="paxos-a", instance="n1", condition="busy"}', values: '1x8'}
      - {series: 'paxos_loop_unanswered_seconds{job="paxos-a", instance="n2"}', values: '7 0 7 0 7 0 7 0 7'}
      - {series: 'paxos_condition{job="paxos-a", instance="n2", condition="busy"}', values: '1 stale 1 stale 1 stale 1 stale 1'}
      - {series: 'paxos_loop_unanswered_seconds{job="paxos-a", instance="n3"}', values: '0x6 7 0'}
      - {series: 'paxos_condition{job="paxos-a", instance="n3", condition="busy"}', values: '_x7 1 stale'}
      - {series: 'paxos_condition{job="paxos-a", instance="n4", condition="slow"}', values: '_x7 1 stale'}
      - {series: 'paxos_condition{job="paxos-a", instance="n4", condition="busy"}', values: '_x8 1'}
    alert_rule_test:
      - {eval_time: 2m, alertname: PaxosLoopStuck}
      - eval_time: 2m
        alertname: PaxosMemberSick
        exp_alerts:
          - exp_labels: {severity: ticket, job: paxos-a, instance: n1}
            exp_annotations: {summary: "n1 cannot do its part: paxos status has the reason"}
          - exp_labels: {severity: ticket, job: paxos-a, instance: n2}
            exp_annotations: {summary: "n2 cannot do its part: paxos status has the reason"}
          - exp_labels: {severity: ticket, job: paxos-a, instance: n4}
            exp_annotations: {summary: "n4 cannot do its part: paxos status has the reason"}

  - name: group a has failed on n1, b has stopped everywhere, c has left n1, d starts again, and e has failed everywhere
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x40'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '1x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", group="a", role="server"}', values: '1x40'}
      - {series: 'paxos_condition{job="paxos-a", instance="n1", group="a", condition="failed"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1", group="a"}', values: '0x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1", group="a"}', values: '0x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1", group="a"}', values: '3x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n1", group="a"}', values: '3x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", group="a", role="server"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2", group="a"}', values: '1x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2", group="a"}', values: '1x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n2", group="a"}', values: '3x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n2", group="a"}', values: '3x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n3", group="a", role="server"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n3", group="a"}', values: '1x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n3", group="a"}', values: '0x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n3", group="a"}', values: '3x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n3", group="a"}', values: '3x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", group="b", role="server"}', values: '1x40'}
      - {series: 'paxos_condition{job="paxos-a", instance="n1", group="b", condition="stopped"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1", group="b"}', values: '0x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1", group="b"}', values: '0x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1", group="b"}', values: '2x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n1", group="b"}', values: '2x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", group="b", role="server"}', values: '1x40'}
      - {series: 'paxos_condition{job="paxos-a", instance="n2", group="b", condition="stopped"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2", group="b"}', values: '0x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2", group="b"}', values: '0x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n2", group="b"}', values: '2x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n2", group="b"}', values: '2x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", group="c", role="server"}', values: '1x40'}
      - {series: 'paxos_condition{job="paxos-a", instance="n1", group="c", condition="stopped"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1", group="c"}', values: '0x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1", group="c"}', values: '0x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1", group="c"}', values: '2x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n1", group="c"}', values: '2x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", group="c", role="server"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2", group="c"}', values: '1x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2", group="c"}', values: '1x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n2", group="c"}', values: '1x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n2", group="c"}', values: '1x40'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", group="e", role="server"}', values: '1x40'}
      - {series: 'paxos_condition{job="paxos-a", instance="n1", group="e", condition="failed"}', values: '1x40'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1", group="e"}', values: '0x40'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1", group="e"}', values: '0x40'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1", group="e"}', values: '1x40'}
      - {series: 'paxos_members{job="paxos-a", instance="n1", group="e"}', values: '1x40'}
      - {series: 'paxos_condition{job="paxos-a", instance="n1", group="d", condition="failed"}', values: '_x5 1x2 stale'}
    alert_rule_test:
      - eval_time: 105s
        alertname: PaxosEngineFailed
        exp_alerts:
          - exp_labels: {severity: page, job: paxos-a, instance: n1, group: a, condition: failed}
            exp_annotations: {summary: "n1: an error has ended an engine, and its program has not started it again"}
          - exp_labels: {severity: page, job: paxos-a, instance: n1, group: e, condition: failed}
            exp_annotations: {summary: "n1: an error has ended an engine, and its program has not started it again"}
      - eval_time: 6m
        alertname: PaxosNoLeader
        exp_alerts:
          - exp_labels: {severity: page, job: paxos-a, group: b}
            exp_annotations: {summary: "paxos-a: no leader, so nothing is decided"}
          - exp_labels: {severity: page, job: paxos-a, group: e}
            exp_annotations: {summary: "paxos-a: no leader, so nothing is decided"}
      - eval_time: 6m
        alertname: PaxosMajorityLost
        exp_alerts:
          - exp_labels: {severity: page, job: paxos-a, group: b}
            exp_annotations: {summary: "paxos-a: no majority of the voters runs"}
          - exp_labels: {severity: page, job: paxos-a, group: e}
            exp_annotations: {summary: "paxos-a: no majority of the voters runs"}
      - eval_time: 6m
        alertname: PaxosVoterDown
        exp_alerts:
          - exp_labels: {severity: ticket, job: paxos-a, group: a}
            exp_annotations: {summary: "paxos-a: a voter is down or not scraped"}
          - exp_labels: {severity: ticket, job: paxos-a, group: b}
            exp_annotations: {summary: "paxos-a: a voter is down or not scraped"}
          - exp_labels: {severity: ticket, job: paxos-a, group: e}
            exp_annotations: {summary: "paxos-a: a voter is down or not scraped"}
      - {eval_time: 6m, alertname: PaxosNoMetrics}

  - name: the leader does not hear a voter, which runs in paxos-a, and is down in paxos-b
    interval: 15s
    input_series:
      - {series: 'paxos_unheard_voters{job="paxos-a", instance="p1"}', values: '1x4'}
      - {series: 'paxos_voters{job="paxos-a", instance="p1"}', values: '3x4'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1"}', values: '1x4'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2"}', values: '1x4'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n3"}', values: '1x4'}
      - {series: 'paxos_unheard_voters{job="paxos-b", instance="p1"}', values: '1x4'}
      - {series: 'paxos_voters{job="paxos-b", instance="p1"}', values: '3x4'}
      - {series: 'paxos_is_voter{job="paxos-b", instance="n1"}', values: '1x4'}
      - {series: 'paxos_is_voter{job="paxos-b", instance="n2"}', values: '1x4'}
    alert_rule_test:
      - eval_time: 15s
        alertname: PaxosVoterUnheard
        exp_alerts:
          - exp_labels: {severity: ticket, job: paxos-a}
            exp_annotations: {summary: "paxos-a: a voter runs, but the leader does not hear it"}

  - name: planned hand-overs at n1, and failed leaders at n2
    interval: 1m
    input_series:
      - {series: 'paxos_leader_changes_total{job="paxos-a", instance="n1"}', values: '0+1x15'}
      - {series: 'paxos_leader_changes_total{job="paxos-a", instance="n2"}', values: '0+1x15'}
      - {series: 'paxos_leader_failures_total{job="paxos-a", instance="n1"}', values: '0x15'}
      - {series: 'paxos_leader_failures_total{job="paxos-a", instance="n2"}', values: '0+1x15'}
    alert_rule_test:
      - eval_time: 15m
        alertname: PaxosLeaderChanges
        exp_alerts:
          - exp_labels: {severity: ticket, job: paxos-a, instance: n2}
            exp_annotations: {summary: "n2 sees one leader after the other"}

  - name: one is down, and another one leads
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x40 0x400'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '1x400'}
      - {series: 'up{job="paxos-a", instance="n3"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '3x40 stale'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1"}', values: '1x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n2"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2"}', values: '0x40 1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n3", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n3"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n3"}', values: '0x400'}
    alert_rule_test:
      - {eval_time: 20m, alertname: PaxosNoLeader}
      - {eval_time: 20m, alertname: PaxosMajorityLost}
      - eval_time: 20m
        alertname: PaxosVoterDown
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: ticket}
            exp_annotations: {summary: "paxos-a: a voter is down or not scraped"}
      - eval_time: 20m
        alertname: PaxosProcessDown
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 is down or not reached"}
      - {eval_time: 20m, alertname: PaxosNoMetrics}

  - name: two are down
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x40 0x400'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '1x40 0x400'}
      - {series: 'up{job="paxos-a", instance="n3"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '3x40 stale'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1"}', values: '1x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n2"}', values: '3x40 stale'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2"}', values: '0x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n3", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n3"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n3"}', values: '0x400'}
    alert_rule_test:
      - eval_time: 20m
        alertname: PaxosNoLeader
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: no leader, so nothing is decided"}
      - eval_time: 20m
        alertname: PaxosMajorityLost
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: no majority of the voters runs"}
      - eval_time: 20m
        alertname: PaxosVoterDown
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: ticket}
            exp_annotations: {summary: "paxos-a: a voter is down or not scraped"}
      - eval_time: 20m
        alertname: PaxosProcessDown
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 is down or not reached"}
          - exp_labels: {job: paxos-a, instance: n2, severity: ticket}
            exp_annotations: {summary: "n2 is down or not reached"}
      - {eval_time: 20m, alertname: PaxosNoMetrics}

  - name: all are down
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x40 0x400'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '1x40 0x400'}
      - {series: 'up{job="paxos-a", instance="n3"}', values: '1x40 0x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '3x40 stale'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1"}', values: '1x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n2"}', values: '3x40 stale'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2"}', values: '0x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n3", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n3"}', values: '3x40 stale'}
      - {series: 'paxos_leads{job="paxos-a", instance="n3"}', values: '0x40 stale'}
    alert_rule_test:
      - eval_time: 20m
        alertname: PaxosNoLeader
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: no leader, so nothing is decided"}
      - eval_time: 20m
        alertname: PaxosMajorityLost
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: no majority of the voters runs"}
      - {eval_time: 20m, alertname: PaxosVoterDown}
      - eval_time: 20m
        alertname: PaxosProcessDown
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 is down or not reached"}
          - exp_labels: {job: paxos-a, instance: n2, severity: ticket}
            exp_annotations: {summary: "n2 is down or not reached"}
          - exp_labels: {job: paxos-a, instance: n3, severity: ticket}
            exp_annotations: {summary: "n3 is down or not reached"}
      - {eval_time: 20m, alertname: PaxosNoMetrics}

  - name: all were down from the start of Prometheus on
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '0x400'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '0x400'}
      - {series: 'up{job="paxos-a", instance="n3"}', values: '0x400'}
    alert_rule_test:
      - eval_time: 20m
        alertname: PaxosNoLeader
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: no leader, so nothing is decided"}
      - eval_time: 20m
        alertname: PaxosMajorityLost
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: no majority of the voters runs"}
      - {eval_time: 20m, alertname: PaxosVoterDown}
      - eval_time: 20m
        alertname: PaxosProcessDown
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 is down or not reached"}
          - exp_labels: {job: paxos-a, instance: n2, severity: ticket}
            exp_annotations: {summary: "n2 is down or not reached"}
          - exp_labels: {job: paxos-a, instance: n3, severity: ticket}
            exp_annotations: {summary: "n3 is down or not reached"}
      - {eval_time: 20m, alertname: PaxosNoMetrics}

  - name: multicast roles, all proposers are down
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-m", instance="a1"}', values: '1x400'}
      - {series: 'up{job="paxos-m", instance="p1"}', values: '1x40 0x400'}
      - {series: 'paxos_node_info{job="paxos-m", instance="a1", role="acceptor"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-m", instance="a1"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-m", instance="p1", role="proposer"}', values: '1x40 stale'}
      - {series: 'paxos_leads{job="paxos-m", instance="p1"}', values: '1x40 stale'}
    alert_rule_test:
      - {eval_time: 9m, alertname: PaxosNoLeader}
      - eval_time: 20m
        alertname: PaxosNoLeader
        exp_alerts:
          - exp_labels: {job: paxos-m, severity: page}
            exp_annotations: {summary: "paxos-m: no leader, so nothing is decided"}
      - {eval_time: 20m, alertname: PaxosMajorityLost}
      - {eval_time: 20m, alertname: PaxosVoterDown}

  - name: multicast roles, all acceptors are down
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-m", instance="a1"}', values: '1x40 0x400'}
      - {series: 'up{job="paxos-m", instance="p1"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-m", instance="a1", role="acceptor"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-m", instance="a1"}', values: '1x40 stale'}
      - {series: 'paxos_node_info{job="paxos-m", instance="p1", role="proposer"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-m", instance="p1"}', values: '1x400'}
      - {series: 'paxos_leads{job="paxos-m", instance="p1"}', values: '1x400'}
    alert_rule_test:
      - {eval_time: 9m, alertname: PaxosMajorityLost}
      - eval_time: 20m
        alertname: PaxosMajorityLost
        exp_alerts:
          - exp_labels: {job: paxos-m, severity: page}
            exp_annotations: {summary: "paxos-m: no majority of the voters runs"}
      - eval_time: 20m
        alertname: PaxosVoterDown
        exp_alerts:
          - exp_labels: {job: paxos-m, severity: ticket}
            exp_annotations: {summary: "paxos-m: a voter is down or not scraped"}

  - name: Prometheus has lost the targets of one cluster
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x40 stale'}
      - {series: 'up{job="paxos-b", instance="m1"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-b", instance="m1", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-b", instance="m1"}', values: '1x400'}
      - {series: 'paxos_leads{job="paxos-b", instance="m1"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '3x40 stale'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1"}', values: '1x40 stale'}
    alert_rule_test:
      - {eval_time: 65m, alertname: PaxosNoLeader}
      - {eval_time: 65m, alertname: PaxosMajorityLost}
      - {eval_time: 65m, alertname: PaxosVoterDown}
      - {eval_time: 65m, alertname: PaxosProcessDown}
      - eval_time: 65m
        alertname: PaxosNoMetrics
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a : no metrics, so no other alert can fire"}

  - name: one server differs from the others, and stops
    interval: 15s
    input_series:
      - {series: 'paxos_replica_differences_total{job="paxos-a", instance="n1"}', values: '0x40 1x400'}
      - {series: 'paxos_replica_differences_total{job="paxos-a", instance="n2"}', values: '0x40 1x400'}
      - {series: 'paxos_replica_differences_total{job="paxos-a", instance="n3"}', values: '0x40 stale'}
    alert_rule_test:
      - {eval_time: 9m, alertname: PaxosReplicasDiffer}
      - eval_time: 20m
        alertname: PaxosReplicasDiffer
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: servers are in different states"}
      - {eval_time: 90m, alertname: PaxosReplicasDiffer}

  - name: one of two full servers is down, and a witness votes
    interval: 15s
    input_series:
      - {series: 'paxos_only_copy{job="paxos-a", instance="n1"}', values: '0x40 1x40 0x40'}
      - {series: 'paxos_only_copy{job="paxos-a", instance="n3"}', values: '0x120'}
    alert_rule_test:
      - {eval_time: 9m, alertname: PaxosOnlyCopy}
      - eval_time: 15m
        alertname: PaxosOnlyCopy
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: page}
            exp_annotations: {summary: "n1 may have the only copy of older values"}
      - {eval_time: 25m, alertname: PaxosOnlyCopy}

  - name: no metrics at all
    interval: 15s
    input_series:
      - {series: 'up{job="others", instance="o1"}', values: '1x400'}
    alert_rule_test:
      - {eval_time: 20m, alertname: PaxosNoLeader}
      - {eval_time: 20m, alertname: PaxosMajorityLost}
      - {eval_time: 20m, alertname: PaxosVoterDown}
      - {eval_time: 20m, alertname: PaxosProcessDown}
      - eval_time: 20m
        alertname: PaxosNoMetrics
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations: {summary: " : no metrics, so no other alert can fire"}

  - name: something else answers at the address of one
    interval: 15s
    input_series:
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x400'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '1x400'}
      - {series: 'up{job="paxos-a", instance="n3"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1"}', values: '1x400'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", role="server"}', values: '1x400'}
      - {series: 'paxos_members{job="paxos-a", instance="n2"}', values: '3x400'}
      - {series: 'paxos_leads{job="paxos-a", instance="n2"}', values: '0x400'}
    alert_rule_test:
      - {eval_time: 20m, alertname: PaxosNoLeader}
      - {eval_time: 20m, alertname: PaxosMajorityLost}
      - eval_time: 20m
        alertname: PaxosVoterDown
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: ticket}
            exp_annotations: {summary: "paxos-a: a voter is down or not scraped"}
      - {eval_time: 20m, alertname: PaxosProcessDown}
      - eval_time: 20m
        alertname: PaxosNoMetrics
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n3, severity: page}
            exp_annotations: {summary: "paxos-a n3: no metrics, so no other alert can fire"}

  - name: n1 repairs its store, n2 finds no copy, and n3 stays recovering
    interval: 15s
    input_series:
      - {series: 'paxos_store_damaged_parts{job="paxos-a", instance="n1"}', values: '0x40 1 0x400'}
      - {series: 'paxos_store_damaged_parts{job="paxos-a", instance="n2"}', values: '0x40 1x400'}
      - {series: 'paxos_store_damaged_parts{job="paxos-a", instance="n3"}', values: '0x440'}
      - {series: 'paxos_store_recovering{job="paxos-a", instance="n1"}', values: '0x440'}
      - {series: 'paxos_store_recovering{job="paxos-a", instance="n2"}', values: '0x440'}
      - {series: 'paxos_store_recovering{job="paxos-a", instance="n3"}', values: '0x40 1x400'}
      - {series: 'paxos_store_repairs_total{job="paxos-a", instance="n1"}', values: '0x41 1x400'}
      - {series: 'paxos_store_repairs_total{job="paxos-a", instance="n2"}', values: '5x440'}
    alert_rule_test:
      - {eval_time: 15m, alertname: PaxosStoreDamaged}
      - eval_time: 25m
        alertname: PaxosStoreDamaged
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n2, severity: page}
            exp_annotations: {summary: "n2: its store is damaged, and waits for its peers"}
          - exp_labels: {job: paxos-a, instance: n3, severity: page}
            exp_annotations: {summary: "n3: its store is damaged, and waits for its peers"}
      - eval_time: 25m
        alertname: PaxosStoreRepaired
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 has repaired its store: check the disk"}
      - {eval_time: 90m, alertname: PaxosStoreRepaired}

  - name: n1 salvages its log after two hours of downtime, and n2 rebuilds its store
    interval: 1m
    input_series:
      - {series: 'paxos_store_repairs_total{job="paxos-a", instance="n1"}', values: '0x10 _x120 1x100'}
      - {series: 'paxos_store_repairs_total{job="paxos-a", instance="n2"}', values: '3x130 1x100'}
      - {series: 'paxos_store_rebuilt_timestamp_seconds{job="paxos-a", instance="n2"}', values: '0x130 7860x100'}
    alert_rule_test:
      - {eval_time: 5m, alertname: PaxosStoreRebuilt}
      - eval_time: 135m
        alertname: PaxosStoreRepaired
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 has repaired its store: check the disk"}
      - eval_time: 135m
        alertname: PaxosStoreRebuilt
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n2, severity: ticket}
            exp_annotations: {summary: "n2 has a rebuilt store: check the disk"}
      - {eval_time: 200m, alertname: PaxosStoreRepaired}
      - {eval_time: 200m, alertname: PaxosStoreRebuilt}

  - name: n1 is left with two wiped servers
    interval: 15s
    input_series:
      - {series: 'paxos_store_needs_operator{job="paxos-a", instance="n1"}', values: '0x40 1x400'}
      - {series: 'paxos_store_needs_operator{job="paxos-a", instance="n2"}', values: '0x440'}
    alert_rule_test:
      - {eval_time: 5m, alertname: PaxosStoreNeedsOperator}
      - eval_time: 15m
        alertname: PaxosStoreNeedsOperator
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: page}
            exp_annotations: {summary: "n1: its store has a problem that cannot end by itself"}

  # The time of a test begins at 0, so a pass of eight days ago has a negative timestamp.
  - name: the scrubber of n1 works, that of n2 has stopped, that of n3 is off, and n4 is new
    interval: 1m
    input_series:
      - {series: 'paxos_scrub_last_pass_timestamp_seconds{job="paxos-a", instance="n1"}', values: '1x30'}
      - {series: 'paxos_scrub_last_pass_timestamp_seconds{job="paxos-a", instance="n2"}', values: '-700000x30'}
      - {series: 'paxos_scrub_last_pass_timestamp_seconds{job="paxos-a", instance="n3"}', values: '0x30'}
      - {series: 'paxos_scrub_last_pass_timestamp_seconds{job="paxos-a", instance="n4"}', values: '0x30'}
      - {series: 'paxos_uptime_seconds{job="paxos-a", instance="n3"}', values: '700000x30'}
      - {series: 'paxos_uptime_seconds{job="paxos-a", instance="n4"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: PaxosScrubOverdue}
      - eval_time: 20m
        alertname: PaxosScrubOverdue
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n2, severity: ticket}
            exp_annotations: {summary: "n2: its store has not been scrubbed for a week"}
          - exp_labels: {job: paxos-a, instance: n3, severity: ticket}
            exp_annotations: {summary: "n3: its store has not been scrubbed for a week"}

  - name: two of three voters are down, and two learners run
    interval: 15s
    input_series:
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '5x40 stale'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1"}', values: '3x40 stale'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1"}', values: '1x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n2"}', values: '5x40 stale'}
      - {series: 'paxos_voters{job="paxos-a", instance="n2"}', values: '3x40 stale'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2"}', values: '1x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n3", role="server"}', values: '1x120'}
      - {series: 'paxos_members{job="paxos-a", instance="n3"}', values: '5x120'}
      - {series: 'paxos_voters{job="paxos-a", instance="n3"}', values: '3x120'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n3"}', values: '1x120'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n4", role="server"}', values: '1x120'}
      - {series: 'paxos_members{job="paxos-a", instance="n4"}', values: '5x120'}
      - {series: 'paxos_voters{job="paxos-a", instance="n4"}', values: '3x120'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n4"}', values: '0x120'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n5", role="server"}', values: '1x120'}
      - {series: 'paxos_members{job="paxos-a", instance="n5"}', values: '5x120'}
      - {series: 'paxos_voters{job="paxos-a", instance="n5"}', values: '3x120'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n5"}', values: '0x120'}
    alert_rule_test:
      - {eval_time: 9m, alertname: PaxosVoterDown}
      - eval_time: 20m
        alertname: PaxosMajorityLost
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a: no majority of the voters runs"}

  - name: the only voter runs, its learner is down, and a removed server has an old list of members
    interval: 15s
    input_series:
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", role="server"}', values: '1x120'}
      - {series: 'paxos_members{job="paxos-a", instance="n1"}', values: '2x120'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1"}', values: '1x120'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1"}', values: '1x120'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", role="server"}', values: '1x40 stale'}
      - {series: 'paxos_members{job="paxos-a", instance="n2"}', values: '2x40 stale'}
      - {series: 'paxos_voters{job="paxos-a", instance="n2"}', values: '1x40 stale'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2"}', values: '0x40 stale'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n3", role="server"}', values: '1x120'}
      - {series: 'paxos_members{job="paxos-a", instance="n3"}', values: '3x120'}
      - {series: 'paxos_voters{job="paxos-a", instance="n3"}', values: '2x120'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n3"}', values: '0x120'}
    alert_rule_test:
      - {eval_time: 20m, alertname: PaxosMajorityLost}
      - {eval_time: 20m, alertname: PaxosVoterDown}

  - name: the disk of n2 is nearly full
    interval: 15s
    input_series:
      - {series: 'paxos_disk_full{job="paxos-a", instance="n1"}', values: '0x40 1x80'}
      - {series: 'paxos_disk_below_reserve{job="paxos-a", instance="n1"}', values: '0x120'}
      - {series: 'paxos_disk_full{job="paxos-a", instance="n2"}', values: '0x40 1x80'}
      - {series: 'paxos_disk_below_reserve{job="paxos-a", instance="n2"}', values: '0x40 1x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: PaxosDiskFull}
      - eval_time: 20m
        alertname: PaxosDiskFull
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n2, severity: page}
            exp_annotations: {summary: "paxos-a n2: appends are refused because no majority has disk space"}

  - name: the disk of a server that is not scraped is nearly full
    interval: 15s
    input_series:
      - {series: 'paxos_disk_full{job="paxos-a", instance="n1"}', values: '1x120'}
      - {series: 'paxos_disk_below_reserve{job="paxos-a", instance="n1"}', values: '0x120'}
    alert_rule_test:
      - eval_time: 20m
        alertname: PaxosDiskFull
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: page}
            exp_annotations: {summary: "paxos-a : appends are refused because no majority has disk space"}

  - name: a load balancer probes a witness, which is never ready; later, appends fail
    interval: 15s
    input_series:
      - {series: 'paxos_http_request_seconds_count{job="paxos-a", instance="n3", endpoint="GET /readyz", code="503"}', values: '0+10x120'}
      - {series: 'paxos_http_request_seconds_count{job="paxos-a", instance="n1", endpoint="POST /v1/list", code="200"}', values: '0+10x120'}
      - {series: 'paxos_http_request_seconds_count{job="paxos-a", instance="n1", endpoint="POST /v1/list", code="503"}', values: '0x60 0+1x60'}
    alert_rule_test:
      - {eval_time: 14m, alertname: PaxosRequestsFail}
      - eval_time: 29m
        alertname: PaxosRequestsFail
        exp_alerts:
          - exp_labels: {job: paxos-a, severity: ticket}
            exp_annotations: {summary: "paxos-a: over 1 % of the requests fail"}

  - name: the certificate of n1 expires and its scrapes fail, n2 gets a new one late, n3 has none, and n4 is retired
    interval: 1m
    input_series:
      - {series: 'paxos_certificate_expiry_timestamp_seconds{job="paxos-a", instance="n1"}', values: '7200x120 stale'}
      - {series: 'up{job="paxos-a", instance="n1"}', values: '1x120 0x60'}
      - {series: 'paxos_certificate_expiry_timestamp_seconds{job="paxos-a", instance="n2"}', values: '7200x90 9000000x90'}
      - {series: 'up{job="paxos-a", instance="n2"}', values: '1x180'}
      - {series: 'paxos_certificate_expiry_timestamp_seconds{job="paxos-a", instance="n3"}', values: '0x180'}
      - {series: 'up{job="paxos-a", instance="n3"}', values: '1x180'}
      - {series: 'paxos_certificate_expiry_timestamp_seconds{job="paxos-a", instance="n4"}', values: '7200x10 stale'}
      - {series: 'up{job="paxos-a", instance="n4"}', values: '1x10 stale'}
    alert_rule_test:
      - eval_time: 50m
        alertname: PaxosCertificateExpired
        exp_alerts: []
      - eval_time: 70m
        alertname: PaxosCertificateExpired
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: page}
            exp_annotations: {summary: "n1: its certificate has expired, or will within an hour, which locks out all clients"}
          - exp_labels: {job: paxos-a, instance: n2, severity: page}
            exp_annotations: {summary: "n2: its certificate has expired, or will within an hour, which locks out all clients"}
      - eval_time: 170m
        alertname: PaxosCertificateExpired
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: page}
            exp_annotations: {summary: "n1: its certificate has expired, or will within an hour, which locks out all clients"}

  - name: n1 drops log lines, and n2 did so long ago
    interval: 1m
    input_series:
      - {series: 'paxos_logger_dropped_lines_total{job="paxos-a", instance="n1"}', values: '0x10 500x20'}
      - {series: 'paxos_logger_dropped_lines_total{job="paxos-a", instance="n2"}', values: '500x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: PaxosLogLinesDropped
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 has dropped log lines"}

  - name: n1 refuses its first batch, and n2 has refused some long ago
    interval: 1m
    input_series:
      - {series: 'paxos_http_refused_batches_total{job="paxos-a", instance="n1"}', values: '0x10 1x80'}
      - {series: 'paxos_http_refused_batches_total{job="paxos-a", instance="n2"}', values: '7x90'}
    alert_rule_test:
      - eval_time: 12m
        alertname: PaxosBatchesRefused
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 has refused a batch of values, so a log shipper has lost lines or is stuck"}
      - {eval_time: 80m, alertname: PaxosBatchesRefused}

  - name: the certificate of n1 expires in 13 days, that of n2 in 15, and n3 has none
    interval: 1m
    input_series:
      - {series: 'paxos_certificate_expiry_timestamp_seconds{job="paxos-a", instance="n1"}', values: '1123200x30'}
      - {series: 'paxos_certificate_expiry_timestamp_seconds{job="paxos-a", instance="n2"}', values: '1296000x30'}
      - {series: 'paxos_certificate_expiry_timestamp_seconds{job="paxos-a", instance="n3"}', values: '0x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: PaxosCertificateExpires
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1: its certificate expires within 14 days, or has expired"}

  - name: the link to server 2 is bad most of the time, the link to 3 for two minutes, and 4 is down
    interval: 1m
    input_series:
      - {series: 'paxos_link_bad{job="paxos-a", instance="n1", peer="2"}', values: '0x4 1 1 1 1 0 1 1 1 1 0 1 1'}
      - {series: 'paxos_link_bad{job="paxos-a", instance="n1", peer="3"}', values: '0x8 1 1 0x5'}
      - {series: 'paxos_link_bad{job="paxos-a", instance="n1", peer="4"}', values: '0x4 1x11'}
      - {series: 'paxos_peer_connected{job="paxos-a", instance="n1", peer="2"}', values: '1x16'}
      - {series: 'paxos_peer_connected{job="paxos-a", instance="n1", peer="4"}', values: '1x4 0x11'}
    alert_rule_test:
      - {eval_time: 10m, alertname: PaxosLinkBad}
      - eval_time: 15m
        alertname: PaxosLinkBad
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, peer: "2", severity: ticket}
            exp_annotations: {summary: "n1 has a slow or broken link to server 2"}

  - name: the reload of n1 keeps failing, and that of n2 has just begun to
    interval: 1m
    input_series:
      - {series: 'paxos_reload_failing{job="paxos-a", instance="n1"}', values: '1x5'}
      - {series: 'paxos_reload_failing{job="paxos-a", instance="n2"}', values: '0x3 1 1'}
    alert_rule_test:
      - eval_time: 5m
        alertname: PaxosReloadFails
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n1, severity: ticket}
            exp_annotations: {summary: "n1 refuses a file, and keeps its old tokens or certificates"}

  - name: group a of a program hides no trouble of group b, in which n2 is a learner
    interval: 1m
    input_series:
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", group="a", role="server"}', values: '1x11'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", group="a", role="server"}', values: '1x11'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1", group="a"}', values: '1x11'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2", group="a"}', values: '1x11'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1", group="a"}', values: '2x11'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1", group="a"}', values: '1x11'}
      - {series: 'paxos_unheard_voters{job="paxos-a", instance="n1", group="a"}', values: '1x11'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n1", group="b", role="server"}', values: '1x11'}
      - {series: 'paxos_node_info{job="paxos-a", instance="n2", group="b", role="server"}', values: '1x11'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n1", group="b"}', values: '1x11'}
      - {series: 'paxos_is_voter{job="paxos-a", instance="n2", group="b"}', values: '0x11'}
      - {series: 'paxos_voters{job="paxos-a", instance="n1", group="b"}', values: '3x11'}
      - {series: 'paxos_leads{job="paxos-a", instance="n1", group="b"}', values: '0x11'}
      - {series: 'paxos_disk_below_reserve{job="paxos-a", instance="n1", group="a"}', values: '1x11'}
      - {series: 'paxos_disk_full{job="paxos-a", instance="n1", group="b"}', values: '1x11'}
      - {series: 'paxos_proposed_values_total{job="paxos-a", instance="n1", group="a"}', values: '0+60000x11'}
      - {series: 'paxos_proposed_values_total{job="paxos-a", instance="n1", group="b"}', values: '0+600x11'}
      - {series: 'paxos_retransmitted_total{job="paxos-a", instance="n1", group="b"}', values: '0+600x11'}
    alert_rule_test:
      - eval_time: 11m
        alertname: PaxosNoLeader
        exp_alerts:
          - exp_labels: {job: paxos-a, group: b, severity: page}
            exp_annotations: {summary: "paxos-a: no leader, so nothing is decided"}
      - eval_time: 11m
        alertname: PaxosMajorityLost
        exp_alerts:
          - exp_labels: {job: paxos-a, group: b, severity: page}
            exp_annotations: {summary: "paxos-a: no majority of the voters runs"}
      - eval_time: 11m
        alertname: PaxosVoterDown
        exp_alerts:
          - exp_labels: {job: paxos-a, group: b, severity: ticket}
            exp_annotations: {summary: "paxos-a: a voter is down or not scraped"}
      - eval_time: 11m
        alertname: PaxosVoterUnheard
        exp_alerts:
          - exp_labels: {job: paxos-a, group: a, severity: ticket}
            exp_annotations: {summary: "paxos-a: a voter runs, but the leader does not hear it"}
      - eval_time: 11m
        alertname: PaxosDiskFull
        exp_alerts:
          - exp_labels: {job: paxos-a, group: b, severity: page}
            exp_annotations: {summary: "paxos-a : appends are refused because no majority has disk space"}
      - eval_time: 11m
        alertname: PaxosRetransmits
        exp_alerts:
          - exp_labels: {job: paxos-a, group: b, severity: ticket}
            exp_annotations: {summary: "paxos-a: more than 5 % of the values are sent twice"}

  - name: free space that is unknown always, from some time on, or for a while, is no trend
    interval: 1m
    input_series:
      - {series: 'paxos_disk_free_bytes{job="paxos-a", instance="n1"}', values: '-1x120'}
      - {series: 'paxos_disk_free_bytes{job="paxos-a", instance="n2"}', values: '50000000000x30 -1x90'}
      - {series: 'paxos_disk_free_bytes{job="paxos-a", instance="n3"}', values: '50000000000x54 -1x50 50000000000x14'}
      - {series: 'paxos_disk_free_bytes{job="paxos-a", instance="n4"}', values: '-1x30 50000000000-20000000x90'}
    alert_rule_test:
      - eval_time: 2h
        alertname: PaxosDiskFillsUp
        exp_alerts:
          - exp_labels: {job: paxos-a, instance: n4, severity: ticket}
            exp_annotations: {summary: "n4: at this rate, the disk will be full in two days"}
