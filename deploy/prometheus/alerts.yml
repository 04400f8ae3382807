# Alerts of Quorum Gate. docs/reference/alerts.md says what to do about each; every alert
# has a test in alerts.test.yml. Check both with: scripts/check-alerts
#
# severity: critical  act at once: the gate is unavailable, or soon will be
#           warning   act today
groups:
  - name: quorum-gate-cluster
    rules:
      - alert: GateGone
        # Service discovery removes the targets of a cluster whose pods are gone.
        expr: |
          (
            group by (cluster) (last_over_time(up{job="quorum-gate"}[1d]))
              unless on (cluster) up{job="quorum-gate"} == 1
          )
          or absent_over_time(up{job="quorum-gate"}[1d])
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ or $labels.cluster `any cluster` }} answers Prometheus"
          description: "Either all nodes are down, or Prometheus cannot reach them."
      - alert: GateNodeDown
        expr: up{job="quorum-gate"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.instance }} is down"
          description: "The others continue while they are a majority."
      - alert: GateNoLeader
        expr: max by (cluster) (gate_has_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} knows a leader"
          description: "There is no majority, so every change is answered with 503."
      - alert: GateOneFailureFromStandstill
        expr: |
          (
            sum by (cluster) ((gate_healthy == bool 1) * (gate_is_voter == bool 1))
              <= floor(max by (cluster) (gate_voters) / 2) + 1
          )
          and max by (cluster) (gate_voters) > 2
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "One more failure stops cluster {{ $labels.cluster }}"
          description: "Only {{ $value }} voters are healthy, just a majority."
      - alert: GateTwoLeaders
        expr: count by (cluster) (gate_is_leader == 1) > 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes of cluster {{ $labels.cluster }} claim to be leader"
          description: "Only one can commit; the other is partitioned, or two clusters have one label."
      - alert: GateLeaderChanges
        expr: max by (cluster) (increase(gate_leader_changes_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} keeps changing its leader"
          description: "About {{ $value | humanize }} times in 15 minutes."
      - alert: GatePeerSilent
        expr: min by (cluster, peer) (gate_peer_contact_age_seconds) > 15
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "No node of cluster {{ $labels.cluster }} reaches node {{ $labels.peer }}"
          description: "It last answered one of them {{ $value | humanizeDuration }} ago."
      - alert: GateLinkBroken
        expr: |
          gate_peer_is_relayed == 1
          or (
            gate_peer_contact_age_seconds > 15
              unless on (cluster, peer)
                (min by (cluster, peer) (gate_peer_contact_age_seconds) > 15)
          )
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach node {{ $labels.peer }}, another node can"
          description: "The network link between the two is broken."
      - alert: GateReplicationLags
        expr: max by (cluster, peer) (gate_peer_replication_lag) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of cluster {{ $labels.cluster }} is {{ $value }} entries behind the leader"
          description: "Until it has caught up, it cannot take over."
      - alert: GateVoterBehind
        expr: |
          max by (cluster, peer) (gate_peer_is_behind * gate_peer_is_voter) == 1
            and on (cluster) max by (cluster) (gate_has_leader) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.peer }} of cluster {{ $labels.cluster }} answers, but is not being replicated to"
          description: "Until it has caught up, it cannot help to commit entries."
      - alert: GateApplyLags
        expr: gate_apply_lag > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} committed entries to apply"
          description: "It answers late, and its reads are delayed."
      - alert: GateQuorumSlow
        expr: gate_quorum_ack_age_seconds > 5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No majority has answered the leader {{ $labels.instance }} for too long"
          description: "The last answer came {{ $value | humanizeDuration }} ago."
      - alert: GateClockOff
        expr: abs(gate_clock_median_offset_seconds) > 0.25
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          description: "Beyond half a second the node leads only if no other voter can."
      - alert: GateLogTimeOff
        expr: abs(gate_log_time_lag_seconds) > 300
        labels: {severity: critical}
        annotations:
          summary: "Log time and the voters' clocks differ by {{ $value | humanizeDuration }}"
          description: "Do not restart the nodes until you know that their clocks are right."
      - alert: GateRetentionPaused
        expr: gate_retention_pause_seconds > 0
        labels: {severity: warning}
        annotations:
          summary: "Log time on {{ $labels.instance }} jumped by days while the cluster was stopped"
          description: "Check the date. Retention resumes in {{ $value | humanizeDuration }}."
      - alert: GateStateDiffers
        expr: gate_state_hash_mismatch_total > 0
        labels: {severity: critical}
        annotations:
          summary: "The state of {{ $labels.instance }} differs from the majority"
          description: "It is out of service and does not come back by itself."
      - alert: GateStateDamaged
        expr: gate_state_damaged_total > 0
        labels: {severity: critical}
        annotations:
          summary: "The stored data of {{ $labels.instance }} is corrupt or lost"
          description: "It is out of service: check its disk, and replace the node."
      - alert: GateCertificateEnds
        expr: gate_certificate_expiry_seconds < 14 * 24 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires soon"
          description: "{{ $value | humanizeDuration }} are left; then it cannot connect to others."

  - name: quorum-gate-disk
    rules:
      - alert: GateDiskFillsUp
        expr: gate_disk_free_bytes < 2 * gate_disk_reserve_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is filling up"
          description: "{{ $value | humanize1024 }}B are free; below half of that nothing new is accepted."
      - alert: GateDiskFull
        expr: gate_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} accepts nothing new: disk reserve or quota reached"
          description: "Decisions, reports and reads continue."
      - alert: GateSyncStalls
        expr: max_over_time(gate_wal_stall_seconds[2m]) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "A sync of the log of {{ $labels.instance }} hangs"
          description: "One has taken {{ $value | humanizeDuration }}; answers wait for it."
      - alert: GateSyncSlow
        expr: |
          histogram_quantile(0.99,
            sum by (cluster, instance, le) (rate(gate_wal_fsync_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} syncs slowly"
          description: "One sync in a hundred takes more than {{ $value | humanizeDuration }}."
      - alert: GateDiskSlow
        expr: gate_disk_slow == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is much slower than the others'"
          description: "The node transferred leadership for it, if another voter could take over."
      - alert: GateVotersTooFar
        expr: max by (cluster) (gate_voters_too_far) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Nodes of cluster {{ $labels.cluster }} are too far apart for their profile"
          description: "Round trips to {{ $value }} voters take too long: elections may start without a failure."
      - alert: GateLogPoisoned
        expr: gate_poisoned == 1
        labels: {severity: critical}
        annotations:
          summary: "A write to the log of {{ $labels.instance }} failed"
          description: "The node stops: it is unknown what reached its disk."
      - alert: GateChecksumFails
        expr: gate_checksum_failures_total > 0
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} returns other bytes than were written"
          description: "Replace this disk."
      - alert: GateErasureOverdue
        expr: gate_erasure_pending_seconds > 18 * 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Redacted data is still in the files of {{ $labels.instance }}"
          description: "It must be gone within 24 hours. The node's log says why the erasure failed."
      - alert: GateBackupStale
        expr: min by (cluster) (gate_backup_age_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backup of {{ $labels.cluster }} is {{ $value | humanizeDuration }} old"
          description: "A restore would lose that much. The leader's log says why uploads fail."
      - alert: GateBackupMaintenanceFails
        expr: gate_backup_maintenance_failing == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot take a base backup or expire old ones"
          description: "Old data stays in the bucket, and restores get slower. See the node's log."
      - alert: GateArchiveFails
        expr: gate_archive_failing == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot read or maintain the archive"
          description: "Reads of old intents may fail, and the disks fill up. See the node's log."
      - alert: GateFilesRunOut
        expr: gate_process_open_fds / (gate_process_max_fds > 0) > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is close to its limit of open files"
          description: "{{ $value | humanizePercentage }} of its limit."

  - name: quorum-gate-requests
    rules:
      - alert: GateAnswersWithErrors
        expr: |
          sum by (cluster) (rate(gate_http_requests_total{status="5xx"}[5m]))
            / (sum by (cluster) (rate(gate_http_requests_total[5m])) > 0) > 0.02
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Cluster {{ $labels.cluster }} answers requests with errors"
          description: "{{ $value | humanizePercentage }} of all answers are of class 5xx."
      - alert: GateTurnsAway
        expr: sum by (cluster) (rate(gate_http_refused_total{status="429"}[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Callers of cluster {{ $labels.cluster }} exceed their rate limits"
          description: >-
            {{ $value | humanize }} requests per second are answered with 429;
            `qgate agent top --by refused` says whose.
      - alert: GateSlow
        expr: |
          histogram_quantile(0.99,
            sum by (cluster, le) (rate(gate_command_seconds_bucket{command="submit"}[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Cluster {{ $labels.cluster }} decides slowly"
          description: "One intent in a hundred takes more than {{ $value | humanizeDuration }}."
      - alert: GateDeadlinesLate
        expr: max by (cluster) (gate_due_age_seconds) > 60
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Deadlines of cluster {{ $labels.cluster }} are not processed"
          description: "The oldest expired {{ $value | humanizeDuration }} ago."

  - name: quorum-gate-work
    rules:
      - alert: GateInDoubt
        expr: max by (cluster) (gate_in_doubt_age_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Nobody knows whether a call of cluster {{ $labels.cluster }} had its effect"
          description: "In doubt for {{ $value | humanizeDuration }}; a person must resolve it."
      - alert: GateApprovalsWait
        expr: max by (cluster) (gate_intents{phase="held"}) > 100
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} intents of cluster {{ $labels.cluster }} wait for people"
          description: "Agents keep submitting, and nobody decides."
      - alert: GateLookupsFail
        expr: |
          sum by (cluster, destination) (rate(gate_lookup_reads_total{result=~"failed|cancelled"}[5m]))
            > 0.1 * sum by (cluster, destination) (rate(gate_lookup_reads_total[5m]))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "More than 10% of the look-ups of cluster {{ $labels.cluster }} at {{ $labels.destination }} fail"
          description: "Their intents are held."
      - alert: GateSecretMissing
        expr: gate_executions_without_secret > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} lacks a secret of a destination"
          description: "{{ $value }} allowed intents are not carried out."
      - alert: GateNobodyCanApprove
        expr: max by (cluster) (gate_intents_waiting{kind="nobody"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Nobody can approve or run {{ $value }} intents of cluster {{ $labels.cluster }}"
          description: "They will expire. `qgate queue list --waiting-for nobody` lists those that are held."
      - alert: GateDestinationPaused
        expr: max by (cluster) (gate_destinations_paused) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} destinations of cluster {{ $labels.cluster }} have an open circuit breaker"
          description: "Their allowed intents wait; one call at a time is tried."
      - alert: GateTargetUnreachable
        # Neither metric names a destination. A paused one is tried at least every 5 minutes, so
        # `for` outlasts the range to ignore a brief failure of another destination.
        expr: increase(gate_targets_unreachable_total[7m]) > 0 and gate_destinations_paused > 0
        for: 8m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the target of a destination"
          description: "Only the leader calls targets. `qgate cluster status` names the destination and the error."
      - alert: GateCallsFail
        expr: |
          sum by (cluster, kind) (rate(gate_executions_total{outcome=~"failed|in_doubt"}[15m]))
            / (sum by (cluster, kind) (rate(gate_executions_total[15m])) > 0) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Calls of kind {{ $labels.kind }} of cluster {{ $labels.cluster }} fail"
          description: "{{ $value | humanizePercentage }} fail, or end in doubt."
      - alert: GateDeliveriesGivenUp
        expr: sum by (cluster, receiver) (increase(gate_deliveries_given_up_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Notifications of cluster {{ $labels.cluster }} to a {{ $labels.receiver }} were abandoned"
          description: "About {{ $value | humanize }} in the last hour: people were not notified."
      - alert: GateWitnessesBehind
        expr: max by (cluster) (gate_witness_cosign_age_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No witness cosigns the audit log of cluster {{ $labels.cluster }}"
          description: "What was recorded {{ $value | humanizeDuration }} ago is not cosigned yet."
      - alert: GateSinkBehind
        expr: max by (cluster, sink) (gate_sink_lag_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The sink {{ $labels.sink }} of cluster {{ $labels.cluster }} does not get the audit log"
          description: "It is {{ $value | humanizeDuration }} behind. Nothing is lost, and nothing blocks on it."
