package admin

import (
	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/quota"
	"galgo/internal/broker/topics"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

func (c Caller) alterConfigs(r adminapi.ConfigsAlteration) error {
	return c.changeTopic(adminapi.TopicChange{Topic: r.Topic, Configs: r.Configs})
}

func (c Caller) changeTopic(r adminapi.TopicChange) error {
	return c.editTopics(func(e topics.Editor) error {
		_, plan, err := planTopicChange(e, r)
		if err != nil {
			return err
		}
		return commitWithinQuota(e, plan)
	})
}

func (c Caller) previewTopicChange(r adminapi.TopicChange) (effect adminapi.TopicChangeEffect, _ error) {
	err := c.editTopics(func(e topics.Editor) error {
		t, plan, err := planTopicChange(e, r)
		if err == nil {
			effect = e.Foresee(t.Topic, plan)
		}
		return err
	})
	return effect, err
}

func planTopicChange(e topics.Editor, r adminapi.TopicChange) (t broker.Entry, _ topics.Plan, err error) {
	if r.Partitions > 0 {
		t, err = managedTopic(e, r.Topic, "CreatePartitions", policy.ACLAlter, metadata.RuleAddPartitions)
	}
	if err == nil && (r.Partitions == 0 || len(r.Configs) > 0 || len(r.Options) > 0 || r.Name != "") {
		t, err = managedTopic(e, r.Topic, "IncrementalAlterConfigs", policy.ACLAlterConfigs, metadata.RuleConfigureTopic)
	}
	if err != nil {
		return t, topics.Plan{}, err
	}
	has := t.Topic.Partitions
	options, err := codec.Options(r.Options).Entries()
	switch {
	case err != nil:
		return t, topics.Plan{}, galgo.Errorf(galgo.CodeInvalidOptionValue, "the options do not decode: %v", err)
	case len(r.Name) > galgo.NameMax:
		return t, topics.Plan{}, galgo.Errorf(galgo.CodeInvalidTopicName, "the new name has %d bytes, want at most %d", len(r.Name), galgo.NameMax)
	case r.Partitions > 0 && r.Partitions < has:
		return t, topics.Plan{}, galgo.Errorf(galgo.CodeInvalidPartitionsCount,
			"topic %q has %d partitions, which is more than %d; galgo partition delete removes partitions, with their messages", r.Topic, has, r.Partitions)
	case r.Partitions > has+metadata.ConfiguredPartitionsMax:
		return t, topics.Plan{}, galgo.Errorf(galgo.CodeTooManyPartitions, "one change adds at most %d partitions", metadata.ConfiguredPartitionsMax)
	}
	plan, err := e.PlanChange(t, topics.Change{Options: options, Configs: r.Configs, Name: r.Name, Added: max(r.Partitions, has) - has})
	return t, plan, err
}

// commitWithinQuota charges the user for the partitions that a plan adds.
func commitWithinQuota(e topics.Editor, plan topics.Plan) error {
	if plan.Added == 0 {
		return e.Commit(plan)
	}
	meter, client := e.Conn.Quotas(), quota.Client{Actor: e.Who.Actor}
	if exceeded := meter.Check(client, policy.Mutations); exceeded != nil {
		return galgo.Errorf(galgo.CodeError, "%v", exceeded)
	}
	err := e.Commit(plan)
	if err == nil {
		meter.Charge(client, policy.Mutations, float64(plan.Added))
	}
	return err
}
