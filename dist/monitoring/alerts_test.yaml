# promtool test rules alerts_test.yaml
# Each alert fires for the instance "bad", and not for "good".
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{instance="bad"}', values: '1 0x60'}
      - {series: 'up{instance="good"}', values: '1x60'}
      - {series: 'galgo_build_info{version="1",instance="bad"}', values: '1 stale'}
      - {series: 'galgo_build_info{version="1",instance="good"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoDown",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_phase{phase="serving",instance="bad"}', values: '0x60'}
      - {series: 'galgo_phase{phase="serving",instance="good"}', values: '0x5 1x55'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoNotServing",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_scrape_source_up{source="shard_0",instance="bad"}', values: '0x60'}
      - {series: 'galgo_scrape_source_up{source="shard_0",instance="good"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoPartHangs",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_leaderless_replicas{shard="0",instance="bad"}', values: '2x60'}
      - {series: 'galgo_leaderless_replicas{shard="0",instance="good"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoNoPrimary",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_peer_up{peer="b",instance="bad"}', values: '0x60'}
      - {series: 'galgo_peer_up{peer="b",instance="good"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoPeerDown",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_stale_replicas{shard="0",instance="bad"}', values: '0x60'}
      - {series: 'galgo_stale_replicas{shard="0",instance="good"}', values: '0x60'}
      - {series: 'galgo_replication_lag_operations{shard="0",instance="bad"}', values: '20000x60'}
      - {series: 'galgo_replication_lag_operations{shard="0",instance="good"}', values: '9x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoReplicaBehind",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_view_changes_total{shard="0",instance="bad"}', values: '0+100x60'}
      - {series: 'galgo_view_changes_total{shard="0",instance="good"}', values: '0x30 300x30'}
      - {series: 'galgo_replicas{shard="0",instance="bad"}', values: '100x60'}
      - {series: 'galgo_replicas{shard="0",instance="good"}', values: '100x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoFrequentElections",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_disk_full{shard="0",instance="bad"}', values: '1x60'}
      - {series: 'galgo_disk_full{shard="0",instance="good"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoDiskFull",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_disk_available_bytes{instance="bad"}', values: '400-3x60'}
      - {series: 'galgo_disk_available_bytes{instance="good"}', values: '300x60'}
      - {series: 'galgo_disk_size_bytes{instance="bad"}', values: '1000x60'}
      - {series: 'galgo_disk_size_bytes{instance="good"}', values: '1000x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoDiskFillsUp",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_disk_sync_duration_seconds_bucket{file="wal",le="0.262144",instance="bad"}', values: '0+50x60'}
      - {series: 'galgo_disk_sync_duration_seconds_bucket{file="wal",le="0.262144",instance="good"}', values: '0+100x60'}
      - {series: 'galgo_disk_sync_duration_seconds_bucket{file="wal",le="1.048576",instance="bad"}', values: '0+100x60'}
      - {series: 'galgo_disk_sync_duration_seconds_bucket{file="wal",le="1.048576",instance="good"}', values: '0+100x60'}
      - {series: 'galgo_disk_sync_duration_seconds_bucket{file="wal",le="+Inf",instance="bad"}', values: '0+100x60'}
      - {series: 'galgo_disk_sync_duration_seconds_bucket{file="wal",le="+Inf",instance="good"}', values: '0+100x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoSlowSyncs",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_disk_syncs_in_progress{instance="bad"}', values: '1x60'}
      - {series: 'galgo_disk_syncs_in_progress{instance="good"}', values: '1x60'}
      - {series: 'galgo_disk_sync_duration_seconds_count{file="wal",instance="bad"}', values: '7x60'}
      - {series: 'galgo_disk_sync_duration_seconds_count{file="wal",instance="good"}', values: '0+9x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoDiskHangs",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_checkpoint_consecutive_failures{shard="0",instance="bad"}', values: '0+1x60'}
      - {series: 'galgo_checkpoint_consecutive_failures{shard="0",instance="good"}', values: '3x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoCheckpointsFail",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_compaction_failures_total{shard="0",instance="bad"}', values: '0+1x60'}
      - {series: 'galgo_compaction_failures_total{shard="0",instance="good"}', values: '0x35 1+1x4 5x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoCompactionFails",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_damage_waiting{shard="0",instance="bad"}', values: '1x60'}
      - {series: 'galgo_damage_waiting{shard="0",instance="good"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoDamageNotMended",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_damage_mended_total{shard="0",kind="segment",instance="bad"}', values: '0x20 1x40'}
      - {series: 'galgo_damage_mended_total{shard="0",kind="segment",instance="good"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoDamageMended",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_request_errors_total{kind="send",code="TransientNotAccepted",instance="bad"}', values: '0+10x60'}
      - {series: 'galgo_request_errors_total{kind="send",code="TransientNotAccepted",instance="good"}', values: '0x60'}
      - {series: 'galgo_request_errors_total{kind="send",code="Unauthorized",instance="bad"}', values: '0x60'}
      - {series: 'galgo_request_errors_total{kind="send",code="Unauthorized",instance="good"}', values: '0+50x60'}
      - {series: 'galgo_requests_total{kind="send",instance="bad"}', values: '0+100x60'}
      - {series: 'galgo_requests_total{kind="send",instance="good"}', values: '0+100x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoRequestsFail",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_memory_budget_waits_total{instance="bad"}', values: '0+600x60'}
      - {series: 'galgo_memory_budget_waits_total{instance="good"}', values: '600x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoMemoryBudgetExhausted",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_connections{instance="bad"}', values: '95x60'}
      - {series: 'galgo_connections{instance="good"}', values: '50x60'}
      - {series: 'galgo_connections_limit{instance="bad"}', values: '100x60'}
      - {series: 'galgo_connections_limit{instance="good"}', values: '100x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoConnectionsNearLimit",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_consumer_group_max_lag_seconds{instance="bad"}', values: '0+60x60'}
      - {series: 'galgo_consumer_group_max_lag_seconds{instance="good"}', values: '5x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoConsumersBehind",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_consumer_held_bytes{instance="bad"}', values: '1000+1000x60'}
      - {series: 'galgo_consumer_held_bytes{instance="good"}', values: '_x40 1000x20'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoRetentionHeld",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_logins_refused_total{instance="bad"}', values: '0+30x60'}
      - {series: 'galgo_logins_refused_total{instance="good"}', values: '0+1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoLoginsRefused",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_certificate_expiry_timestamp_seconds{setting="tcp.tls",instance="bad"}', values: '86400x60'}
      - {series: 'galgo_certificate_expiry_timestamp_seconds{setting="tcp.tls",instance="good"}', values: '8640000x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoCertificateExpires",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{code="token_expires",level="warning",unhealthy="false",instance="bad"}', values: '1x200'}
      - {series: 'galgo_problems{code="token_expires",level="warning",unhealthy="false",instance="good"}', values: '0x49 1x150'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 195m
        exp_samples: [{labels: '{alertname="GalgoTokenExpires",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_log_dropped_records_total{output="stderr",instance="bad"}', values: '0+5x60'}
      - {series: 'galgo_log_dropped_records_total{output="stderr",instance="good"}', values: '5x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoLogRecordsDropped",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_limit_used{limit="connections",instance="bad"}', values: '80x60'}
      - {series: 'galgo_limit_used{limit="connections",instance="good"}', values: '79x60'}
      - {series: 'galgo_limit_max{limit="connections",instance="bad"}', values: '100x60'}
      - {series: 'galgo_limit_max{limit="connections",instance="good"}', values: '100x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoLimitNearlyReached",instance="bad"}', value: 1}]
  # The pod "gone" has left the discovery, "mute" is back at another address and never answers, and "moved" answers there.
  - interval: 1m
    input_series:
      - {series: 'galgo_build_info{job="pods",pod="gone",instance="a"}', values: '1 stale'}
      - {series: 'galgo_build_info{job="pods",pod="mute",instance="b"}', values: '1 stale'}
      - {series: 'up{job="pods",pod="mute",instance="c"}', values: '_ 0x1600'}
      - {series: 'galgo_build_info{job="pods",pod="moved",instance="d"}', values: '1 stale'}
      - {series: 'galgo_build_info{job="pods",pod="moved",instance="e"}', values: '_ 1x1600'}
      - {series: 'up{job="pods",pod="no-galgo",instance="f"}', values: '0x1600'}
    promql_expr_test:
      - expr: count by (alertname, pod) (ALERTS{alertstate="firing"})
        eval_time: 26h
        exp_samples: [{labels: '{alertname="GalgoDown",pod="gone"}', value: 1}, {labels: '{alertname="GalgoDown",pod="mute"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{code="backup_overdue",level="error",instance="bad"}', values: '1x100'}
      - {series: 'galgo_problems{code="backup_overdue",level="error",instance="good"}', values: '0x100'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples: [{labels: '{alertname="GalgoBackupTooOld",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_backup_failing{instance="bad"}', values: '1x60'}
      - {series: 'galgo_backup_failing{instance="good"}', values: '0x30 1x30'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoBackupsFailing",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_backup_expiry_failing{instance="bad"}', values: '1x130'}
      - {series: 'galgo_backup_expiry_failing{instance="good"}', values: '0x50 1x80'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 125m
        exp_samples: [{labels: '{alertname="GalgoBackupExpiryFailing",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_restore_delayed{instance="bad"}', values: '1x60'}
      - {series: 'galgo_restore_delayed{instance="good"}', values: '0x45 1x15'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoRestoreDelayed",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_retention_paused_topics{instance="bad"}', values: '2x1600'}
      - {series: 'galgo_retention_paused_topics{instance="good"}', values: '0x600 2x1000'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 25h
        exp_samples: [{labels: '{alertname="GalgoRetentionPaused",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_tier_backlog_bytes{instance="bad",work="upload"}', values: '0+1000x60'}
      - {series: 'galgo_tier_backlog_bytes{instance="good",work="upload"}', values: '0x9 90000-1000x50'}
      - {series: 'galgo_problems{instance="bad",code="tier_without_backups",level="warning",unhealthy="false"}', values: '1x60'}
      - {series: 'galgo_problems{instance="good",code="tier_backlog",level="warning",unhealthy="false"}', values: '0x49 1x10'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="GalgoTierBacklogGrows",instance="bad"}', value: 1}
          - {labels: '{alertname="GalgoTierAtRisk",instance="bad"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{instance="bad",code="mirror_stopped",level="warning",unhealthy="true"}', values: '1x60'}
      - {series: 'galgo_problems{instance="good",code="mirror_stopped",level="warning",unhealthy="true"}', values: '0x49 1x10'}
      - {series: 'galgo_problems{instance="bad",code="mirror_stray_writes",level="warning",unhealthy="false"}', values: '1x60'}
      - {series: 'galgo_problems{instance="good",code="mirror_stray_writes",level="warning",unhealthy="false"}', values: '0x49 1x10'}
      - {series: 'galgo_problems{instance="bad",code="mirror_waiting",level="warning",unhealthy="false"}', values: '1x60'}
      - {series: 'galgo_problems{instance="good",code="mirror_waiting",level="warning",unhealthy="false"}', values: '0x49 1x10'}
      - {series: 'galgo_problems{instance="bad",code="mirror_behind",level="warning",unhealthy="true"}', values: '1x60'}
      - {series: 'galgo_problems{instance="good",code="mirror_behind",level="warning",unhealthy="true"}', values: '0x49 1x10'}
      - {series: 'galgo_problems{instance="bad",code="mirror_omits_topics",level="warning",unhealthy="false"}', values: '1x60'}
      - {series: 'galgo_problems{instance="good",code="mirror_omits_topics",level="warning",unhealthy="false"}', values: '0x49 1x10'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="GalgoMirrorStopped",instance="bad"}', value: 1}
          - {labels: '{alertname="GalgoMirrorStrayWrites",instance="bad"}', value: 1}
          - {labels: '{alertname="GalgoMirrorWaiting",instance="bad"}', value: 1}
          - {labels: '{alertname="GalgoMirrorBehind",instance="bad"}', value: 1}
          - {labels: '{alertname="GalgoMirrorOmitsTopics",instance="bad"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'galgo_under_replicated_partitions{instance="bad"}', values: '2x60'}
      - {series: 'galgo_under_replicated_partitions{instance="good"}', values: '2x3 0x57'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoUnderReplicated",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_moves_stalled{instance="bad"}', values: '2x60'}
      - {series: 'galgo_moves_stalled{instance="good"}', values: '2x3 0x57'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoMovesStalled",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{code="partitions_unavailable",level="error",unhealthy="true",instance="bad"}', values: '1x60'}
      - {series: 'galgo_problems{code="partitions_unavailable",level="error",unhealthy="true",instance="good"}', values: '0x49 1x1'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoProblem",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{code="no_redundancy",level="warning",unhealthy="true",instance="bad"}', values: '1x60'}
      - {series: 'galgo_problems{code="node_waiting",level="warning",unhealthy="false",instance="good"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoDegraded",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_queue_max_ready_seconds{instance="bad"}', values: '1000x60'}
      - {series: 'galgo_queue_max_ready_seconds{instance="good"}', values: '800x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoQueueBehind",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_queue_all_dead_messages{instance="bad"}', values: '1x60'}
      - {series: 'galgo_queue_all_dead_messages{instance="good"}', values: '0x47 1x12'}
      - {series: 'galgo_queue_all_moved_messages{instance="moved"}', values: '1x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - {labels: '{alertname="GalgoDeadLetters",instance="bad"}', value: 1}
          - {labels: '{alertname="GalgoDeadLetters",instance="moved"}', value: 1}
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{level="warning",unhealthy="false",code="queue_full",instance="bad"}', values: '1x60'}
      - {series: 'galgo_problems{level="warning",unhealthy="false",code="queue_full",instance="good"}', values: '0x47 1x12'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoQueueStopped",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{level="warning",unhealthy="false",code="queue_messages_removed",instance="bad"}', values: '1x60'}
      - {series: 'galgo_problems{level="warning",unhealthy="false",code="queue_messages_removed",instance="good"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoQueueMessagesRemoved",instance="bad"}', value: 1}]
  - interval: 1m
    input_series:
      - {series: 'galgo_problems{level="warning",unhealthy="false",code="consumer_messages_lost",instance="bad"}', values: '1x60'}
      - {series: 'galgo_problems{level="warning",unhealthy="false",code="consumer_messages_lost",instance="good"}', values: '0x60'}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples: [{labels: '{alertname="GalgoConsumerMessagesLost",instance="bad"}', value: 1}]
