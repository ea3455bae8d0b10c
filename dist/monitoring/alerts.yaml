# Alert rules for Prometheus. They work under any job name. docs/reference/metrics.md explains the metrics.
groups:
  - name: galgo
    rules:
      - alert: GalgoDown
        # A deleted pod has no "up" series. Its replacement has a new address but the same name.
        expr: >-
          (up == 0 and on (job, instance) last_over_time(galgo_build_info[15d]))
          or on (job, namespace, pod)
          (group by (job, namespace, pod) (last_over_time(galgo_build_info[15d])) unless on (job, namespace, pod) galgo_build_info)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'Prometheus cannot scrape the node'
          description: 'Check that the process or pod runs, and read the end of its log. If it was removed on purpose, silence this for 15 days.'
      - alert: GalgoNotServing
        expr: galgo_phase{phase="serving"} == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: 'The node does not serve clients'
          description: 'GET /readyz at admin.address reports what the node is waiting for.'
      - alert: GalgoPartHangs
        expr: galgo_scrape_source_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.source }} does not respond to scrapes'
          description: 'Check the disk and the load of the machine. Restart the node if /livez fails.'
      - alert: GalgoProblem
        # This rule and the next take every code without a rule of its own, also those of later releases.
        expr: galgo_problems{level="error", code!~"no_quorum|partitions_leaderless|disk_low|damage_waiting|backup_overdue"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'The node reports the problem {{ $labels.code }}'
          description: 'galgo cluster status names the nodes or topics, and the next step.'
      - alert: GalgoDegraded
        expr: >-
          galgo_problems{level="warning", unhealthy="true",
          code!~"node_unreachable|node_catching_up|partitions_behind|partitions_under_replicated|moves_stalled|backup_failed|backup_expiry_failed|mirror_stopped|mirror_behind"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The node reports the problem {{ $labels.code }}'
          description: 'galgo cluster status names the nodes or topics, and the next step.'
      - alert: GalgoNoPrimary
        expr: sum without (shard) (galgo_leaderless_replicas) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'Replicas have no contact with a primary'
          description: 'Run galgo cluster status --unwell. A majority of the nodes must run and reach each other.'
      - alert: GalgoPeerDown
        expr: galgo_peer_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The node {{ $labels.peer }} is not connected'
          description: 'Start it or repair the network. Stop no other node meanwhile.'
      - alert: GalgoReplicaBehind
        expr: >-
          sum without (shard) (galgo_stale_replicas) > 0
          or sum without (shard) (galgo_replication_lag_operations) > 10000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The node does not catch up with the others'
          description: 'Check its disk and its network. Stop no other node meanwhile.'
      - alert: GalgoUnderReplicated
        expr: galgo_under_replicated_partitions > 0
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} partitions have a replica that is down or behind'
          description: 'galgo node list and galgo cluster moves say what its replacement waits for. Stop no node without galgo node can-stop.'
      - alert: GalgoMovesStalled
        expr: galgo_moves_stalled > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} moves of replicas make no progress'
          description: 'galgo cluster moves says what each waits for.'
      - alert: GalgoFrequentElections
        expr: sum without (shard) (increase(galgo_view_changes_total[15m])) / sum without (shard) (galgo_replicas) > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Primaries change repeatedly'
          description: 'The log records "view change started" give the reason. Check the network and the fsync latency.'
      - alert: GalgoDiskFull
        expr: max without (shard) (galgo_disk_full) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The disk is full, and writes are refused'
          description: 'Free disk space or enlarge the volume. The node then resumes without a restart.'
      - alert: GalgoDiskFillsUp
        expr: >-
          galgo_disk_available_bytes / galgo_disk_size_bytes < 0.1
          or (galgo_disk_available_bytes / galgo_disk_size_bytes < 0.4 and predict_linear(galgo_disk_available_bytes[1h], 4 * 3600) < 0)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The disk is 90 % full, or will be full in four hours'
          description: 'Enlarge the volume, or set retention.ms or max_topic_size. An abandoned consumer can hold back retention.'
      - alert: GalgoSlowSyncs
        expr: histogram_quantile(0.99, rate(galgo_disk_sync_duration_seconds_bucket{file="wal"}[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Syncs of the write-ahead log take more than half a second'
          description: 'Every durable write waits for them. Check the disk, its limits and its other users.'
      - alert: GalgoDiskHangs
        expr: >-
          galgo_disk_syncs_in_progress > 0
          and sum without (file) (rate(galgo_disk_sync_duration_seconds_count[3m])) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A disk sync is stuck'
          description: 'Read the kernel log. In a cluster, stop this node so that the others take over.'
      - alert: GalgoCheckpointsFail
        expr: max without (shard) (delta(galgo_checkpoint_consecutive_failures[5m])) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Checkpoints fail, and the write-ahead log grows'
          description: 'The log record "checkpoint failed" has the error of the disk.'
      - alert: GalgoCompactionFails
        # A pass is retried every minute. Passes of other partitions may succeed meanwhile.
        expr: sum without (shard) (increase(galgo_compaction_failures_total[10m])) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Compaction keeps failing, and a partition grows'
          description: 'The log record "cannot compact a partition now" has the reason, and docs/guides/compaction.md says what to do.'
      - alert: GalgoDamageNotMended
        expr: sum without (shard) (galgo_damage_waiting) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'Corruption is not repaired'
          description: 'galgo cluster status names the files, and what to do.'
      - alert: GalgoDamageMended
        expr: sum without (shard, kind) (increase(galgo_damage_mended_total[1h])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The node has repaired corruption'
          description: 'Nothing is lost. Check its disk and its memory.'
      - alert: GalgoRequestsFail
        expr: >-
          sum without (code) (rate(galgo_request_errors_total{code=~"Error|Transient.*"}[5m]))
          / rate(galgo_requests_total[5m]) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The node cannot serve more than 5 % of the requests of kind {{ $labels.kind }}'
          description: 'Look for a full disk, a missing majority or overload.'
      - alert: GalgoMemoryBudgetExhausted
        expr: rate(galgo_memory_budget_waits_total[5m]) > 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'Requests wait for memory'
          description: 'Raise system.memory_budget, or use smaller batches.'
      - alert: GalgoConnectionsNearLimit
        expr: galgo_connections / galgo_connections_limit > 0.9
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'More than 90 % of the allowed connections are open'
          description: 'Look for a client that leaks them, or raise limits.connections and the open file limit.'
      - alert: GalgoLimitNearlyReached
        expr: galgo_limit_used / galgo_limit_max >= 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The limit {{ $labels.limit }} is at least 80 % used'
          description: 'docs/reference/limits.md says what is refused at the limit, and how to free or raise it.'
      - alert: GalgoConsumersBehind
        expr: galgo_consumer_group_max_lag_seconds > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A consumer group is more than 15 minutes behind'
          description: 'galgo_consumer_group_lag_seconds or galgo group lag names it. Check its members, or delete it if it is not used.'
      - alert: GalgoQueueBehind
        expr: galgo_queue_max_ready_seconds > 900
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'A message of a queue has waited for a worker for more than 15 minutes'
          description: 'galgo queue list names the queue. Check its workers, or delete it if it is not used.'
      - alert: GalgoDeadLetters
        expr: galgo_queue_all_dead_messages > 0 or galgo_queue_all_moved_messages > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Queues have {{ $value }} dead letters'
          description: 'galgo queue list names the queues, and galgo queue dead shows the reasons. Then retry, redrive or discard them.'
      - alert: GalgoQueueStopped
        expr: galgo_problems{code=~"queue_full|queue_corrupt"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: 'A queue begins no new messages of a partition: {{ $labels.code }}'
          description: 'galgo cluster status names the queue, and the next step.'
      - alert: GalgoQueueMessagesRemoved
        expr: galgo_problems{code="queue_messages_removed"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Retention, a trim or a purge has removed messages that a queue had not finished'
          description: 'galgo cluster status names the queue. Unless that was meant, add workers or raise the retention of the topic.'
      - alert: GalgoConsumerMessagesLost
        expr: galgo_problems{code="consumer_messages_lost"} > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Retention, a trim or a purge has deleted messages that a consumer had not read'
          description: 'galgo cluster status names the consumer. If it was retention, raise that, or give the topic keep.unread=true.'
      - alert: GalgoRetentionHeld
        expr: galgo_consumer_held_bytes > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'The {{ $labels.kind }} {{ $labels.consumer }} keeps {{ $value | humanize1024 }}B of {{ $labels.stream }}/{{ $labels.topic }} beyond its retention'
          description: 'Let it catch up, or delete the group, or the offset of a single consumer, if it is not used. galgo offset list shows the partitions.'
      - alert: GalgoBackupTooOld
        # The age alone would not do, because a cluster without partitions makes no backups.
        expr: galgo_problems{code="backup_overdue"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'No backup has completed for more than three times backup.interval'
          description: 'galgo backup status shows the last failure, or the progress of a slow backup. galgo store check tests the store.'
      - alert: GalgoBackupsFailing
        expr: galgo_backup_failing == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: 'Backups fail'
          description: 'galgo backup status shows the reason, and galgo store check tests the store. Clients are not affected.'
      - alert: GalgoBackupExpiryFailing
        expr: galgo_backup_expiry_failing == 1
        for: 2h
        labels: {severity: warning}
        annotations:
          summary: 'Expired backups are not deleted, so the store grows and keeps deleted data'
          description: 'galgo backup status shows the reason, and galgo store check tests a deletion. galgo backup create tries again.'
      - alert: GalgoRestoreDelayed
        expr: galgo_restore_delayed == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The restore waits for the store or for disk space'
          description: 'galgo restore status names the node and the reason. The restore continues when that is mended; galgo restore cancel ends it.'
      - alert: GalgoRetentionPaused
        expr: galgo_retention_paused_topics > 0
        for: 24h
        labels: {severity: warning}
        annotations:
          summary: '{{ $value }} restored topics grow without a limit'
          description: 'galgo restore status lists them. Check that their expiry and size limits keep what you need, then run galgo restore resume-retention.'
      - alert: GalgoTierBacklogGrows
        expr: min_over_time(galgo_tier_backlog_bytes{work="upload"}[10m]) > min_over_time(galgo_tier_backlog_bytes{work="upload"}[10m] offset 10m)
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: '{{ $value | humanize1024 }}B wait for their upload to the cold tier, and that keeps growing'
          description: 'The disks will fill. Raise store.rate or the bandwidth to the store, or slow the producers.'
      - alert: GalgoTierAtRisk
        expr: galgo_problems{code=~"tier_backlog|tier_without_backups"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'The node reports the problem {{ $labels.code }}'
          description: 'galgo cluster status names the next step.'
      - alert: GalgoMirrorStopped
        expr: galgo_problems{code="mirror_stopped"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'A mirror has stopped copying a partition'
          description: 'galgo mirror status says why, and what to do.'
      - alert: GalgoMirrorStrayWrites
        expr: galgo_problems{code="mirror_stray_writes"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The source of a promoted topic has got records that are missing here'
          description: 'galgo mirror status names the topics. Move their producers, and send those records again.'
      - alert: GalgoMirrorWaiting
        expr: galgo_problems{code="mirror_waiting"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A mirror waits for its source or for this cluster'
          description: 'galgo mirror status shows the cause. The mirror goes on by itself once that is gone.'
      - alert: GalgoMirrorBehind
        expr: galgo_problems{code="mirror_behind"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A mirror is far behind its source'
          description: 'galgo mirror status shows whether it is paused, stopped or at its rate. Compacted copies of a galgo source grow meanwhile.'
      - alert: GalgoMirrorOmitsTopics
        expr: galgo_problems{code="mirror_omits_topics"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'A mirror cannot copy some of its topics'
          description: 'galgo mirror status says why. Remove the cause, or exclude the topics.'
      - alert: GalgoLoginsRefused
        expr: rate(galgo_logins_refused_total[5m]) > 0.2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'Logins fail repeatedly'
          description: 'A client has old credentials, or somebody guesses passwords.'
      - alert: GalgoCertificateExpires
        expr: galgo_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The certificate of {{ $labels.setting }} expires within 14 days'
          description: 'Replace its files. The node needs no restart.'
      # A token that is made for a day or less is a problem for a shorter time than this rule waits.
      - alert: GalgoTokenExpires
        expr: galgo_problems{code="token_expires"} > 0
        for: 3h
        labels: {severity: warning}
        annotations:
          summary: 'An access token that is in use expires soon'
          description: 'galgo cluster status names it to an administrator. Give its program a new one, and delete the old one.'
      - alert: GalgoLogRecordsDropped
        expr: increase(galgo_log_dropped_records_total[15m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'Log records for {{ $labels.output }} are dropped'
          description: 'Check the program that reads standard error, and the disk of the log file.'
