package topics

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
)

// PlanConfigs plans a change of the configs of a topic that the user may configure. edit changes those that clients have set.
func (e Editor) PlanConfigs(t broker.Entry, edit func(own map[string]string) error) (Plan, error) {
	to, err := e.configured(t.Topic.Options, t.Topic.Partitions, 0, edit)
	if err != nil {
		return Plan{}, err
	}
	p, err := e.planAlteration(t, t.Topic.Altered(to, 0))
	if err == nil && p.body != nil {
		err = e.checkTier(t.Topic, &to, t.Topic.Partitions)
	}
	return p, err
}

// configured returns the options of a topic after an edit of its own configs, and with some more partitions.
func (e Editor) configured(o schema.TopicOptions, partitions, added uint32, edit func(own map[string]string) error) (schema.TopicOptions, error) {
	rules, configs := RulesOf(e.Conn), configsOf(&o, partitions)
	own := schema.OwnConfigs(configs)
	err := edit(own)
	if err == nil {
		err = checkLevel(own, rules.view.Level())
	}
	if err == nil {
		configs = rules.Defaults().WithOwn(configs, own)
		err = rules.checkGuarantees(configs, &o)
	}
	if err != nil {
		return o, err
	}
	return withConfigs(o, configs, partitions, partitions+added)
}

// Set is the usual edit of a config. It accepts the value that is stored, because an earlier release may have accepted more.
func Set(specs schema.ConfigSpecs, configs, stored map[string]string, c Config) error {
	was, isStored := stored[c.Name]
	if isStored && c.Value != nil && *c.Value == was {
		configs[c.Name] = was
		return nil
	}
	return specs.Set(configs, c.Name, c.Value)
}

// PlanGrowth plans more partitions for a topic to which the user may add some.
func (e Editor) PlanGrowth(t broker.Entry, added uint32, nodes metadata.RequestedNodes) (Plan, error) {
	o, partitions := &t.Topic.Options, t.Topic.Partitions
	to, err := withConfigs(*o, configsOf(o, partitions), partitions, partitions+added)
	if err != nil {
		return Plan{}, err
	}
	alteration := t.Topic.Altered(to, added)
	alteration.Nodes = nodes
	return e.planAlteration(t, alteration)
}

func (e Editor) planAlteration(entry broker.Entry, a metadata.TopicAlteration) (p Plan, err error) {
	t, view := entry.Topic, e.Conn.View()
	a.To = a.To.KeepingAsBefore(&a.From, a.Partitions, a.Added, e.Conn.Options().Topics.KeepUnread)
	p.Name, p.Added, p.Options = entry.FullName(), a.Added, a.To
	if view.IsRestoring(t) { // The error is final, as in the other protocols.
		return p, galgo.Errorf(galgo.CodeError, "topic %.249q: %s: %s", p.Name, broker.RestoringReason, broker.RestoringAdvice)
	}
	if a.Added > 0 && (a.From.FixedPartitions || a.To.FixedPartitions) {
		return p, galgo.Errorf(galgo.CodePartitionResizeDisabled, "topic %.249q was created with %s=%s, so it cannot get more partitions",
			p.Name, galgo.OptionPartitionResizePolicy, galgo.ResizeFixed)
	}
	if a.Added == 0 && a.To == a.From && a.Name == "" {
		return p, nil
	}
	if a.Added > 0 || a.Name != "" || mirrors.Overwrites(&a.From, &a.To, view.Level()) {
		err = view.MirrorRefusal(t)
	}
	if view.BreaksProtection(t, &a) {
		err = Refusal(galgo.CodeTopicProtected, p.Name)
	}
	if err == nil {
		err = broker.CheckKeyMove(e.Conn.QueryNode(e.Context, &broker.Session{Actor: e.Who.Actor}), t, t.Partitions+a.Added, a.To.KeyHash)
	}
	p.operation, p.body = schema.OperationAlterTopic, a
	return p, err
}
