package metadata

import (
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

// Limits of the state. All replicas must apply a log with the same result, so a limit that Apply
// checks may change only with a new feature level.
const (
	// StreamsMax is the number of stream ids: 0 .. StreamsMax-1.
	StreamsMax = 1 << 20
	// TopicsMax is the number of topic ids of one stream. All Kafka topics without a dot in their
	// name are in one stream.
	TopicsMax       = 1 << 17
	topicsMaxLevel2 = 1 << 12
	// PartitionsMax is the number of partition ids of one topic.
	PartitionsMax = 1_000_000
	// PartitionsPerRequestMax bounds one create or delete of partitions.
	PartitionsPerRequestMax = 1000
	// ConfiguredPartitionsMax takes its place from level 5 in the operations of Kafka's protocol, whose replies list no partitions.
	ConfiguredPartitionsMax = 10_000
	// ConsumerGroupsMax limits the consumer groups that a topic can ever create: their ids are
	// never reused, and are u32 on the wire.
	ConsumerGroupsMax = 1 << 32
	// ConsumerGroupsAtOnceMax limits the consumer groups that a topic has at one time. It bounds
	// the work of one operation, because a change of the partition count reassigns every group.
	// From Level3 on it does not count the groups with OriginCoordinator, which have a quota
	// instead.
	ConsumerGroupsAtOnceMax = 1 << 14
	// MembershipsMax limits the consumer groups that one client is a member of, below Level7.
	// From there on only ConsumerGroupsAtOnceMax bounds the work of the end of a session, which reassigns each of them.
	MembershipsMax = 1024
	// NameMax is the longest name of a stream, topic or group in bytes.
	NameMax = 255
	// UsersMax is the number of user ids: 0 .. UsersMax-1.
	UsersMax = 1 << 20
	// UsernameMin and UsernameMax bound the first name of root in bytes.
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
	// SessionsPerDeparture is how many sessions one schema.OperationDepart detaches at most. The
	// operation also stops once it has ended that many consumer group memberships.
	SessionsPerDeparture = 1024
	// ClientsMin and ClientsMax bound the setting clients_table_max, ClientsDefault is its default.
	ClientsMin     = 2
	ClientsMax     = 1 << 16
	ClientsDefault = 8192
	// RepliesMax is the number of cached replies of a session, including the reply to its Register.
	RepliesMax = 5
	// ReplyMax limits a cached reply in bytes, without the records of new partitions, which
	// Reply.Body generates.
	ReplyMax = 4096
	// resultErrorSize is the size of an error reply in bytes.
	resultErrorSize = 12
	// StateMax limits the encoded state without the client table, in bytes: a request that would
	// exceed it is rejected. ClientTableMax limits the encoded client table: replies that do not
	// fit are not cached. Together they fit into a snapshot file. Otherwise every replica would
	// stop at its next checkpoint.
	StateMax       = 512 << 20
	ClientTableMax = 256 << 20
	// clientTableRest is the size of a full client table that holds only error replies, which are
	// cached even beyond ClientTableMax.
	clientTableRest = ClientsMax * (clientSizeMin + sharingSize + sharingExpirySize + RepliesMax*(replySizeMin+resultErrorSize))
	// growthMax is more bytes than one request can add to the state, except for the operations in
	// growsWith.
	growthMax = 1 << 20
	// ownedMax limits the partitions that members own, summed over all consumer groups, from level 3 on. The client table
	// may hold an owner epoch for each.
	ownedMax = 1 << 24
	// SnapshotMax bounds the two parts of a snapshot together.
	SnapshotMax = StateMax + growthMax + auditBytesMax + ClientTableMax + clientTableRest + 8*ownedMax
)

// levelLimits are the limits that depend on the feature level.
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
