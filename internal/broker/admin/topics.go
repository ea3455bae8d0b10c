package admin

import (
	"context"
	"log/slog"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// TopicAdmin changes topics by the rules of Kafka's protocol, for the clients of another. Topics have their full names.
type TopicAdmin interface {
	Declare(Delegation, adminapi.TopicDeclaration) error
	AlterConfigs(Delegation, adminapi.ConfigsAlteration) error
	// Trim returns the first offset that the partition has afterwards.
	Trim(Delegation, adminapi.Trim) (first uint64, _ error)
}

// Delegation is a request that one protocol lets another serve, with the rights of its client.
type Delegation struct {
	Context  context.Context
	Conn     *broker.Conn
	Identity *authn.Identity
}

// delegate fails if the session of the query has ended.
func (c Caller) delegate() (Delegation, error) {
	if c.TopicAdmin == nil {
		return Delegation{}, broker.ErrorOf(galgo.CodeInvalidCommand)
	}
	who := c.identity()
	if who == nil {
		return Delegation{}, broker.ErrorOf(galgo.CodeUnauthenticated)
	}
	return Delegation{c.Context(), c.Conn(), who}, nil
}

func (c Caller) declareTopic(r adminapi.TopicDeclaration) error {
	by, err := c.delegate()
	if err != nil {
		return err
	}
	return c.TopicAdmin.Declare(by, r)
}

func (c Caller) alterConfigs(r adminapi.ConfigsAlteration) error {
	by, err := c.delegate()
	if err != nil {
		return err
	}
	return c.TopicAdmin.AlterConfigs(by, r)
}

func (c Caller) trimPartition(r adminapi.Trim) (first uint64, _ error) {
	by, err := c.delegate()
	if err != nil {
		return 0, err
	}
	return c.TopicAdmin.Trim(by, r)
}

// commitStart commits offset 0 for a group without members. That makes it a coordinated group, because only those can
// tell this offset from none.
func (c Caller) commitStart(r adminapi.GroupStart) error {
	e, code := broker.FindTopic(c.View(), c.Session(), galgo.NamedID(r.Stream), galgo.NamedID(r.Topic))
	if code != galgo.CodeOK {
		return broker.ErrorOf(code)
	}
	who := c.Session().Actor
	_, hasGroup := c.View().ConsumerGroup(e.Topic, galgo.NamedID(r.Group))
	p, hasPartition := c.View().PartitionAt(e.Stream.ID, e.Topic.ID, r.Partition)
	switch {
	case !c.View().Allows(who, metadata.RulePoll, e.Stream.ID, e.Topic.ID), !c.View().AllowsCoordinatedGroup(who, policy.ACLRead, r.Group),
		!c.View().AllowsCoordinatedGroupIn(who, policy.ACLRead, e.Topic, r.Group):
		c.audit("seek", galgo.CodeUnauthorized, slog.String("topic", e.FullName()), slog.String("group", r.Group))
		return galgo.Errorf(galgo.CodeUnauthorized, "the user must be allowed to poll the topic and to use the group; see galgo acl check")
	case !hasGroup:
		return broker.ErrorOf(galgo.CodeConsumerGroupIDNotFound)
	case !hasPartition:
		return broker.ErrorOf(galgo.CodePartitionNotFound)
	case len(c.Conn().Cluster().Lacking(schema.Coordination.Level)) > 0:
		return galgo.Errorf(galgo.CodeFeatureUnavailable, "nodes run an earlier release: upgrade them")
	}
	code = c.Conn().Consumer().CommitWithoutMembers(c.Context(), who, r.Group, metadata.CommitIn(p, 0, metadata.NoEpoch, ""))
	if code == metadata.GroupInUse {
		return galgo.Errorf(code, "the group has members: stop them and try again")
	}
	return broker.ErrorOf(code)
}
