package metrics

import "github.com/prometheus/client_golang/prometheus"

// The types of families.
const (
	counter   = "counter"
	gauge     = "gauge"
	histogram = "histogram"
)

// family is a metric with all its series. Users' dashboards and alerts rely on names, types and labels: add, never change.
type family struct {
	kind, name, help string
	labels           []string
	desc             *prometheus.Desc
}

// families are all that are defined below.
var families []*family

func define(kind, name, help string, labels ...string) *family {
	f := &family{kind, name, help, labels, prometheus.NewDesc(name, help, labels, nil)}
	families = append(families, f)
	return f
}

// Clients.
var (
	requests       = define(counter, "galgo_requests_total", "Requests that this node answered, over all protocols.", "kind")
	requestErrors  = define(counter, "galgo_request_errors_total", "Requests that were answered with an error.", "kind", "code")
	requestTime    = define(histogram, "galgo_request_duration_seconds", "Time from a request to its answer, with the wait of a long poll.", "kind")
	loginsRefused  = define(counter, "galgo_logins_refused_total", "Logins and HTTP requests whose credentials were refused.")
	messagesIn     = define(counter, "galgo_received_messages_total", "Messages that clients sent to this node.")
	bytesIn        = define(counter, "galgo_received_bytes_total", "Size of the batches that clients sent to this node.")
	messagesOut    = define(counter, "galgo_delivered_messages_total", "Messages that clients read at this node.")
	bytesOut       = define(counter, "galgo_delivered_bytes_total", "Size of the batches that clients read at this node.")
	connections    = define(gauge, "galgo_connections", "Open connections of clients.")
	connectionsMax = define(gauge, "galgo_connections_limit", "Connections that may be open.")
	budgetUsed     = define(gauge, "galgo_memory_budget_used_bytes", "Memory that requests and answers hold.")
	budgetMax      = define(gauge, "galgo_memory_budget_limit_bytes", "Memory that requests and answers may hold.")
	budgetWaits    = define(counter, "galgo_memory_budget_waits_total", "Times that a request waited for the memory budget.")
)

// Limits.
var (
	limitUsed     = define(gauge, "galgo_limit_used", "Usage of a limit, in its own unit; the highest if it applies to each of many things.", "limit")
	limitMax      = define(gauge, "galgo_limit_max", "Maximum of a limit.", "limit")
	limitRefusals = define(counter, "galgo_limit_refusals_total", "Times that a limit refused a request or closed a connection.", "limit")
	waits         = define(counter, "galgo_waits_total", "Times that a request waited for a resource that clients share.", "resource")
	waitTime      = define(counter, "galgo_wait_seconds_total", "Time that requests waited for a resource that clients share.", "resource")
)

// Topics and consumer groups.
var (
	objects        = define(gauge, "galgo_objects", "Users, streams, topics, partitions and consumer groups.", "kind")
	storedMessages = define(gauge, "galgo_stored_messages", "Messages that this node retains.")
	storedBytes    = define(gauge, "galgo_stored_bytes", "Size of the messages that this node retains.")
	segments       = define(gauge, "galgo_segments", "Segments of all partitions.")
	lagMax         = define(gauge, "galgo_consumer_group_max_lag_messages", "Largest number of unread messages of any consumer group.")
	ageMax         = define(gauge, "galgo_consumer_group_max_lag_seconds", "Age of the oldest unread message of any consumer group.")
	lagUnknown     = define(gauge, "galgo_consumer_groups_unmeasured", "Consumer groups whose lag could not be read for this scrape.")
	omitted        = define(gauge, "galgo_omitted_objects", "Topics and consumer groups beyond http.metrics.max_names.", "kind")
	topicMessages  = define(gauge, "galgo_topic_stored_messages", "Messages that a topic retains.", "stream", "topic")
	topicBytes     = define(gauge, "galgo_topic_stored_bytes", "Size of the messages that a topic retains.", "stream", "topic")
	topicAppended  = define(counter, "galgo_topic_appended_bytes_total", "Bytes added to the present partitions of a topic, through any node.", "stream", "topic")
	groupLag       = define(gauge, "galgo_consumer_group_lag_messages", "Messages that a consumer group has not read.", "stream", "topic", "consumer_group")
	groupAge       = define(gauge, "galgo_consumer_group_lag_seconds", "Age of the oldest message that a consumer group has not read.", "stream", "topic", "consumer_group")
	heldBytes      = define(gauge, "galgo_retention_held_bytes", "Bytes beyond the retention of their topics that stay because they are unread.")
	consumerHeld   = define(gauge, "galgo_consumer_held_bytes", "Bytes that a consumer or group keeps beyond the retention of a topic.", "stream", "topic", "kind", "consumer")
)

// Replication.
var (
	peerUp         = define(gauge, "galgo_peer_up", "1 if another node is connected to this one.", "peer")
	replicas       = define(gauge, "galgo_replicas", "Replicas on this node: one for the metadata and one for each partition.", "shard")
	primaries      = define(gauge, "galgo_primary_replicas", "Replicas that lead their group.", "shard")
	leaderless     = define(gauge, "galgo_leaderless_replicas", "Replicas that hear no primary.", "shard")
	stale          = define(gauge, "galgo_stale_replicas", "Replicas that refuse reads because their state may be old.", "shard")
	replicationLag = define(gauge, "galgo_replication_lag_operations", "Operations that are known to be committed and are not applied here.", "shard")
	uncommitted    = define(gauge, "galgo_uncommitted_operations", "Operations in the log that are not known to be committed.", "shard")
	highestView    = define(gauge, "galgo_highest_view", "Highest view of any replica.", "shard")
	viewChanges    = define(counter, "galgo_view_changes_total", "Times that a replica left its view.", "shard")
	elections      = define(counter, "galgo_elections_won_total", "New views that began with the primary on this node.", "shard")
	repairs        = define(counter, "galgo_repairs_total", "Times that a replica began to fetch missing operations.", "shard")
	transfers      = define(counter, "galgo_checkpoint_transfers_total", "Times that a replica began to copy a checkpoint of another node.", "shard")
)

// Storage.
var (
	walBytes           = define(gauge, "galgo_wal_size_bytes", "Size of the files of the log, without spare ones.", "shard")
	walLive            = define(gauge, "galgo_wal_live_bytes", "Bytes of the log that no checkpoint has released.", "shard")
	checkpointFailures = define(gauge, "galgo_checkpoint_consecutive_failures", "Failed checkpoints since the last one that succeeded.", "shard")
	damageWaiting      = define(gauge, "galgo_damage_waiting", "Damaged files or states that are not mended yet.", "shard")
	damageMended       = define(counter, "galgo_damage_mended_total", "Damaged files or states that were mended.", "shard", "kind")
	scrubEnded         = define(gauge, "galgo_scrub_last_round_timestamp_seconds", "When the scrub last came round the segments; 0 if it has not.", "shard")
	scrubBytes         = define(counter, "galgo_scrub_read_bytes_total", "Bytes of segments that the scrub has read, and 16 KiB for each file.", "shard")
	tailBytes          = define(gauge, "galgo_tail_used_bytes", "Memory that the newest messages hold.", "shard")
	tailMax            = define(gauge, "galgo_tail_limit_bytes", "Memory that the newest messages may hold.", "shard")
	diskFull           = define(gauge, "galgo_disk_full", "1 while writes are refused for lack of room.", "shard")
	diskFree           = define(gauge, "galgo_disk_available_bytes", "Free room on the filesystem of the data directory.")
	diskSize           = define(gauge, "galgo_disk_size_bytes", "Size of the filesystem of the data directory.")
	syncTime           = define(histogram, "galgo_disk_sync_duration_seconds", "Time of a sync of the wal, a segment, a directory or another file.", "file")
	syncsRunning       = define(gauge, "galgo_disk_syncs_in_progress", "Syncs that have begun and not ended.")
)

// The process.
var (
	buildInfo      = define(gauge, "galgo_build_info", "Always 1.", "version")
	phaseNow       = define(gauge, "galgo_phase", "1 for the present phase: starting, serving, stopping or failed.", "phase")
	certificateEnd = define(gauge, "galgo_certificate_expiry_timestamp_seconds", "When a certificate or authority from a file expires.", "setting")
	logsDropped    = define(counter, "galgo_log_dropped_records_total", "Log records that stderr or the file did not take.", "output")
	sourceUp       = define(gauge, "galgo_scrape_source_up", "0 if a part of the node did not answer this scrape, so that its series are missing.", "source")
)
