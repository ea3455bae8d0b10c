package schema

import "maps"

// Two of galgo's own configs of a topic. They need ExplicitRules.
const (
	// ConfigIdleGroupsHold makes retention wait for a consumer group however long it has been idle.
	ConfigIdleGroupsHold = "idle.groups.hold"
	// ConfigFollowDefaults is how clients see and change noteFollows.
	ConfigFollowDefaults = "follow.defaults"
)

// keptValues are the configs that the server gives a topic because of its origin. A topic stores them as it does the defaults
// of a node, and not as its own. So a client that replaces all configs of the topic does not remove them without knowing, and
// MirrorMaker does not copy them to a Kafka that would reject them.
var keptValues = Defaults{Static: NewTopicConfigs(map[string]string{ConfigIdleGroupsHold: "true", ConfigTimeAhead: longest, ConfigKeepUnread: "true"})}

// KeptRulesMax is the most bytes that WithKeptRules adds.
var KeptRulesMax = len(TopicConfigs("").WithKeptRules())

// WithKeptRules returns the configs with which a topic from below Level5 goes on keeping and accepting the same messages.
func (k TopicConfigs) WithKeptRules() TopicConfigs {
	k = k.withKept(ConfigIdleGroupsHold)
	if k.Get(ConfigTimeAhead) == "" && k.Get(ConfigTimeDifference) == "" {
		k = k.withKept(ConfigTimeAhead)
	}
	return k
}

func (k TopicConfigs) withKept(name string) TopicConfigs {
	configs := maps.Collect(k.All)
	keptValues.inherit(configs, name)
	return NewTopicConfigs(configs)
}

// IsKept reports whether the server has stored one of keptValues, and no client has set the config since.
func (k TopicConfigs) IsKept(name string) bool {
	return keptValues.Static.Get(name) != "" && k.Get(noteStatic+name) != ""
}

// sizeMax leaves room for the kept rules, because the raise must also succeed for a topic whose configs are full.
func (k TopicConfigs) sizeMax() int {
	if k.Get(noteOverfull) != "" {
		return TopicConfigsMax + KeptRulesMax + normalizedMax
	}
	if k.IsKept(ConfigIdleGroupsHold) || k.IsKept(ConfigTimeAhead) {
		return TopicConfigsMax + KeptRulesMax
	}
	return TopicConfigsMax
}

// IdleGroupsHold returns the value of ConfigIdleGroupsHold.
func (k TopicConfigs) IdleGroupsHold() bool { return k.Get(ConfigIdleGroupsHold) == "true" }

// CheckConfigLevel refuses a config that the nodes of the previous release would ignore.
func CheckConfigLevel(name string, level Level) error {
	if (name == ConfigIdleGroupsHold || name == ConfigFollowDefaults) && !level.Has(ExplicitRules) {
		return InvalidConfig("%s", ExplicitRules.For(name).Refusal())
	}
	return nil
}

func ifExplicit(_ TopicConfigs, level Level) bool { return level.Has(ExplicitRules) }
