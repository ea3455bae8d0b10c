package galgo

// The keys of topic options.
const (
	OptionCompressionAlgorithm         = "compression_algorithm"
	OptionConsumerOffsetDurability     = "consumer_offset_durability"
	OptionDurability                   = "durability"
	OptionEnforceFsync                 = "enforce_fsync"
	OptionMaxTopicSize                 = "max_topic_size"
	OptionMessageExpiry                = "message_expiry"
	OptionMessagesRequiredToSave       = "messages_required_to_save"
	OptionPreallocateSegments          = "preallocate_segments"
	OptionSegmentSize                  = "segment_size"
	OptionSizeOfMessagesRequiredToSave = "size_of_messages_required_to_save"
)

// The keys of the topic options about partitions. They are set at creation.
const (
	OptionPartitionResizePolicy = "partition_resize_policy"
	OptionReplicationFactor     = "replication_factor"
)

// OptionReplicas is the key of the topic option that says how many nodes have each partition: 1, 3, 5 or ReplicasAuto.
const OptionReplicas = "replicas"

// ReplicasAuto is the default of OptionReplicas: 3 in a cluster of three or more nodes, else 1.
const ReplicasAuto = "auto"

// OptionKeyHash is the key of the topic option that chooses the [KeyHash], by its name.
const OptionKeyHash = "key_hash"

// The values of OptionPartitionResizePolicy.
const (
	ResizeMutable = "mutable" // partitions can be added and removed
	ResizeFixed   = "fixed"   // the topic keeps the partitions with which it was created
)

// The keys of the topic options for compaction. All but OptionCompaction apply only to a compacted topic.
const (
	OptionCompaction           = "compaction"
	OptionCompactionDirtyRatio = "compaction_dirty_ratio"
	OptionCompactionMaxLag     = "compaction_max_lag"
	OptionCompactionMinLag     = "compaction_min_lag"
	OptionSegmentAge           = "segment_age"
	OptionTombstoneRetention   = "tombstone_retention"
)

// The keys of the topic options that make a topic refuse records which lack its schema.
const (
	OptionKeySchemaValidation   = "key_schema_validation"
	OptionValueSchemaValidation = "value_schema_validation"
)

// OptionLocalRetention is the key of the topic option that moves old segments to the store of the backups. Its value says what
// each partition keeps on the disks: an age, a size, or both, as in "7d,10GB".
const OptionLocalRetention = "local_retention"

// OptionProtected is the key of the topic option that refuses every request to delete the topic or its messages, with
// [CodeTopicProtected], and every change of its limits that keeps less. Retention and compaction go on.
const OptionProtected = "protected"

// OptionKeepUnread is the name of the config that makes retention wait for what groups, queues and consumers have not read.
// It is also an option of a create request in Iggy's protocol, where it is true by default.
const OptionKeepUnread = "keep.unread"

// OptionAutoCreateQueues is the key of the topic option that lets workers and share consumers create a queue that is missing.
// It is true by default.
const OptionAutoCreateQueues = "auto_create_queues"

// The other values of OptionLocalRetention.
const (
	LocalRetentionOff       = "off"       // the disks keep all messages
	LocalRetentionUnlimited = "unlimited" // they keep as much as they have room for
)

// The values of OptionKeySchemaValidation and OptionValueSchemaValidation.
const (
	ValidationOff  = "off"
	ValidationID   = "id"   // the record must name a schema of the topic's subject
	ValidationFull = "full" // it must also fit that schema
)

// CodeSchemaMismatch refuses a batch with a record that fails the schema validation of its topic. It has the number of a code
// that Iggy's SDKs know, and that galgo sends for nothing else.
const CodeSchemaMismatch = CodeCannotReadMessagePayload

// CodeTopicMirrored refuses a send to a topic that a mirror copies from another cluster, and a change that would make it differ
// from its source. It too has the number of a code that galgo sends for nothing else.
const CodeTopicMirrored = CodeCannotAppendMessage

// CodeTopicProtected refuses the deletion of a topic with [OptionProtected], of its stream, or of any of its messages. It too has
// the number of a code that galgo sends for nothing else.
const CodeTopicProtected = CodeCannotDeleteTopic

// CodeKeyMisplaced refuses a batch that would give a key a second partition in a topic with an ordered queue. It too has the
// number of a code that galgo sends for nothing else.
const CodeKeyMisplaced = CodeCannotReadMessageID

// CodeJobsUnfinished refuses a change of a topic that would move keys while an ordered queue has unfinished jobs. It too has the
// number of a code that galgo sends for nothing else.
const CodeJobsUnfinished = CodeCannotCreatePartition

// The values of OptionDurability and OptionConsumerOffsetDurability.
const (
	DurabilityReplicated = "replicated" // the server's partition.durability applies
	DurabilityPersisted  = "persisted"  // always synced on a quorum before it is acknowledged
)

// Bounds and defaults of topic options. Sizes are bytes.
const (
	SegmentSizeMin     = 1 << 20
	SegmentSizeMax     = 1 << 30
	SegmentSizeDefault = 1 << 30
	SegmentSizeUnit    = 512 // a segment size is a multiple of it

	MessagesRequiredToSaveMin     = 1
	MessagesRequiredToSaveMax     = 16_777_216
	MessagesRequiredToSaveDefault = 1024

	SizeOfMessagesRequiredToSaveMax     = 1 << 30
	SizeOfMessagesRequiredToSaveDefault = 1 << 20

	PreallocatedMax = 64 << 30 // segment size times partitions

	ReplicationFactorMax = 32 // the number of nodes limits it too
)

// OptionScope selects the options of topics, streams or users.
type OptionScope uint8

// The scopes. Streams and users have no options.
const (
	ScopeTopic  OptionScope = 1
	ScopeStream OptionScope = 2
	ScopeUser   OptionScope = 3
)

// TopicOption describes a topic option.
type TopicOption struct {
	Key         string
	Default     Value // of the kind in which the option is stored; without data if the cluster decides
	Updatable   bool  // it can change after the topic was created
	Description string
}

// TopicOptionCatalogue returns all topic options.
func TopicOptionCatalogue() []TopicOption {
	const day = 24 * 60 * 60 * 1e6
	return []TopicOption{
		{OptionCompressionAlgorithm, StringValue("none"), true,
			"how the server compresses the messages that it stores: none or gzip"},
		{OptionMessageExpiry, Uint64Value(Never), true,
			"age in microseconds above which sealed segments are removed; a duration such as \"7 days\", or never_expire"},
		{OptionMaxTopicSize, Uint64Value(Never), true,
			"bytes above which the oldest sealed segments are removed; a size such as \"10 GiB\", or unlimited"},
		{OptionSegmentSize, Uint64Value(SegmentSizeDefault), false,
			"bytes of a segment: a multiple of 512, 1 MiB to 1 GiB"},
		{OptionDurability, StringValue(DurabilityReplicated), false,
			"persisted: answer a send when a quorum has it on stable storage; replicated: as the server is set, which by default is the same"},
		{OptionConsumerOffsetDurability, StringValue(DurabilityReplicated), false,
			"the same for stored offsets; a partition keeps them in one log with its messages, so persisted holds for both"},
		{OptionPartitionResizePolicy, StringValue(ResizeMutable), false,
			"fixed: refuse to add or remove partitions, so that a key stays in its partition; mutable: allow it"},
		{OptionKeyHash, StringValue(KeyHashIggy.String()), true,
			"whose partition a key gets: kafka (Java's client), librdkafka or iggy (Iggy's SDKs); custom if the producers have their own partitioner"},
		{OptionMessagesRequiredToSave, Uint32Value(MessagesRequiredToSaveDefault), false,
			"messages that gather in memory before they are written, 1 to 16777216; kept for clients"},
		{OptionSizeOfMessagesRequiredToSave, Uint64Value(SizeOfMessagesRequiredToSaveDefault), false,
			"bytes that gather in memory before they are written, at most 1 GiB; kept for clients"},
		{OptionPreallocateSegments, BoolValue(false), false,
			"reserve the space of a segment when it is opened; segment size times partitions may be 64 GiB"},
		{OptionReplicas, StringValue(ReplicasAuto), true,
			"nodes that have each partition: 1, 3, 5, or auto for 3 from three nodes on"},
		{OptionReplicationFactor, Value{Kind: KindUint32}, false,
			"copies that each partition needs at least; without replicas it is rounded up to 1, 3 or 5, and raised to cluster.min_replicas"},
		{OptionEnforceFsync, BoolValue(false), false,
			"true: as durability=persisted; false: answer a send when it is in memory; without it durability holds"},
		{OptionCompaction, BoolValue(false), true,
			"true: keep only the last message of each key in a partition, and all messages without a key"},
		{OptionCompactionMinLag, Uint64Value(0), true,
			"with compaction: age in microseconds below which no message is removed; a duration such as \"1 hour\""},
		{OptionCompactionMaxLag, Uint64Value(Never), true,
			"with compaction: age in microseconds at which a message is compacted, whatever compaction_dirty_ratio says; a duration, or unlimited"},
		{OptionCompactionDirtyRatio, StringValue("0.5"), true,
			"with compaction: share of a partition's bytes, 0 to 1, that must be new for compaction to begin"},
		{OptionTombstoneRetention, Uint64Value(day), true,
			"with compaction: microseconds for which a tombstone stays after it has removed its key; a duration, or unlimited"},
		{OptionSegmentAge, Uint64Value(7 * day), true,
			"with compaction or local_retention: age in microseconds at which the open segment is sealed, so that it can be compacted or uploaded; a duration, or unlimited"},
		{OptionValueSchemaValidation, StringValue(ValidationOff), true,
			"id: refuse a value that names no schema of the topic's subject; full: also one that does not fit its schema"},
		{OptionKeySchemaValidation, StringValue(ValidationOff), true,
			"the same for keys"},
		{OptionLocalRetention, StringValue(LocalRetentionOff), true,
			"what each partition keeps on the disks, while older segments are only in store.url: an age, a size, both as \"7d,10GB\", unlimited for all that fits, or off"},
		{OptionProtected, BoolValue(false), true,
			"true: refuse to delete, purge or trim the topic, and to delete its partitions or its stream; retention and compaction go on"},
		{OptionAutoCreateQueues, BoolValue(true), true,
			"false: workers and share consumers create no queue that is missing"},
	}
}
