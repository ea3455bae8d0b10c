package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// Stream is a named set of topics. Names are unique among streams.
type Stream struct {
	ID        uint32
	Name      string
	CreatedAt uint64 // µs since the Unix epoch
	// Topics counts the topics in it.
	Topics uint32
}

// Topic is a named list of partitions, and the options that hold for them.
// Names are unique in a stream.
type Topic struct {
	Stream, ID uint32
	Name       string
	CreatedAt  uint64 // µs since the Unix epoch
	// Partitions is their number: their ids are 0 .. Partitions-1.
	Partitions uint32
	// ConsumerGroups is how many there are now.
	ConsumerGroups uint32
	// NextConsumerGroup is the id that the next consumer group gets. It only grows, up to
	// ConsumerGroupsMax.
	NextConsumerGroup uint64
	// OffsetEpoch is that of the partitions that are added next: above that of each one that was removed.
	OffsetEpoch uint32
	// Options has the values that hold, and which of them clients have set.
	Options schema.TopicOptions
}

func (t *Topic) key() topicKey { return keyOfTopic(t.Stream, t.ID) }

// Partition is one log of messages, replicated by a consensus group of its own.
type Partition struct {
	Stream, Topic, ID uint32
	// Group is the id of its consensus group, never used for another partition.
	Group     uint64
	CreatedAt uint64 // µs since the Unix epoch
	// CreatedRevision is the metadata revision that made the partition. Its group uses it as the
	// number of its incarnation.
	CreatedRevision uint64
	// PurgeGeneration counts its purges.
	PurgeGeneration uint64
	// OffsetEpoch grows whenever the offsets of the partition with this id begin at 0 again: see EpochBase.
	OffsetEpoch uint32
	// DeletedBelow and DeletedUntil say which segments clients have deleted since the last purge:
	// those that end below this offset and whose last batch is no younger than this time, in µs.
	// Both are 0 if none were deleted. The offset alone does not do: a topic that is not synced may
	// lose its end with the power, and then gives the same offsets to younger messages.
	DeletedBelow, DeletedUntil uint64
}

func (p *Partition) key() partitionKey { return keyOfTopic(p.Stream, p.Topic).partition(p.ID) }

// ConsumerGroup is a named set of members that share the partitions of a topic.
// Names are unique in a topic; ids are never reused while the topic lives.
type ConsumerGroup struct {
	Stream, Topic, ID uint32
	Name              string
	// Generation grows with every new assignment of partitions to members.
	Generation uint64
	// Members are in the order of their ids.
	Members []Member
	// Subscription is nil unless Kafka clients use the group.
	Subscription *Subscription

	// By partition; set by index when the group is stored, empty without members.
	owners      []owner
	ownerEpochs []uint64 // see Tenure
}

func (g *ConsumerGroup) topicKey() topicKey { return keyOfTopic(g.Stream, g.Topic) }
func (g *ConsumerGroup) key() groupKey      { return g.topicKey().group(g.ID) }

// User is somebody who can sign in. User 0 is root: it always exists and has every right.
type User struct {
	ID        uint32
	Name      string
	CreatedAt uint64 // µs since the Unix epoch; 1 for root
	// Born is the op that made the user. It tells the user from a deleted one with the same id:
	// ids are reused.
	Born uint64
	// PasswordHash is an encoded argon2id hash, and PasswordOp the op that set it.
	PasswordHash string
	PasswordOp   uint64
	Active       bool
	// SessionsFrom is the op that ended the user's sessions, except for Kept: only sessions opened
	// after it are valid. The broker uses this to tell which sessions have ended, since it does not
	// read the client table.
	SessionsFrom uint64
	Kept         uint64
	// Permissions is nil for a user who may only sign in. Streams and topics are sorted by id.
	Permissions *galgo.Permissions
	// Tokens is how many personal access tokens the user has.
	Tokens uint32
}

// Actor identifies a user outside the log. Born tells whether the user with this id is still the one
// who signed in.
type Actor struct {
	User uint32
	Born uint64
}

// Actor returns what identifies the user among all that ever had its id.
func (u *User) Actor() Actor { return Actor{u.ID, u.Born} }

// holds reports whether a session of the user, by its number, is still valid.
func (u *User) holds(session uint64) bool {
	return u.Active && (session > u.SessionsFrom || session == u.Kept && session != 0)
}

// Token is a personal access token: whoever has it can sign in as its user until it expires. Names
// are unique for a user. The state has only a hash of the token.
type Token struct {
	User uint32
	Name string
	Hash TokenHash
	// Op is the op that made the token. It tells the token from a deleted one of the same name.
	Op        uint64
	ExpiresAt uint64 // µs since the Unix epoch; 0: never
}

// TokenHash is the SHA-256 of a token as its owner types it. A token has some 400 random bits, so it
// cannot be guessed from a fast hash either.
type TokenHash [32]byte

func (t *Token) key() tokenKey { return keyOfToken(t.User, t.Name) }

// expiredAt reports whether the token has expired at a time in µs.
func (t *Token) expiredAt(now uint64) bool { return t.ExpiresAt != 0 && t.ExpiresAt <= now }

// RootUser is the id of the user made by Bootstrap.
const RootUser = 0

// rootCreatedAt is when root was created, in µs: the same on every cluster.
const rootCreatedAt = 1
