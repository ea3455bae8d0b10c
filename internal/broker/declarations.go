package broker

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// TopicAdmin changes topics by the rules of Kafka's protocol, for the clients of another. Topics have their full names.
type TopicAdmin interface {
	Declare(Delegation, TopicDeclaration) error
	AlterConfigs(Delegation, ConfigsAlteration) error
	// Trim returns the first offset that the partition has afterwards.
	Trim(Delegation, Trim) (first uint64, _ error)
}

// TopicDeclaration describes a new topic. A number of -1 stands for the default.
type TopicDeclaration struct {
	Topic      string            `json:"topic"`
	Partitions int32             `json:"partitions"`
	Factor     int16             `json:"replication_factor"`
	Configs    map[string]string `json:"configs"`
	Options    []byte            `json:"options"` // a codec.Options
}

// ConfigsAlteration sets configs of a topic, and deletes those that are nil.
type ConfigsAlteration struct {
	Topic   string             `json:"topic"`
	Configs map[string]*string `json:"configs"`
}

// Trim deletes the messages of a partition before an offset, or all for -1.
type Trim struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Before    int64  `json:"before"`
}

// Delegation is a request that one protocol lets another serve, with the rights of its client.
type Delegation struct {
	Context  context.Context
	Conn     *Conn
	Identity *authn.Identity
}

// Delegate fails if the session of the query has ended.
func Delegate(q *Query) (Delegation, error) {
	who := RightsOf(q, nil).identity()
	if who == nil {
		return Delegation{}, errorOf(galgo.CodeUnauthenticated)
	}
	return Delegation{q.ctx, q.conn, who}, nil
}

// GroupStart names a consumer group in a partition.
type GroupStart struct {
	Stream    string `json:"stream"`
	Topic     string `json:"topic"`
	Group     string `json:"group"`
	Partition uint32 `json:"partition"`
}

// CommitStart commits offset 0 for a group without members. That makes it a coordinated group, because only those can
// tell this offset from none.
func CommitStart(q *Query, r GroupStart) error {
	e, code := FindTopic(q.view, q.by, galgo.NamedID(r.Stream), galgo.NamedID(r.Topic))
	if code != galgo.CodeOK {
		return errorOf(code)
	}
	who := q.by.Actor
	_, hasGroup := q.view.ConsumerGroup(e.Topic, galgo.NamedID(r.Group))
	p, hasPartition := q.view.PartitionAt(e.Stream.ID, e.Topic.ID, r.Partition)
	switch {
	case !q.view.Allows(who, metadata.RulePoll, e.Stream.ID, e.Topic.ID), !q.view.AllowsCoordinatedGroup(who, metadata.ACLRead, r.Group),
		!q.view.AllowsCoordinatedGroupIn(who, metadata.ACLRead, e.Topic, r.Group):
		q.conn.Audit(who, "seek", galgo.CodeUnauthorized, slog.String("topic", e.FullName()), slog.String("group", r.Group))
		return galgo.Errorf(galgo.CodeUnauthorized, "the user must be allowed to poll the topic and to use the group; see galgo acl check")
	case !hasGroup:
		return errorOf(galgo.CodeConsumerGroupIDNotFound)
	case !hasPartition:
		return errorOf(galgo.CodePartitionNotFound)
	case len(q.conn.Cluster().Lacking(schema.Level2)) > 0:
		return galgo.Errorf(galgo.CodeFeatureUnavailable, "nodes run an earlier release: upgrade them")
	}
	code = q.conn.consumer.CommitWithoutMembers(q.ctx, who, r.Group, metadata.CommitIn(p, 0, metadata.NoEpoch, ""))
	if code == metadata.GroupInUse {
		return galgo.Errorf(code, "the group has members: stop them and try again")
	}
	return errorOf(code)
}
