package metadata

import (
	"math"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// Below Level7 some rules of a topic depend on Topic.hasOldRules. The raise to Level7 turns those that keep or accept
// messages into configs, and ends the others.

// IdleGroupsHold reports whether retention waits for an idle consumer group, unless a Kafka client has created that.
func (t *Topic) IdleGroupsHold() bool { return t.hasOldRules || t.Options.Configs.IdleGroupsHold() }

// DefaultTimeAhead returns the limit in ms that applies if no config says how far the time of a record may be ahead.
func (t *Topic) DefaultTimeAhead() uint64 {
	if t.hasOldRules {
		return math.MaxInt64
	}
	return 60 * 60 * 1000
}

// ToleratesReassignments reports whether a reassignment to nodes that have the partition already succeeds even if it cannot
// be followed. That is never so from Level7 on.
func (t *Topic) ToleratesReassignments() bool {
	return t.hasOldRules && !t.Options.Configs.FollowsDefaults()
}

// RestoresRulesOf returns RestoredTopic.RulesInOptions for a topic of a backup.
func (v *View) RestoresRulesOf(t *Topic) bool {
	return v.s.level.Has(schema.ExplicitRules) && !t.hasOldRules
}

// storeOldRules replaces the flag of a topic by configs with the same effect.
func (t *Topic) storeOldRules() {
	t.Options.Configs, t.hasOldRules = t.Options.Configs.WithKeptRules(), false
}

// oldTopics returns the topics that the raise to Level7 changes.
func (s *state) oldTopics() (old []*Topic) {
	for t := range cow.From(s.catalog.topics, 0) {
		if t.hasOldRules {
			old = append(old, t)
		}
	}
	return old
}

// storeOldTopicRules also changes the topics that are protected or being restored, since it deletes nothing.
func (s *state) storeOldTopicRules() (changes []Change) {
	for _, old := range s.oldTopics() {
		t := *old
		t.storeOldRules()
		s.catalog.putTopic(&t)
		changes = append(changes, Change{Kind: TopicUpdated, Stream: t.Stream, Topic: t.ID})
	}
	return changes
}
