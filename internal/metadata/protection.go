package metadata

import (
	"strings"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// IsProtected reports whether requests to delete the topic or its messages are refused.
func (v *View) IsProtected(t *Topic) bool { return v.s.isProtected(t) }

// A restore could bring the option to a lower level, whose ops must replay without it.
func (s *state) isProtected(t *Topic) bool {
	return s.level.Has(schema.Protection) && t.Options.Configs.Protected()
}

// KeepsLess reports whether retention or compaction may delete messages after a change that they spare before it. Protection
// refuses those changes, and only they need a forecast.
func (v *View) KeepsLess(a *TopicAlteration) bool {
	to := a.To.Resized(a.Partitions+a.Added, a.Partitions)
	return to.KeepsLessThan(&a.From, a.Partitions, schema.LevelKnown) || a.Added > 0 && a.Partitions > 0 && to.DividesSize(a.Partitions)
}

// BreaksProtection reports whether a change would get around the protection of a topic: a short retention is the usual way
// to purge one in Kafka.
func (v *View) BreaksProtection(t *Topic, a *TopicAlteration) bool {
	return v.s.isProtected(t) && a.To.Configs.Protected() && v.KeepsLess(a) || a.Added > 0 && v.s.growthBreaksProtection(t)
}

func (s *state) breaksProtection(t *Topic, to *schema.TopicOptions) bool {
	return s.isProtected(t) && to.Configs.Protected() && to.KeepsLessThan(&t.Options, t.Partitions, s.level)
}

func (s *state) growthBreaksProtection(t *Topic) bool {
	return s.isProtected(t) && t.Partitions > 0 && t.Options.DividesSize(t.Partitions)
}

// checkSchemaProtection returns a *subjects.Error if a deletion would leave the messages of a protected topic undecodable.
func (s *state) checkSchemaProtection(d *subjects.Deletion) error {
	n := d.Name
	for more := true; more; {
		n.Subject, more = strings.CutSuffix(n.Subject, subjects.StandInSuffix)
	}
	name, _ := n.Topic()
	t, code := s.catalog.topicByFullName(name)
	if !d.Permanent || code != galgo.CodeOK || !s.isProtected(t) || !s.level.Has(schema.WholeProtection) {
		return nil
	}
	return subjects.Errorf(subjects.NotPermitted, "%s is not deleted permanently, because the messages of the protected topic %q need it; "+
		"if they are meant to go, first run galgo topic update %[2]s --set protected=false", d.Name.Describe(), name)
}

func (s *state) hasProtectedTopic(stream *Stream) bool {
	for t := range s.catalog.Topics(stream) {
		if s.isProtected(t) {
			return true
		}
	}
	return false
}
