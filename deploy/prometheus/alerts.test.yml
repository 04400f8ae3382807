# Tests of alerts.yml: promtool test rules alerts.test.yml
#
# The first is a healthy cluster: nothing fires. Each of the others is one fault, and names
# every alert that fires then; GateGone does wherever the fault gives nobody's `up`.
rule_files:
  - alerts.yml

evaluation_interval: 15s

tests:
  - name: a cluster that is well
    interval: 15s
    input_series:
      - {series: 'up{job="quorum-gate", cluster="c", instance="a"}', values: 1x200}
      - {series: 'gate_has_leader{cluster="c", instance="a"}', values: 1x200}
      - {series: 'gate_healthy{cluster="c", instance="a"}', values: 1x200}
      - {series: 'gate_is_voter{cluster="c", instance="a"}', values: 1x200}
      - {series: 'gate_voters{cluster="c", instance="a"}', values: 3x200}
      - {series: 'gate_is_leader{cluster="c", instance="a"}', values: 1x200}
      - {series: 'gate_leader_changes_total{cluster="c", instance="a"}', values: 1x200}
      - {series: 'gate_quorum_ack_age_seconds{cluster="c", instance="a"}', values: 0.1x200}
      - {series: 'gate_clock_median_offset_seconds{cluster="c", instance="a"}', values: 0.002x200}
      - {series: 'gate_state_hash_mismatch_total{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_state_damaged_total{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_apply_lag{cluster="c", instance="a"}', values: 3x200}
      - {series: 'gate_disk_free_bytes{cluster="c", instance="a"}', values: 5e10x200}
      - {series: 'gate_disk_reserve_bytes{cluster="c", instance="a"}', values: 1e9x200}
      - {series: 'gate_disk_full{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_disk_slow{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_voters_too_far{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_wal_stall_seconds{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_poisoned{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_erasure_pending_seconds{cluster="c", instance="a"}', values: 43200x200}
      - {series: 'gate_backup_age_seconds{cluster="c", instance="a"}', values: 2x200}
      - {series: 'gate_backup_age_seconds{cluster="c", instance="b"}', values: 900x200}
      - {series: 'gate_backup_maintenance_failing{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_archive_failing{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_checksum_failures_total{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_process_open_fds{cluster="c", instance="a"}', values: 80x200}
      - {series: 'gate_process_max_fds{cluster="c", instance="a"}', values: 65536x200}
      - {series: 'gate_due_age_seconds{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_in_doubt_age_seconds{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_executions_without_secret{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_destinations_paused{cluster="c", instance="a"}', values: 0x200}
      - {series: 'gate_intents_waiting{cluster="c", instance="a", kind="people"}', values: 7x200}
      - {series: 'gate_sink_lag_seconds{cluster="c", instance="a", sink="siem"}', values: 1x200}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="a", peer="2"}', values: 0.3x200}
      - {series: 'gate_peer_replication_lag{cluster="c", instance="a", peer="2"}', values: 2x200}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="a", peer="3"}', values: 0.3x200}
      - {series: 'gate_peer_replication_lag{cluster="c", instance="a", peer="3"}', values: 2x200}
      - {series: 'gate_certificate_expiry_seconds{cluster="c", instance="a", certificate="node"}', values: 9e6x200}
      - {series: 'gate_http_requests_total{cluster="c", instance="a", status="2xx"}', values: 0+100x200}
      - {series: 'gate_http_requests_total{cluster="c", instance="a", status="5xx"}', values: 0x200}
      - {series: 'gate_http_refused_total{cluster="c", instance="a", status="429"}', values: 0x200}
      - {series: 'gate_intents{cluster="c", instance="a", phase="held"}', values: 7x200}
      - {series: 'gate_executions_total{cluster="c", instance="a", kind="http", outcome="succeeded"}', values: 0+20x200}
      - {series: 'gate_deliveries_given_up_total{cluster="c", instance="a", receiver="channel"}', values: 0x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="a", le="0.001"}', values: 0+99x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="a", le="0.25"}', values: 0+100x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="a", le="+Inf"}', values: 0+100x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="a", command="submit", le="0.05"}', values: 0+99x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="a", command="submit", le="1"}', values: 0+100x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="a", command="submit", le="+Inf"}', values: 0+100x200}
      - {series: 'up{job="quorum-gate", cluster="c", instance="b"}', values: 1x200}
      - {series: 'gate_has_leader{cluster="c", instance="b"}', values: 1x200}
      - {series: 'gate_healthy{cluster="c", instance="b"}', values: 1x200}
      - {series: 'gate_is_voter{cluster="c", instance="b"}', values: 1x200}
      - {series: 'gate_voters{cluster="c", instance="b"}', values: 3x200}
      - {series: 'gate_is_leader{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_leader_changes_total{cluster="c", instance="b"}', values: 1x200}
      - {series: 'gate_clock_median_offset_seconds{cluster="c", instance="b"}', values: 0.002x200}
      - {series: 'gate_state_hash_mismatch_total{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_state_damaged_total{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_apply_lag{cluster="c", instance="b"}', values: 3x200}
      - {series: 'gate_disk_free_bytes{cluster="c", instance="b"}', values: 5e10x200}
      - {series: 'gate_disk_reserve_bytes{cluster="c", instance="b"}', values: 1e9x200}
      - {series: 'gate_disk_full{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_wal_stall_seconds{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_poisoned{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_checksum_failures_total{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_process_open_fds{cluster="c", instance="b"}', values: 80x200}
      - {series: 'gate_process_max_fds{cluster="c", instance="b"}', values: 65536x200}
      - {series: 'gate_due_age_seconds{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_in_doubt_age_seconds{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_executions_without_secret{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_destinations_paused{cluster="c", instance="b"}', values: 0x200}
      - {series: 'gate_sink_lag_seconds{cluster="c", instance="b", sink="siem"}', values: 1x200}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="b", peer="1"}', values: 0.3x200}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="b", peer="3"}', values: 0.3x200}
      - {series: 'gate_certificate_expiry_seconds{cluster="c", instance="b", certificate="node"}', values: 9e6x200}
      - {series: 'gate_http_requests_total{cluster="c", instance="b", status="2xx"}', values: 0+100x200}
      - {series: 'gate_http_requests_total{cluster="c", instance="b", status="5xx"}', values: 0x200}
      - {series: 'gate_http_refused_total{cluster="c", instance="b", status="429"}', values: 0x200}
      - {series: 'gate_intents{cluster="c", instance="b", phase="held"}', values: 7x200}
      - {series: 'gate_executions_total{cluster="c", instance="b", kind="http", outcome="succeeded"}', values: 0+20x200}
      - {series: 'gate_deliveries_given_up_total{cluster="c", instance="b", receiver="channel"}', values: 0x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="b", le="0.001"}', values: 0+99x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="b", le="0.25"}', values: 0+100x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="b", le="+Inf"}', values: 0+100x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="b", command="submit", le="0.05"}', values: 0+99x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="b", command="submit", le="1"}', values: 0+100x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="b", command="submit", le="+Inf"}', values: 0+100x200}
      - {series: 'up{job="quorum-gate", cluster="c", instance="c"}', values: 1x200}
      - {series: 'gate_has_leader{cluster="c", instance="c"}', values: 1x200}
      - {series: 'gate_healthy{cluster="c", instance="c"}', values: 1x200}
      - {series: 'gate_is_voter{cluster="c", instance="c"}', values: 1x200}
      - {series: 'gate_voters{cluster="c", instance="c"}', values: 3x200}
      - {series: 'gate_is_leader{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_leader_changes_total{cluster="c", instance="c"}', values: 1x200}
      - {series: 'gate_clock_median_offset_seconds{cluster="c", instance="c"}', values: 0.002x200}
      - {series: 'gate_state_hash_mismatch_total{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_state_damaged_total{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_apply_lag{cluster="c", instance="c"}', values: 3x200}
      - {series: 'gate_disk_free_bytes{cluster="c", instance="c"}', values: 5e10x200}
      - {series: 'gate_disk_reserve_bytes{cluster="c", instance="c"}', values: 1e9x200}
      - {series: 'gate_disk_full{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_wal_stall_seconds{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_poisoned{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_checksum_failures_total{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_process_open_fds{cluster="c", instance="c"}', values: 80x200}
      - {series: 'gate_process_max_fds{cluster="c", instance="c"}', values: 65536x200}
      - {series: 'gate_due_age_seconds{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_in_doubt_age_seconds{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_executions_without_secret{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_destinations_paused{cluster="c", instance="c"}', values: 0x200}
      - {series: 'gate_sink_lag_seconds{cluster="c", instance="c", sink="siem"}', values: 1x200}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="c", peer="1"}', values: 0.3x200}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="c", peer="2"}', values: 0.3x200}
      - {series: 'gate_certificate_expiry_seconds{cluster="c", instance="c", certificate="node"}', values: 9e6x200}
      - {series: 'gate_http_requests_total{cluster="c", instance="c", status="2xx"}', values: 0+100x200}
      - {series: 'gate_http_requests_total{cluster="c", instance="c", status="5xx"}', values: 0x200}
      - {series: 'gate_http_refused_total{cluster="c", instance="c", status="429"}', values: 0x200}
      - {series: 'gate_intents{cluster="c", instance="c", phase="held"}', values: 7x200}
      - {series: 'gate_executions_total{cluster="c", instance="c", kind="http", outcome="succeeded"}', values: 0+20x200}
      - {series: 'gate_deliveries_given_up_total{cluster="c", instance="c", receiver="channel"}', values: 0x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="c", le="0.001"}', values: 0+99x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="c", le="0.25"}', values: 0+100x200}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="c", le="+Inf"}', values: 0+100x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="c", command="submit", le="0.05"}', values: 0+99x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="c", command="submit", le="1"}', values: 0+100x200}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="c", command="submit", le="+Inf"}', values: 0+100x200}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 45m
        exp_samples: []

  - name: GateGone  # No node answers.
    interval: 15s
    input_series:
      - {series: 'up{job="quorum-gate", cluster="c", instance="a"}', values: 1x4 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateNodeDown"}', value: 1}

  - name: GateGone  # Beside a healthy cluster, one stops answering and one loses its targets.
    interval: 1m
    input_series:
      - {series: 'up{job="quorum-gate", cluster="c", instance="a"}', values: 1x4 0x200}
      - {series: 'up{job="quorum-gate", cluster="d", instance="a"}', values: 1x4 stale}
      - {series: 'up{job="quorum-gate", cluster="e", instance="a"}', values: 1x204}
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - {labels: '{alertname="GateGone", cluster="c"}', value: 1}
          - {labels: '{alertname="GateGone", cluster="d"}', value: 1}
          - {labels: '{alertname="GateNodeDown", cluster="c"}', value: 1}

  - name: GateNodeDown  # One of two does not answer.
    interval: 15s
    input_series:
      - {series: 'up{job="quorum-gate", cluster="c", instance="a"}', values: 1x40}
      - {series: 'up{job="quorum-gate", cluster="c", instance="b"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateNodeDown"}', value: 1}

  - name: GateNoLeader  # Neither knows one.
    interval: 15s
    input_series:
      - {series: 'gate_has_leader{cluster="c", instance="a"}', values: 0x40}
      - {series: 'gate_has_leader{cluster="c", instance="b"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateNoLeader"}', value: 1}

  - name: GateOneFailureFromStandstill  # Two of three voters; the learner does not count.
    interval: 15s
    input_series:
      - {series: 'gate_voters{cluster="c", instance="a"}', values: 3x40}
      - {series: 'gate_voters{cluster="c", instance="b"}', values: 3x40}
      - {series: 'gate_healthy{cluster="c", instance="a"}', values: 1x40}
      - {series: 'gate_healthy{cluster="c", instance="b"}', values: 1x40}
      - {series: 'gate_healthy{cluster="c", instance="c"}', values: 0x40}
      - {series: 'gate_healthy{cluster="c", instance="d"}', values: 1x40}
      - {series: 'gate_is_voter{cluster="c", instance="a"}', values: 1x40}
      - {series: 'gate_is_voter{cluster="c", instance="b"}', values: 1x40}
      - {series: 'gate_is_voter{cluster="c", instance="c"}', values: 1x40}
      - {series: 'gate_is_voter{cluster="c", instance="d"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateOneFailureFromStandstill"}', value: 1}

  - name: GateTwoLeaders
    interval: 15s
    input_series:
      - {series: 'gate_is_leader{cluster="c", instance="a"}', values: 1x40}
      - {series: 'gate_is_leader{cluster="c", instance="b"}', values: 1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateTwoLeaders"}', value: 1}

  - name: GateLeaderChanges  # A change every minute.
    interval: 15s
    input_series:
      - {series: 'gate_leader_changes_total{cluster="c", instance="a"}', values: 0+0.25x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateLeaderChanges"}', value: 1}

  - name: GatePeerSilent  # Neither of the two others reaches it.
    interval: 15s
    input_series:
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="a", peer="3"}', values: 0+15x40}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="b", peer="3"}', values: 0+15x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GatePeerSilent"}', value: 1}

  - name: GateLinkBroken  # One of two does not reach it.
    interval: 15s
    input_series:
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="a", peer="3"}', values: 0+15x40}
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="b", peer="3"}', values: 0.2x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateLinkBroken"}', value: 1}

  - name: GateLinkBroken  # A third node relays the calls, so the peer still answers.
    interval: 15s
    input_series:
      - {series: 'gate_peer_contact_age_seconds{cluster="c", instance="a", peer="3"}', values: 0.2x40}
      - {series: 'gate_peer_is_relayed{cluster="c", instance="a", peer="3"}', values: 1x40}
      - {series: 'gate_peer_is_relayed{cluster="c", instance="a", peer="2"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateLinkBroken"}', value: 1}

  - name: GateReplicationLags
    interval: 15s
    input_series:
      - {series: 'gate_peer_replication_lag{cluster="c", instance="a", peer="3"}', values: 20000x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateReplicationLags"}', value: 1}

  - name: GateVoterBehind  # A learner that catches up is no fault.
    interval: 15s
    input_series:
      - {series: 'gate_has_leader{cluster="c", instance="a"}', values: 1x40}
      - {series: 'gate_peer_is_behind{cluster="c", instance="a", peer="3"}', values: 1x40}
      - {series: 'gate_peer_is_voter{cluster="c", instance="a", peer="3"}', values: 1x40}
      - {series: 'gate_peer_is_behind{cluster="c", instance="a", peer="4"}', values: 1x40}
      - {series: 'gate_peer_is_voter{cluster="c", instance="a", peer="4"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateVoterBehind"}', value: 1}

  - name: GateApplyLags
    interval: 15s
    input_series:
      - {series: 'gate_apply_lag{cluster="c", instance="a"}', values: 20000x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateApplyLags"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateQuorumSlow  # Not a number without a leader.
    interval: 15s
    input_series:
      - {series: 'gate_quorum_ack_age_seconds{cluster="c", instance="a"}', values: 0+15x40}
      - {series: 'gate_quorum_ack_age_seconds{cluster="c", instance="b"}', values: NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateQuorumSlow"}', value: 1}

  - name: GateClockOff
    interval: 15s
    input_series:
      - {series: 'gate_clock_median_offset_seconds{cluster="c", instance="a"}', values: -0.4x40}
      - {series: 'gate_clock_median_offset_seconds{cluster="c", instance="b"}', values: 0.1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateClockOff"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateLogTimeOff
    interval: 15s
    input_series:
      - {series: 'gate_log_time_lag_seconds{cluster="c", instance="a"}', values: 400x40}
      - {series: 'gate_log_time_lag_seconds{cluster="c", instance="b"}', values: -400x40}
      - {series: 'gate_log_time_lag_seconds{cluster="c", instance="c"}', values: 200x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateLogTimeOff"}', value: 2}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateRetentionPaused
    interval: 15s
    input_series:
      - {series: 'gate_retention_pause_seconds{cluster="c", instance="a"}', values: 80000x40}
      - {series: 'gate_retention_pause_seconds{cluster="c", instance="b"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateRetentionPaused"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateStateDiffers
    interval: 15s
    input_series:
      - {series: 'gate_state_hash_mismatch_total{cluster="c", instance="a"}', values: 0 1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateStateDiffers"}', value: 1}

  - name: GateStateDamaged
    interval: 15s
    input_series:
      - {series: 'gate_state_damaged_total{cluster="c", instance="a"}', values: 0 1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateStateDamaged"}', value: 1}

  - name: GateCertificateEnds
    interval: 15s
    input_series:
      - {series: 'gate_certificate_expiry_seconds{cluster="c", instance="a", certificate="node"}', values: 1000000x40}
      - {series: 'gate_certificate_expiry_seconds{cluster="c", instance="a", certificate="authority"}', values: 9000000x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateCertificateEnds"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateDiskFillsUp
    interval: 15s
    input_series:
      - {series: 'gate_disk_free_bytes{cluster="c", instance="a"}', values: 15e8x40}
      - {series: 'gate_disk_reserve_bytes{cluster="c", instance="a"}', values: 1e9x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateDiskFillsUp"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateDiskFull
    interval: 15s
    input_series:
      - {series: 'gate_disk_full{cluster="c", instance="a"}', values: 1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GateDiskFull"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateSyncStalls  # Seen by every fourth scrape alone.
    interval: 15s
    input_series:
      - {series: 'gate_wal_stall_seconds{cluster="c", instance="a"}', values: 0 0 0 3 0 0 0 3 0 0 0 3 0 0 0 3 0 0 0 3}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateSyncStalls"}', value: 1}

  - name: GateSyncSlow  # Half of all syncs take a second.
    interval: 15s
    input_series:
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="a", le="0.25"}', values: 0+15x80}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="a", le="1"}', values: 0+30x80}
      - {series: 'gate_wal_fsync_seconds_bucket{cluster="c", instance="a", le="+Inf"}', values: 0+30x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateSyncSlow"}', value: 1}

  - name: GateDiskSlow
    interval: 15s
    input_series:
      - {series: 'gate_disk_slow{cluster="c", instance="a"}', values: 1x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="GateDiskSlow"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateVotersTooFar
    interval: 15s
    input_series:
      - {series: 'gate_voters_too_far{cluster="c", instance="a"}', values: 1x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="GateVotersTooFar"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateLogPoisoned
    interval: 15s
    input_series:
      - {series: 'gate_poisoned{cluster="c", instance="a"}', values: 1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateLogPoisoned"}', value: 1}

  - name: GateChecksumFails
    interval: 15s
    input_series:
      - {series: 'gate_checksum_failures_total{cluster="c", instance="a"}', values: 0 1x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="GateChecksumFails"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateErasureOverdue
    interval: 15s
    input_series:
      - {series: 'gate_erasure_pending_seconds{cluster="c", instance="a"}', values: 65000+15x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateErasureOverdue"}', value: 1}

  - name: GateBackupStale
    interval: 15s
    input_series:
      - {series: 'gate_backup_age_seconds{cluster="c", instance="a"}', values: 0+15x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateBackupStale"}', value: 1}

  - name: GateBackupMaintenanceFails
    interval: 15s
    input_series:
      - {series: 'gate_backup_maintenance_failing{cluster="c", instance="a"}', values: 1x130}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 31m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateBackupMaintenanceFails"}', value: 1}

  - name: GateArchiveFails
    interval: 15s
    input_series:
      - {series: 'gate_archive_failing{cluster="c", instance="a"}', values: 1x130}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 31m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateArchiveFails"}', value: 1}

  - name: GateFilesRunOut  # No limit is 0, which is no alert.
    interval: 15s
    input_series:
      - {series: 'gate_process_open_fds{cluster="c", instance="a"}', values: 900x80}
      - {series: 'gate_process_max_fds{cluster="c", instance="a"}', values: 1000x80}
      - {series: 'gate_process_open_fds{cluster="c", instance="b"}', values: 900x80}
      - {series: 'gate_process_max_fds{cluster="c", instance="b"}', values: 0x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GateFilesRunOut"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateAnswersWithErrors  # One in ten.
    interval: 15s
    input_series:
      - {series: 'gate_http_requests_total{cluster="c", instance="a", status="2xx"}', values: 0+90x80}
      - {series: 'gate_http_requests_total{cluster="c", instance="a", status="5xx"}', values: 0+10x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="GateAnswersWithErrors"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateTurnsAway
    interval: 15s
    input_series:
      - {series: 'gate_http_refused_total{cluster="c", instance="a", status="429"}', values: 0+60x80}
      - {series: 'gate_http_refused_total{cluster="c", instance="a", status="503"}', values: 0+60x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateTurnsAway"}', value: 1}

  - name: GateSlow  # Half of all intents wait for more than a second.
    interval: 15s
    input_series:
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="a", command="submit", le="1"}', values: 0+15x80}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="a", command="submit", le="2.5"}', values: 0+30x80}
      - {series: 'gate_command_seconds_bucket{cluster="c", instance="a", command="submit", le="+Inf"}', values: 0+30x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateSlow"}', value: 1}

  - name: GateDeadlinesLate
    interval: 15s
    input_series:
      - {series: 'gate_due_age_seconds{cluster="c", instance="a"}', values: 0+15x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateDeadlinesLate"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateInDoubt
    interval: 15s
    input_series:
      - {series: 'gate_in_doubt_age_seconds{cluster="c", instance="a"}', values: 0+60x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateInDoubt"}', value: 1}

  - name: GateApprovalsWait
    interval: 15s
    input_series:
      - {series: 'gate_intents{cluster="c", instance="a", phase="held"}', values: 200x200}
      - {series: 'gate_intents{cluster="c", instance="a", phase="allowed"}', values: 900x200}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="GateApprovalsWait"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateLookupsFail  # Half fail at the shop, and one in a hundred at the bank.
    interval: 15s
    input_series:
      - {series: 'gate_lookup_reads_total{cluster="c", destination="shop", result="failed"}', values: 0+5x80}
      - {series: 'gate_lookup_reads_total{cluster="c", destination="shop", result="found"}', values: 0+5x80}
      - {series: 'gate_lookup_reads_total{cluster="c", destination="bank", result="failed"}', values: 0+1x80}
      - {series: 'gate_lookup_reads_total{cluster="c", destination="bank", result="found"}', values: 0+99x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateLookupsFail"}', value: 1}

  - name: GateSecretMissing
    interval: 15s
    input_series:
      - {series: 'gate_executions_without_secret{cluster="c", instance="a"}', values: 2x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateSecretMissing"}', value: 1}

  - name: GateNobodyCanApprove  # Only the leader counts.
    interval: 15s
    input_series:
      - {series: 'gate_intents_waiting{cluster="c", instance="a", kind="nobody"}', values: 2x80}
      - {series: 'gate_intents_waiting{cluster="c", instance="b", kind="nobody"}', values: 0x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="GateNobodyCanApprove"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateDestinationPaused
    interval: 15s
    input_series:
      - {series: 'gate_destinations_paused{cluster="c", instance="a"}', values: 1x80}
      - {series: 'gate_destinations_paused{cluster="c", instance="b"}', values: 1x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateDestinationPaused"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateTargetUnreachable  # Node a keeps failing, but node b fails only once.
    interval: 15s
    input_series:
      - {series: 'gate_destinations_paused{cluster="c", instance="a"}', values: 0x20 1x60}
      - {series: 'gate_destinations_paused{cluster="c", instance="b"}', values: 0x20 1x60}
      - {series: 'gate_targets_unreachable_total{cluster="c", instance="a"}', values: 0x20 3x21 4x21 5x16}
      - {series: 'gate_targets_unreachable_total{cluster="c", instance="b"}', values: 0x20 1x60}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="GateTargetUnreachable"}', value: 1}
          - {labels: '{alertname="GateDestinationPaused"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}
      - expr: count_over_time(ALERTS{alertname="GateTargetUnreachable", alertstate="firing", instance="b"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: GateCallsFail  # A third fail or end in doubt.
    interval: 15s
    input_series:
      - {series: 'gate_executions_total{cluster="c", instance="a", kind="http", outcome="succeeded"}', values: 0+20x200}
      - {series: 'gate_executions_total{cluster="c", instance="a", kind="http", outcome="failed"}', values: 0+5x200}
      - {series: 'gate_executions_total{cluster="c", instance="a", kind="http", outcome="in_doubt"}', values: 0+5x200}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="GateCallsFail"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateDeliveriesGivenUp
    interval: 15s
    input_series:
      - {series: 'gate_deliveries_given_up_total{cluster="c", instance="a", receiver="channel"}', values: 0x8 1x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="GateDeliveriesGivenUp"}', value: 1}
          - {labels: '{alertname="GateGone"}', value: 1}

  - name: GateWitnessesBehind
    interval: 15s
    input_series:
      - {series: 'gate_witness_cosign_age_seconds{cluster="c", instance="a"}', values: 1000+15x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateWitnessesBehind"}', value: 1}

  - name: GateSinkBehind  # It was down for a while and came back, and another one did not.
    interval: 15s
    input_series:
      - {series: 'gate_sink_lag_seconds{cluster="c", instance="a", sink="siem"}', values: 0+15x80}
      - {series: 'gate_sink_lag_seconds{cluster="c", instance="b", sink="siem"}', values: 0+15x80}
      - {series: 'gate_sink_lag_seconds{cluster="c", instance="a", sink="otel"}', values: 0+15x30 0x50}
    promql_expr_test:
      - expr: count by (alertname, sink) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="GateGone"}', value: 1}
          - {labels: '{alertname="GateSinkBehind", sink="siem"}', value: 1}
