package metadata

// Abandoned reports whether Kafka would have forgotten the group at a time, in µs.
func (g *ConsumerGroup) Abandoned(now uint64) bool {
	return g.Subscription != nil && g.isAbandoned(now)
}

// ChoosesStart reports whether the group's clients decide themselves where they begin in a partition without a
// commit, as Kafka's do. Other clients begin with the first message.
func (g *ConsumerGroup) ChoosesStart() bool {
	return g.Subscription != nil && len(g.Members) == 0 && (g.Subscription.Origin == OriginCoordinator || len(g.Subscription.Members) > 0)
}

// OffsetsRule returns the rule by which somebody may ask where the partitions of a topic begin and end. Whoever may
// poll the topic, send to it or read of it may.
func (v *View) OffsetsRule(who Actor, stream, topic uint32) Rule {
	for _, rule := range [...]Rule{RuleSend, RuleGetTopic} {
		if v.Allows(who, rule, stream, topic) {
			return rule
		}
	}
	return RulePoll
}
