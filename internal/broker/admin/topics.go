package admin

import (
	"log/slog"
	"maps"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/topics"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// editTopics runs a change, and repeats it on fresh metadata for a few seconds while it fails without effect.
func (c Caller) editTopics(try func(topics.Editor) error) (err error) {
	e := topics.Editor{Context: c.Context(), Conn: c.Conn(), Who: c.identity()}
	if e.Who == nil {
		return broker.ErrorOf(galgo.CodeUnauthenticated)
	}
	e.Conn.Retry(e.Context, func() galgo.Code {
		err = topics.Refusal(galgo.CodeTransientNotAccepted, "")
		if e.Conn.Refresh(e.Context) {
			err = try(e)
		}
		if auditedCode(err) == galgo.CodeTransientNotAccepted {
			return galgo.CodeTransientNotAccepted
		}
		return galgo.CodeOK
	})
	return err
}

func (c Caller) declareTopic(r adminapi.TopicDeclaration) error {
	d := topics.Declaration{Name: r.Topic, Partitions: int(r.Partitions), Factor: int(r.Factor), Options: r.Options}
	for _, name := range slices.Sorted(maps.Keys(r.Configs)) {
		value, err := schema.PlainConfig(name, r.Configs[name])
		if err != nil {
			return err
		}
		d.Configs = append(d.Configs, topics.Config{Name: name, Value: &value})
	}
	return c.editTopics(func(e topics.Editor) error {
		plan, err := e.PlanCreation(d)
		if auditedCode(err) == galgo.CodeUnauthorized {
			e.Audit("CreateTopics", galgo.CodeUnauthorized, r.Topic)
		}
		if err != nil {
			return err
		}
		return commitWithinQuota(e, plan)
	})
}

// managedTopic finds a topic by its full name, if the user may change it. action names a refusal in the audit log.
func managedTopic(e topics.Editor, name, action string, needs policy.ACLOperation, rule metadata.Rule) (broker.Entry, error) {
	view := e.Conn.View()
	t, code := topics.Finder{View: view, As: &broker.Session{Actor: e.Who.Actor}, Needs: needs}.ByName(name)
	switch {
	case topics.IsOffsetsTopic(view, name):
		code = galgo.CodeInvalidTopicName
	case code == galgo.CodeUnauthorized, code == galgo.CodeOK && !view.Allows(e.Who.Actor, rule, t.Stream.ID, t.Topic.ID):
		e.Audit(action, galgo.CodeUnauthorized, name)
		return t, topics.Lacking(view, e.Who.Actor, permission.ManageTopic, name)
	}
	return t, topics.Refusal(code, name)
}

// trimPartition returns the first offset that the partition has afterwards.
func (c Caller) trimPartition(r adminapi.Trim) (first uint64, _ error) {
	err := c.editTopics(func(e topics.Editor) error {
		t, err := managedTopic(e, r.Topic, topics.ActionTrim, policy.ACLDelete, metadata.RuleDeleteTopic)
		if err != nil {
			return err
		}
		before, base := r.Before, int64(0) // Kafka's offsets go on after a purge, and the caller's restart.
		if p, ok := e.Conn.View().Partition(t.Topic, uint32(r.Partition)); ok {
			before, base = p.MonotonicOffset(before), p.MonotonicOffset(0)
		}
		offset, err := e.Trim(t, r.Partition, before, func() bool { return true }) // editTopics has refreshed.
		first = uint64(max(offset-base, 0))
		return err
	})
	if auditedCode(err) != galgo.CodeUnauthorized {
		c.Conn().AuditLog().Sync()
	}
	return first, err
}

func (c Caller) hasReadDenials(r adminapi.TopicOfStream) (bool, galgo.Code) {
	e, code := broker.FindTopic(c.View(), c.Session(), r.Stream, r.Topic)
	if code != galgo.CodeOK {
		return false, code
	}
	name := e.FullName()
	for p := range c.View().Principals() {
		if slices.ContainsFunc(p.ACLs, func(a policy.ACL) bool { return a.DeniesReadsOf(name) }) {
			return true, galgo.CodeOK
		}
	}
	return false, galgo.CodeOK
}

// listKeepingUnread has only the topics that the user may see.
func (c Caller) listKeepingUnread(adminapi.None) ([]string, galgo.Code) {
	all, code := c.List(broker.Listing{Of: broker.LevelTopic})
	if code != galgo.CodeOK {
		return nil, code
	}
	names := []string{}
	for e := range all {
		if topics.KeepsUnread(&c.Options().Topics, e.Topic) {
			names = append(names, e.FullName())
		}
	}
	if !c.Reserve(len(names) * topicname.Max) {
		return nil, galgo.CodeTransientNotAccepted
	}
	return names, galgo.CodeOK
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
		groups.IsForbiddenFromOutside(c.View(), who, e.Topic, r.Group):
		c.audit("seek", galgo.CodeUnauthorized, slog.String("topic", e.FullName()), slog.String("group", r.Group))
		return galgo.Errorf(galgo.CodeUnauthorized, "%s", metadata.WhyNotOnGroup(policy.ACLRead, r.Group))
	case !hasGroup:
		return broker.ErrorOf(galgo.CodeConsumerGroupIDNotFound)
	case !hasPartition:
		return broker.ErrorOf(galgo.CodePartitionNotFound)
	}
	code = c.Conn().Consumer().CommitWithoutMembers(c.Context(), who, r.Group, metadata.CommitIn(p, 0, metadata.NoEpoch, ""))
	if code == metadata.GroupInUse {
		return galgo.Errorf(code, "the group has members: stop them and try again")
	}
	return broker.ErrorOf(code)
}
