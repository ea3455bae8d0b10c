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
	rules, o := RulesOf(e.Conn), &t.Topic.Options
	configs := configsOf(o, t.Topic.Partitions)
	own := schema.OwnConfigs(configs)
	err := edit(own)
	if err == nil {
		err = checkLevel(own, rules.view.Level())
	}
	if err == nil {
		configs = rules.Defaults().WithOwn(configs, own)
		err = rules.checkGuarantees(configs, o)
	}
	if err != nil {
		return Plan{}, err
	}
	return e.planAlteration(t, configs, 0, nil)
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
	return e.planAlteration(t, configsOf(&t.Topic.Options, t.Topic.Partitions), added, nodes)
}

func (e Editor) planAlteration(entry broker.Entry, configs map[string]string, added uint32, nodes metadata.RequestedNodes) (p Plan, err error) {
	t, view := entry.Topic, e.Conn.View()
	p.Name, p.Added = entry.FullName(), added
	if view.IsRestoring(t) { // The error is final, as in the other protocols.
		return p, galgo.Errorf(galgo.CodeError, "topic %.249q: %s: %s", p.Name, broker.RestoringReason, broker.RestoringAdvice)
	}
	if added > 0 && t.Options.FixedPartitions {
		return p, galgo.Errorf(galgo.CodePartitionResizeDisabled, "topic %.249q was created with %s=%s, so it cannot get more partitions",
			p.Name, galgo.OptionPartitionResizePolicy, galgo.ResizeFixed)
	}
	p.Options, err = withConfigs(t.Options, configs, t.Partitions, t.Partitions+added)
	if err != nil || added == 0 && p.Options == t.Options {
		return p, err
	}
	if added > 0 || mirrors.Overwrites(&t.Options, &p.Options) {
		err = view.MirrorRefusal(t)
	}
	if view.BreaksProtection(t, &p.Options) || added > 0 && view.GrowthBreaksProtection(t) {
		err = Refusal(galgo.CodeTopicProtected, p.Name)
	}
	if err == nil && added == 0 {
		err = e.checkTier(t, &p.Options, t.Partitions)
	}
	alteration := t.Altered(p.Options, added)
	alteration.Nodes = nodes
	p.operation, p.body = schema.OperationAlterTopic, alteration
	return p, err
}
