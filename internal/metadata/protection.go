package metadata

import "galgo/internal/metadata/schema"

// IsProtected reports whether requests to delete the topic or its messages are refused.
func (v *View) IsProtected(t *Topic) bool { return v.s.isProtected(t) }

// A restore could bring the option to a lower level, whose ops must replay without it.
func (s *state) isProtected(t *Topic) bool {
	return s.level.Has(schema.Protection) && t.Options.Configs.Protected()
}

// BreaksProtection reports whether new options would get around the protection of a topic: a short retention is the usual way
// to purge one in Kafka.
func (v *View) BreaksProtection(t *Topic, to *schema.TopicOptions) bool {
	return v.s.breaksProtection(t, to)
}

func (s *state) breaksProtection(t *Topic, to *schema.TopicOptions) bool {
	return s.isProtected(t) && to.Configs.Protected() && to.KeepsLessThan(&t.Options, t.Partitions)
}

// GrowthBreaksProtection reports whether more partitions would get around the protection of a topic.
func (v *View) GrowthBreaksProtection(t *Topic) bool { return v.s.growthBreaksProtection(t) }

func (s *state) growthBreaksProtection(t *Topic) bool {
	return s.isProtected(t) && t.Partitions > 0 && t.Options.DividesSize(t.Partitions)
}

func (s *state) hasProtectedTopic(stream *Stream) bool {
	for t := range s.catalog.Topics(stream) {
		if s.isProtected(t) {
			return true
		}
	}
	return false
}
