package metadata

import (
	"math"
	"slices"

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

// normalized returns options as the level stores them. Those of an op that was planned before the raise keep their meaning.
func (s *state) normalized(o schema.TopicOptions, partitions uint32) schema.TopicOptions {
	if !s.level.Has(schema.OneRetention) {
		return o
	}
	return o.Upgraded(partitions, true)
}

// raised returns a topic as the raise to Level7 stores it.
func (s *state) raised(old *Topic, optionsKeep bool) *Topic {
	t := *old
	if t.hasOldRules {
		t.storeOldRules()
	}
	if s.restore.has(old) { // openRestored settles it.
		return &t
	}
	for range s.queues.OfTopic(t.Stream, t.ID) { // A limit under Iggy's name has never ended their dead letters.
		optionsKeep = true
	}
	t.Options = t.Options.WithUnknownSenders().Upgraded(t.Partitions, optionsKeep)
	s.notePastGrowth(&t)
	return &t
}

// raiseTopics also changes the topics that are protected or being restored, since it deletes nothing.
func (s *state) raiseTopics(optionsKeep bool) (changes []Change) {
	for _, old := range slices.Collect(cow.From(s.catalog.topics, 0)) {
		s.catalog.putTopic(s.raised(old, optionsKeep))
		changes = append(changes, Change{Kind: TopicUpdated, Stream: old.Stream, Topic: old.ID})
	}
	return changes
}
