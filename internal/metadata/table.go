package metadata

import (
	"cmp"
	"encoding/binary"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

var le = binary.LittleEndian

// record is a value of the state that is written to snapshots.
type record interface {
	// size is how many bytes the record takes in a snapshot.
	size() int
}

// newTable returns a map of records that counts their total size in a snapshot.
func newTable[K cmp.Ordered, V record]() cow.Map[K, V] { return cow.NewSized[K](V.size) }

// stateSize is the encoded size in bytes of a state with no users and no streams.
const stateSize = 1 + 4*8 + 1 + 4 + 4 + 4 + 4

// size returns the length in bytes of the state as EncodeState encodes it.
func (s *state) size() int {
	return stateSize + s.users.size() + s.catalog.size(s.level) + s.groups.records.Bytes + s.coordinatedSize() + s.levelSize() + s.restore.size() +
		groupKeySize*cow.Len(s.groups.unused) + s.topology.Size() + s.balance.sectionSize() + s.principals.Size(s.level) + s.transactions.Size() +
		listSectionSize(s.configs.sets.Bytes) + s.audit.sectionSize() + s.consumers.size() + s.registry.Size() + s.queues.Size() + s.mirrorsSize() +
		s.firstLevelSize() + listSectionSize(s.groups.starts.bytes) + listSectionSize(s.queues.DeletedBytes()) + listSectionSize(groupCreatorSize*s.groups.begun)
}

func (u *User) size() int {
	return userSizeMin - 1 + len(u.Name) - 1 + len(u.PasswordHash) + u.PermissionsSize()
}

// PermissionsSize is about how many bytes the user's permissions take.
func (u *User) PermissionsSize() int {
	if u.Permissions == nil {
		return 0
	}
	return 4 + codec.PermissionsSize(u.Permissions)
}

func (t *Token) size() int     { return tokenSizeMin - 1 + len(t.Name) }
func (s *Stream) size() int    { return streamSizeMin - 1 + len(s.Name) + createdOpSize(s.CreatedOp) }
func (p *Partition) size() int { return partitionSize }
func (g *ConsumerGroup) size() int {
	n := groupSizeMin - 1 + len(g.Name) + g.Subscription.size()
	for i := range g.Members {
		m := &g.Members[i]
		n += memberSizeMin + 4*len(m.Partitions) + revocationSize*len(m.Revoked)
	}
	return n
}
func (t *Topic) size() int {
	return topicSizeMin - topicOptionsSizeMin - 1 + len(t.Name) + len(t.Options.AppendState(nil)) + createdOpSize(t.CreatedOp)
}

func (c *Client) size() int {
	n := clientSizeMin
	if c.IsShared() {
		n += sharingSize
	}
	if c.Sharing.ExpiresAt != 0 {
		n += sharingExpirySize
	}
	for i := range c.Replies {
		n += replySizeMin + len(c.Replies[i].body)
	}
	return n
}

// runBounded runs a request, and rolls it back if the state has grown beyond StateMax. A request
// that does not grow the state always succeeds. The copy for the rollback is made only near the
// limit, or for the operations in growsWith.
func (m *Machine) runBounded(op schema.Operation, run func(call) result, c call) result {
	if m.s.size() < StateMax-growthMax && !growsWith(op) {
		return run(c)
	}
	before := m.s.copied()
	res := run(c)
	if n := m.s.size(); (n <= StateMax || n <= before.size()) && !m.s.ownsTooMuch(&before) {
		return res
	}
	m.s = before
	return rejected(fullCode(op))
}

// ownsTooMuch reports whether an operation has raised the partitions that members own beyond ownedMax.
func (s *state) ownsTooMuch(before *state) bool {
	return s.level.Has(schema.GroupOwners) && s.groups.owned > max(ownedMax, before.groups.owned)
}

// growsWith reports whether an operation can add more than growthMax to the state, because each
// partition takes space in every consumer group that has members, or because it concerns very many topics or partitions,
// or a long schema.
func growsWith(op schema.Operation) bool {
	return op == schema.OperationJoinConsumerGroup || op == schema.OperationCreatePartitionsWithAssignments || op == schema.OperationAlterTopic ||
		op == schema.OperationAlterConfigs || op == schema.OperationAlterSubject || op == schema.OperationCreateConfiguredTopic
}

// fullCode returns the error code for an operation that exceeds a limit of the state.
func fullCode(op schema.Operation) galgo.Code {
	switch op {
	case schema.OperationCreateUser:
		return galgo.CodeUsersLimitReached
	case schema.OperationCreateToken, schema.OperationCreateUserToken:
		return galgo.CodePersonalAccessTokensLimitReached
	case schema.OperationCreateStream:
		return galgo.CodeTooManyStreams
	case schema.OperationCreateTopicWithAssignments, schema.OperationCreateConfiguredTopic:
		return galgo.CodeTooManyTopics
	case schema.OperationCreatePartitionsWithAssignments:
		return galgo.CodeTooManyPartitions
	}
	return galgo.CodeInvalidOptionValue
}
