package metrics

import "github.com/prometheus/client_golang/prometheus"

// The types of families.
const (
	counter   = "counter"
	gauge     = "gauge"
	histogram = "histogram"
)

// family is a metric with all its series. Dashboards and alerts rely on names, types and labels, so
// add families but never change them.
type family struct {
	kind, name, help string
	labels           []string
	desc             *prometheus.Desc
}

// families lists all families that are defined below.
var families []*family

func define(kind, name, help string, labels ...string) *family {
	f := &family{kind, name, help, labels, prometheus.NewDesc(name, help, labels, nil)}
	families = append(families, f)
	return f
}

// Clients.
var (
	requests         = define(counter, "galgo_requests_total", "Requests that this node has completed, over all protocols.", "kind")
	requestErrors    = define(counter, "galgo_request_errors_total", "Requests that failed with an error.", "kind", "code")
	requestTime      = define(histogram, "galgo_request_duration_seconds", "Time from a request to its response, including the wait of a long poll.", "kind")
	loginsRefused    = define(counter, "galgo_logins_refused_total", "Logins and HTTP requests whose credentials were refused.")
	messagesIn       = define(counter, "galgo_received_messages_total", "Messages that clients sent to this node.")
	schemaMismatches = define(counter, "galgo_schema_mismatches_total", "Batches with a record that failed the schema validation of its topic.")
	bytesIn          = define(counter, "galgo_received_bytes_total", "Size of the batches that clients sent to this node.")
	messagesOut      = define(counter, "galgo_delivered_messages_total", "Messages that clients read at this node.")
	bytesOut         = define(counter, "galgo_delivered_bytes_total", "Size of the batches that clients read at this node.")
	connections      = define(gauge, "galgo_connections", "Open connections of clients.")
	connectionsMax   = define(gauge, "galgo_connections_limit", "Maximum number of client connections.")
	budgetUsed       = define(gauge, "galgo_memory_budget_used_bytes", "Memory used by all parts of system.memory_budget.")
	budgetMax        = define(gauge, "galgo_memory_budget_limit_bytes", "The size of system.memory_budget.")
	budgetWaits      = define(counter, "galgo_memory_budget_waits_total", "Times that a request waited for the memory budget.")
)

// Limits.
var (
	limitUsed     = define(gauge, "galgo_limit_used", "Usage of a limit, in its own unit; for a limit per object, the highest usage.", "limit")
	limitMax      = define(gauge, "galgo_limit_max", "Maximum of a limit.", "limit")
	limitRefusals = define(counter, "galgo_limit_refusals_total", "Times that a limit refused a request or closed a connection.", "limit")
	waits         = define(counter, "galgo_waits_total", "Times that a request waited for a resource that clients share.", "resource")
	waitTime      = define(counter, "galgo_wait_seconds_total", "Time that requests waited for a resource that clients share.", "resource")
	throttleTime  = define(counter, "galgo_quota_throttled_seconds_total", "Delay that clients have incurred by exceeding a quota. It has a client id if the quota names one.", "user", "client_id", "quota")
)

// Topics and consumer groups.
var (
	objects           = define(gauge, "galgo_objects", "Users, streams, topics, partitions and consumer groups.", "kind")
	storedMessages    = define(gauge, "galgo_stored_messages", "Messages that this node retains.")
	storedBytes       = define(gauge, "galgo_stored_bytes", "Size of the messages that this node retains.")
	segments          = define(gauge, "galgo_segments", "Segments of all partitions.")
	lagMax            = define(gauge, "galgo_consumer_group_max_lag_messages", "Largest number of unread messages of any consumer group.")
	ageMax            = define(gauge, "galgo_consumer_group_max_lag_seconds", "Age of the oldest unread message of any consumer group.")
	lagLeftOut        = define(gauge, "galgo_consumer_group_partitions_uncounted", "Partitions with messages that the lag of a group leaves out, because it has neither a commit nor a member there.")
	lagUnknown        = define(gauge, "galgo_consumer_groups_unmeasured", "Consumer groups whose lag could not be read for this scrape.")
	omitted           = define(gauge, "galgo_omitted_objects", "Topics, consumer groups and queues without their own series because of http.metrics.max_names.", "kind")
	topicMessages     = define(gauge, "galgo_topic_stored_messages", "Messages that a topic retains.", "stream", "topic")
	topicBytes        = define(gauge, "galgo_topic_stored_bytes", "Size of the messages that a topic retains.", "stream", "topic")
	topicAppended     = define(counter, "galgo_topic_appended_bytes_total", "Bytes added to the current partitions of a topic, through any node, before compression.", "stream", "topic")
	groupLag          = define(gauge, "galgo_consumer_group_lag_messages", "Messages that a consumer group has not read, at most.", "stream", "topic", "consumer_group")
	groupAge          = define(gauge, "galgo_consumer_group_lag_seconds", "Age of the oldest message that a consumer group has not read.", "stream", "topic", "consumer_group")
	transactionsEnded = define(counter, "galgo_transactions_total", "Transactions that this node has ended: committed, aborted or timed_out.", "outcome")
	transactionsOpen  = define(gauge, "galgo_transactions_unfinished", "Transactions of the cluster that are open, or are ending in their partitions.", "state")
	transactionAge    = define(gauge, "galgo_transaction_oldest_seconds", "Age of the oldest unfinished transaction.")
	transactionalIDs  = define(gauge, "galgo_transactional_ids", "Transactional ids that the cluster remembers.")
	topicUnstable     = define(gauge, "galgo_topic_unstable_messages", "Messages that readers do not get yet, because a transaction is open. Topics without any have no series.", "stream", "topic")
	heldBytes         = define(gauge, "galgo_retention_held_bytes", "Bytes beyond the retention of their topics that are kept because they are unread.")
	consumerHeld      = define(gauge, "galgo_consumer_held_bytes", "Bytes that a consumer or group keeps beyond the retention of a topic.", "stream", "topic", "kind", "consumer")
)

// Queues.
var (
	queueReady    = define(gauge, "galgo_queue_ready_messages", "Messages of a queue that wait for a worker.", "stream", "topic", "queue")
	queueLeased   = define(gauge, "galgo_queue_leased_messages", "Messages of a queue that workers have.", "stream", "topic", "queue")
	queueDelayed  = define(gauge, "galgo_queue_delayed_messages", "Messages of a queue that wait for their time of delivery, or for a backoff.", "stream", "topic", "queue")
	queueWaiting  = define(gauge, "galgo_queue_waiting_messages", "Messages of an ordered queue that wait for an earlier one of their key.", "stream", "topic", "queue")
	queueDead     = define(gauge, "galgo_queue_dead_messages", "Dead letters that a queue holds.", "stream", "topic", "queue")
	queueAge      = define(gauge, "galgo_queue_oldest_ready_seconds", "How long the oldest ready message of a queue has waited.", "stream", "topic", "queue")
	queueAccepted = define(counter, "galgo_queue_accepted_messages_total", "Messages that workers have accepted.", "stream", "topic", "queue")
	queueFailed   = define(counter, "galgo_queue_failed_attempts_total", "Deliveries that were released or rejected, or whose lease has ended.", "stream", "topic", "queue")
	queueDied     = define(counter, "galgo_queue_dead_letters_total", "Messages that have become dead letters.", "stream", "topic", "queue")
	queueRemoved  = define(counter, "galgo_queue_removed_messages_total", "Unfinished messages that retention, a trim or a purge has removed.", "stream", "topic", "queue")
	queueAgeMax   = define(gauge, "galgo_queue_max_ready_seconds", "How long the oldest ready message of any queue has waited.")
	deadLetters   = define(gauge, "galgo_queue_all_dead_messages", "Dead letters that all queues hold.")
	movedLetters  = define(gauge, "galgo_queue_all_moved_messages", "Dead letters that have moved to a topic and were not sent back, where one has moved in the last 24 hours.")
)

// Replication.
var (
	peerUp         = define(gauge, "galgo_peer_up", "1 if another node is connected to this one.", "peer")
	peerCatchingUp = define(gauge, "galgo_peer_catching_up", "1 if another node says that some of its replicas are far behind.", "peer")
	replicas       = define(gauge, "galgo_replicas", "Replicas on this node: one for the metadata and one for each partition.", "shard")
	primaries      = define(gauge, "galgo_primary_replicas", "Replicas that lead their group.", "shard")
	leaderless     = define(gauge, "galgo_leaderless_replicas", "Replicas that have no contact with a primary.", "shard")
	stale          = define(gauge, "galgo_stale_replicas", "Replicas that refuse reads because their state may be stale.", "shard")
	replicationLag = define(gauge, "galgo_replication_lag_operations", "Operations that are known to be committed and are not applied here.", "shard")
	uncommitted    = define(gauge, "galgo_uncommitted_operations", "Operations in the log that are not known to be committed.", "shard")
	highestView    = define(gauge, "galgo_highest_view", "Highest view of any replica.", "shard")
	viewChanges    = define(counter, "galgo_view_changes_total", "Times that a replica left its view.", "shard")
	elections      = define(counter, "galgo_elections_won_total", "New views that began with the primary on this node.", "shard")
	repairs        = define(counter, "galgo_repairs_total", "Times that a replica began to fetch missing operations.", "shard")
	transfers      = define(counter, "galgo_checkpoint_transfers_total", "Times that a replica began to copy a checkpoint of another node.", "shard")

	transferPartitions = define(gauge, "galgo_transfer_partitions", "Partitions in which this node is catching up by copying segments of other nodes.")
	transferNoSpace    = define(gauge, "galgo_transfer_partitions_without_space", "Of those, the partitions that wait for free disk space.")
	transferBytes      = define(counter, "galgo_transfer_bytes_total", "Bytes of segments that this node has copied from other nodes.")
	transferDone       = define(gauge, "galgo_transfer_done_bytes", "Bytes copied since this node last began to catch up.")
	transferLeft       = define(gauge, "galgo_transfer_left_bytes", "Bytes that this node has yet to copy.")
	transferSeconds    = define(gauge, "galgo_transfer_left_seconds", "Time that they take at the current rate; 0 without a rate.")
	transferLimit      = define(gauge, "galgo_transfer_rate_limit_bytes", "Limit of the bytes that this node copies in a second; 0 for none.")

	underReplicated = define(gauge, "galgo_under_replicated_partitions", "Partitions with a member that is down or not caught up. Like the metrics of moves, only the primary of the metadata reports it.")
	moves           = define(gauge, "galgo_moves", "Groups that change their members, or wait to.")
	movesStalled    = define(gauge, "galgo_moves_stalled", "Of those, the moves that have begun and have made no progress for 10 minutes.")
	movesLeft       = define(gauge, "galgo_moves_left_bytes", "Bytes that the moves which have begun have yet to copy.")
	movesPaused     = define(gauge, "galgo_moves_paused", "1 after galgo cluster balance pause.")
)

// Storage.
var (
	walBytes           = define(gauge, "galgo_wal_size_bytes", "Size of the write-ahead log's files, without spare files.", "shard")
	walLive            = define(gauge, "galgo_wal_live_bytes", "Bytes of the write-ahead log that no checkpoint has released yet.", "shard")
	checkpointFailures = define(gauge, "galgo_checkpoint_consecutive_failures", "Failed checkpoints since the last one that succeeded.", "shard")
	corruptionWaiting  = define(gauge, "galgo_damage_waiting", "Corrupt files or replica states that are not repaired yet.", "shard")
	corruptionRepaired = define(counter, "galgo_damage_mended_total", "Corrupt files or replica states that were repaired.", "shard", "kind")
	scrubEnded         = define(gauge, "galgo_scrub_last_round_timestamp_seconds", "When the scrub last completed a pass over all segments; 0 if it never has.", "shard")
	scrubBytes         = define(counter, "galgo_scrub_read_bytes_total", "Bytes of segments that the scrub has read, plus 16 KiB for each file.", "shard")
	tailBytes          = define(gauge, "galgo_tail_used_bytes", "Memory used by the newest messages of partitions.", "shard")
	tailMax            = define(gauge, "galgo_tail_limit_bytes", "Memory limit for the newest messages of partitions.", "shard")
	diskFull           = define(gauge, "galgo_disk_full", "1 while writes are refused for lack of disk space.", "shard")
	diskFree           = define(gauge, "galgo_disk_available_bytes", "Free space on the filesystem of the data directory.")
	diskSize           = define(gauge, "galgo_disk_size_bytes", "Size of the filesystem of the data directory, less its free blocks that are reserved.")
	syncTime           = define(histogram, "galgo_disk_sync_duration_seconds", "Duration of a sync of the write-ahead log, a segment, a directory or another file.", "file")
	syncsRunning       = define(gauge, "galgo_disk_syncs_in_progress", "Disk syncs that are in progress.")
)

// Compaction.
var (
	compactionPartitions = define(gauge, "galgo_compaction_partitions", "Partitions that this node leads and whose compaction is due or running.", "shard")
	compactionPasses     = define(counter, "galgo_compaction_passes_total", "Passes of compaction that this node has completed.", "shard")
	compactionFailures   = define(counter, "galgo_compaction_failures_total", "Passes of compaction that have failed, and are retried.", "shard")
	compactionRead       = define(counter, "galgo_compaction_read_bytes_total", "Bytes of segments that compaction has read.", "shard")
	compactionWritten    = define(counter, "galgo_compaction_written_bytes_total", "Bytes of new segments that compaction has proposed, and that every node writes.", "shard")
	compactionRemoved    = define(counter, "galgo_compaction_removed_messages_total", "Messages that compaction has removed.", "shard")
	compactionKeyless    = define(counter, "galgo_compaction_keyless_messages_total", "Messages that compaction has kept because they have no key.", "shard")
	topicUncompacted     = define(gauge, "galgo_topic_uncompacted_messages", "Messages of a compacted topic that no pass has covered yet.", "stream", "topic")
)

// The cold tier.
var (
	coldBytes       = define(gauge, "galgo_tier_cold_bytes", "Bytes of this node's replicas that are only in the store.")
	localBytes      = define(gauge, "galgo_tier_local_bytes", "Bytes of this node's replicas that are on its disk, in all topics.")
	topicCold       = define(gauge, "galgo_topic_cold_bytes", "The part of a topic's bytes that this node has no files of.", "stream", "topic")
	tierBacklog     = define(gauge, "galgo_tier_backlog_bytes", "Bytes that this node has yet to upload, to copy from another series, or to recall.", "work")
	tierMoved       = define(counter, "galgo_tier_moved_bytes_total", "Bytes of the segments that this node has uploaded, evicted or recalled.", "work")
	tierLost        = define(gauge, "galgo_tier_lost_segments", "Cold segments that this node has found missing or corrupt in the store.")
	coldCacheBytes  = define(gauge, "galgo_tier_cache_bytes", "Memory that holds cold messages.")
	coldCacheHits   = define(counter, "galgo_tier_cache_hits_total", "Reads of a cold block from memory.")
	coldCacheMisses = define(counter, "galgo_tier_cache_misses_total", "Times that a reader has had to wait for the store.")
	storeRequests   = define(counter, "galgo_store_requests_total", "Requests of the cold tier and the backups to the store: put, get, list or delete.", "kind")
	storeErrors     = define(counter, "galgo_store_request_errors_total", "Those of them that have failed.", "kind")
	storeBytes      = define(counter, "galgo_store_request_bytes_total", "Bytes that they have written or read.", "kind")
)

// Backups and restores.
var (
	backupInterval = define(gauge, "galgo_backup_interval_seconds", "The setting backup.interval; 0 for backups only on request.")
	backupTime     = define(gauge, "galgo_backup_last_timestamp_seconds", "Instant of the newest complete backup; 0 if there is none.")
	backupBytes    = define(gauge, "galgo_backup_last_size_bytes", "Size of the messages in the newest complete backup.")
	backupUploaded = define(gauge, "galgo_backup_last_uploaded_bytes", "Bytes that the newest complete backup has added to the store.")
	backupFailures = define(counter, "galgo_backup_failures_total", "Attempts of the cluster to make a backup that have failed.")
	backupFailing  = define(gauge, "galgo_backup_failing", "1 from a failed attempt until a backup completes.")
	expiryFailing  = define(gauge, "galgo_backup_expiry_failing", "1 on the node that makes the backups while it cannot delete expired ones.")
	backupRunning  = define(gauge, "galgo_backup_running", "1 while a backup is being made.")
	backupDone     = define(gauge, "galgo_backup_done_bytes", "Bytes that the running backup has uploaded.")
	backupLeft     = define(gauge, "galgo_backup_left_bytes", "Bytes that the running backup has yet to upload.")
	restoreRunning = define(gauge, "galgo_restore_running", "1 while a restore is running.")
	restoreDelayed = define(gauge, "galgo_restore_delayed", "1 while the running restore waits for the store or for disk space.")
	restoreDone    = define(gauge, "galgo_restore_done_bytes", "Bytes of the running restore that this node has.")
	restoreLeft    = define(gauge, "galgo_restore_left_bytes", "Bytes of the running restore that this node lacks.")
	pausedTopics   = define(gauge, "galgo_retention_paused_topics", "Restored topics whose retention and compaction have not been resumed.")
)

// Mirrors.
var (
	mirrorFetched  = define(counter, "galgo_mirror_fetched_bytes_total", "Bytes that this node has fetched from the source.", "mirror")
	mirrorLag      = define(gauge, "galgo_mirror_lag_offsets", "Offsets that were not copied when the source last responded, in the partitions that this node leads.", "mirror")
	mirrorLagTime  = define(gauge, "galgo_mirror_lag_seconds", "Longest time since one of those partitions had all that the source had.", "mirror")
	mirrorComplete = define(gauge, "galgo_mirror_complete_timestamp_seconds", "Instant up to which all records and commits are copied; absent during the first copy and after the promotion.", "mirror")
	mirrorStopped  = define(gauge, "galgo_mirror_stopped_partitions", "Partitions in the whole cluster whose copy has stopped.", "mirror")
	mirrorStray    = define(gauge, "galgo_mirror_stray_offsets", "Offsets that the source has got after the promotion; 0 except on the metadata primary.", "mirror")
)

// The process.
var (
	buildInfo      = define(gauge, "galgo_build_info", "Always 1.", "version")
	phaseNow       = define(gauge, "galgo_phase", "1 for the current phase: starting, serving, stopping or failed.", "phase")
	problems       = define(gauge, "galgo_problems", "Problems of a kind that this node has, or sees in the cluster.", "code", "level", "unhealthy")
	certificateEnd = define(gauge, "galgo_certificate_expiry_timestamp_seconds", "When a certificate or authority from a file expires.", "setting")
	tokenEnd       = define(gauge, "galgo_token_expiry_timestamp_seconds", "When the first access token that is in use at this node expires, without those that are made for a day or less.")
	logsDropped    = define(counter, "galgo_log_dropped_records_total", "Log records that were dropped because stderr or the log file was blocked or failed.", "output")
	sourceUp       = define(gauge, "galgo_scrape_source_up", "0 if a part of the node did not respond to this scrape, so that its series are missing.", "source")
)
