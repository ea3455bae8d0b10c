package metadata

import (
	"galgo/internal/codec"
	"galgo/internal/metadata/schema"
)

// Limits of the state. All replicas must apply a log with the same result, so a limit that Apply
// tests must not change unless a new version of the log says so.
const (
	// StreamsMax is the number of stream ids: 0 .. StreamsMax-1.
	StreamsMax = 1 << 20
	// TopicsMax is the number of topic ids of one stream. All Kafka names without a dot share a stream.
	TopicsMax       = 1 << 17
	topicsMaxLevel2 = 1 << 12
	// PartitionsMax is the number of partition ids of one topic.
	PartitionsMax = 1_000_000
	// PartitionsPerRequestMax bounds one create or delete of partitions.
	PartitionsPerRequestMax = 1000
	// ConsumerGroupsMax is how many consumer groups one topic can have in its life: their ids are
	// never reused, and are u32 on the wire.
	ConsumerGroupsMax = 1 << 32
	// ConsumerGroupsAtOnceMax is how many consumer groups one topic can have at a time. It bounds the
	// work of one operation: when the number of partitions changes, every group is assigned anew.
	// From Level3 on it leaves out the groups that Kafka clients have made, which have a quota.
	ConsumerGroupsAtOnceMax = 1 << 14
	// MembershipsMax is how many consumer groups one client can be a member of at a time. It bounds
	// the work of one operation: when the session ends, each of these groups is assigned anew.
	MembershipsMax = 1024
	// NameMax is the longest name of a stream, topic or group in bytes.
	NameMax = 255
	// UsersMax is the number of user ids: 0 .. UsersMax-1.
	UsersMax = 1 << 20
	// UsernameMin and UsernameMax bound a user name in bytes.
	UsernameMin = 3
	UsernameMax = 50
	// PasswordHashMax bounds an encoded password hash in bytes.
	PasswordHashMax = 512
	// PermissionsMax bounds the encoded permissions of a user in bytes. That is enough for some seven
	// thousand topics.
	PermissionsMax = codec.PermissionsMax
	// TokensMax bounds the setting max_tokens_per_user, TokensDefault is its default.
	TokensMax     = 1 << 16
	TokensDefault = 100
	// TokensPerSweep is how many expired tokens one schema.OperationSweepTokens removes.
	TokensPerSweep = 256
	// SessionsPerDeparture is how many sessions one schema.OperationDepart detaches at most. It also stops
	// once it has ended that many memberships of consumer groups.
	SessionsPerDeparture = 1024
	// ClientsMin and ClientsMax bound the setting clients_table_max, ClientsDefault is its default.
	ClientsMin     = 2
	ClientsMax     = 1 << 16
	ClientsDefault = 8192
	// RepliesMax is how many replies are kept of a session, the newest ones. The reply to its
	// Register counts as one.
	RepliesMax = 5
	// ReplyMax bounds a kept reply in bytes, without the records of new partitions, which Reply.Body
	// makes up.
	ReplyMax = 4096
	// resultErrorSize is the length of a refusal in bytes.
	resultErrorSize = 12
	// StateMax bounds the encoded state without the client table, in bytes: a request that would make
	// it larger is refused. ClientTableMax bounds the encoded client table: replies for which there is
	// no room are not kept. Together they fit into a snapshot file. If they did not, every replica
	// would stop at its next checkpoint.
	StateMax       = 512 << 20
	ClientTableMax = 256 << 20
	// clientTableRest is the size of the largest client table if all its replies are refusals, which
	// are kept even without room.
	clientTableRest = ClientsMax * (clientSizeMin + RepliesMax*(replySizeMin+resultErrorSize))
	// growthMax is more than one request can add to the state, except for those that growsWith names.
	growthMax = 1 << 20
	// SnapshotMax bounds the two parts of a snapshot together.
	SnapshotMax = StateMax + growthMax + ClientTableMax + clientTableRest
)

// levelLimits are the limits that depend on the level.
type levelLimits struct {
	topics            uint32 // of a stream
	coordinatedGroups int
}

func (s *state) limits() levelLimits {
	if s.level < schema.Level3 {
		return levelLimits{topicsMaxLevel2, coordinatedGroupsMaxLevel2}
	}
	return levelLimits{TopicsMax, CoordinatedGroupsMax}
}

// Ids of a partition are packed into one key, 20 bits for the stream, 17 for the
// topic and 20 for the partition.
const (
	topicBits     = 17
	partitionBits = 20
)

// These do not compile if the ids outgrow the key.
const (
	_ = uint(1<<topicBits - TopicsMax)
	_ = uint(1<<partitionBits - PartitionsMax)
	_ = uint(1<<(64-topicBits-partitionBits) - StreamsMax)
)
