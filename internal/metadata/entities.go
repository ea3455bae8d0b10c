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
	// CreatedOp is the op that created the stream, or 0 if that was below Level3.
	CreatedOp uint64
	// Topics is the number of topics in the stream.
	Topics uint32
}

// Topic is a named list of partitions, with its options. Names are unique in a stream.
type Topic struct {
	Stream, ID uint32
	Name       string
	CreatedAt  uint64 // µs since the Unix epoch
	// CreatedOp is the op that created the topic, or 0 if that was below Level3.
	CreatedOp uint64
	// Partitions is the partition count. The ids are 0..Partitions-1.
	Partitions uint32
	// ConsumerGroups is the current number of consumer groups.
	ConsumerGroups uint32
	// NextConsumerGroup is the id that the next consumer group gets. It only grows, up to
	// ConsumerGroupsMax.
	NextConsumerGroup uint64
	// OffsetEpoch is the offset epoch for new partitions. It is above the offset epoch of every
	// deleted partition; see offset_epoch.go.
	OffsetEpoch uint32
	// LostEpochs says that a restore or a recovery has raised OffsetEpoch above the epochs of a lost history. A purge then
	// takes each partition at least that far. It needs level 5.
	LostEpochs bool
	// hasOldRules is set below Level7 in a topic that was created below Level5, or by a restore; see old_topics.go.
	hasOldRules bool
	// Options holds the effective values, and records which of them clients have set.
	Options schema.TopicOptions
}

func (t *Topic) key() topicKey { return keyOfTopic(t.Stream, t.ID) }

// Partition is one log of messages, replicated by a consensus group of its own.
type Partition struct {
	Stream, Topic, ID uint32
	// Group is the id of its consensus group, never used for another partition.
	Group     uint64
	CreatedAt uint64 // µs since the Unix epoch
	// CreatedRevision is the metadata revision that created the partition. Its consensus group uses
	// it as its incarnation number.
	CreatedRevision uint64
	// PurgeGeneration counts the purges of the partition, and the offset epochs that they have skipped.
	PurgeGeneration uint64
	// OffsetEpoch grows whenever the offsets of the partition with this id begin at 0 again: see EpochBase.
	OffsetEpoch uint32
	// DeletedBelow and DeletedUntil describe the segments that clients have deleted since the last
	// purge: those that end below this offset and whose last batch is not newer than this time, in
	// µs. Both are 0 if none were deleted. The offset alone is not enough: an unsynced topic can
	// lose its tail in a power failure, and then assigns the same offsets to newer messages.
	DeletedBelow, DeletedUntil uint64
}

// Incarnation identifies the offsets of the partition. It is not 0, and changes when they begin at 0 again: with a purge,
// and when the partition is deleted and created again. No other partition has the same value.
func (p *Partition) Incarnation() uint64 { return p.Group + p.PurgeGeneration<<incarnationShift }

// incarnationShift is above the bits of any group id.
const incarnationShift = 40

func (p *Partition) key() partitionKey { return keyOfTopic(p.Stream, p.Topic).partition(p.ID) }

// ConsumerGroup is a named set of members that divide the partitions of a topic among them. Names
// are unique in a topic, and ids are never reused within it.
type ConsumerGroup struct {
	Stream, Topic, ID uint32
	Name              string
	// Generation grows with every new assignment of partitions to members.
	Generation uint64
	// Members are in the order of their ids.
	Members []Member
	// Subscription is nil unless the group is part of a CoordinatedGroup.
	Subscription *Subscription
	// Creator is zero if a coordinator or a restore has made the group, or it is from below Level7; see controlsGroup.
	Creator schema.Actor
	// BegunAt is when the group was created, or last went back to the start of a partition, in µs. Where it has no offset, it
	// has been idle since then. It is zero if neither has happened from Level7 on, or a coordinator has made the group.
	BegunAt uint64

	// owners and ownerEpochs are indexed by partition. The method index fills them when the group
	// is stored; they are empty if the group has no members.
	owners      []owner
	ownerEpochs []uint64 // see OwnerEpoch
	// storedKey is the key that the table has. If each commit made a new one, every comparison in a search would miss the CPU cache.
	storedKey groupKey
}

func (g *ConsumerGroup) topicKey() topicKey { return keyOfTopic(g.Stream, g.Topic) }
func (g *ConsumerGroup) key() groupKey      { return g.topicKey().group(g.ID) }

// User is an account. User 0 is root, which always exists and has every permission.
type User struct {
	ID        uint32
	Name      string
	CreatedAt uint64 // µs since the Unix epoch; 1 for root
	// Born is the op that created the user. Ids are reused, so it distinguishes the user from a
	// deleted one with the same id.
	Born uint64
	// PasswordHash is the text of an auth.StoredPassword, and PasswordOp the op that set it.
	PasswordHash string
	PasswordOp   uint64
	Active       bool
	// SessionsFrom is the op that last ended the user's sessions. Only sessions opened after that
	// op are valid, and also the session whose number is Kept. The broker does not read the client
	// table, and uses these fields to find out which sessions have ended.
	SessionsFrom uint64
	Kept         uint64
	// Permissions is nil for a user who may only sign in. Streams and topics are sorted by id.
	Permissions *galgo.Permissions
	// Tokens is how many personal access tokens the user has.
	Tokens uint32
}

// Actor returns the identity of the user, which stays unique when the id is reused.
func (u *User) Actor() schema.Actor { return schema.Actor{User: u.ID, Born: u.Born} }

// holds reports whether the user's session with the given number is still valid.
func (u *User) holds(session uint64) bool {
	return u.Active && (session > u.SessionsFrom || session == u.Kept && session != 0)
}

// Token is a personal access token, which signs its bearer in as its user until it expires. Names
// are unique for each user. The state holds only a hash of the token.
type Token struct {
	User uint32
	Name string
	Hash TokenHash
	// Op is the op that created the token. It distinguishes the token from a deleted one of the
	// same name.
	Op        uint64
	ExpiresAt uint64 // µs since the Unix epoch; 0: never
	Origin    TokenOrigin
}

// SparesItsDeleter reports whether a login with the token goes on if it deletes the token. Otherwise a login could escape the
// deletion of the token's parent.
func (t *Token) SparesItsDeleter() bool { return t.Origin.Maker != MadeByToken }

// TokenHash is the SHA-256 of a token's text. A token has about 400 random bits, so a fast hash is
// safe.
type TokenHash [32]byte

func (t *Token) key() tokenKey { return keyOfToken(t.User, t.Name) }

// expiredAt reports whether the token has expired at a time in µs.
func (t *Token) expiredAt(now uint64) bool { return t.ExpiresAt != 0 && t.ExpiresAt <= now }

// RootUser is the id of the user made by Bootstrap.
const RootUser = 0

// rootCreatedAt is the creation time of the root user, in µs. It is the same on every cluster.
const rootCreatedAt = 1
