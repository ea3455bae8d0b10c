package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// KeyPlacement is what decides the partitions of a topic's keys after a change.
type KeyPlacement struct {
	Topic      *Topic // as it is now
	Partitions uint32
	Hash       galgo.KeyHash
}

// PlacementAfter finds the topic whose partitions or options a client's request changes. ok is false for any other request, and for
// one that the state machine will refuse as invalid or not permitted.
func (v *View) PlacementAfter(who schema.Actor, op schema.Operation, body []byte) (m KeyPlacement, ok bool) {
	find := func(stream, topic galgo.Identifier, undecodable error) bool {
		t, code := v.s.catalog.topic(stream, topic)
		if undecodable == nil && code == galgo.CodeOK {
			m = KeyPlacement{t, t.Partitions, t.Options.KeyHash}
		}
		return m.Topic != nil
	}
	allows := func(rule Rule) bool { return v.Allows(who, rule, m.Topic.Stream, m.Topic.ID) }
	updated := func(to schema.TopicOptions, invalid error) (KeyPlacement, bool) {
		m.Hash = to.KeyHash
		return m, invalid == nil && allows(RuleConfigureTopic)
	}
	switch op {
	case schema.OperationCreatePartitions:
		if r, err := schema.DecodePartitionsRequest(body); find(r.Stream, r.Topic, err) {
			m.Partitions += r.Count
			return m, !m.Topic.Options.FixedPartitions && r.Count <= PartitionsPerRequestMax && allows(RuleAddPartitions)
		}
	case schema.OperationDeletePartitions:
		if r, err := schema.DecodePartitionsRequest(body); find(r.Stream, r.Topic, err) {
			m.Partitions -= r.Count
			return m, !m.Topic.Options.FixedPartitions && r.Count <= m.Topic.Partitions && allows(RuleManageTopic)
		}
	case schema.OperationAlterTopic:
		if a, err := DecodeTopicAlteration(body); find(galgo.NumericID(a.Stream), galgo.NumericID(a.Topic), err) {
			m.Partitions += a.Added
			if a.To.KeyHash != a.From.KeyHash {
				m.Hash = a.To.KeyHash
			}
			return m, allows(RuleAddPartitions) || allows(RuleConfigureTopic)
		}
	case schema.OperationUpdateTopic:
		if r, err := schema.DecodeUpdateTopicRequest(body); find(r.Stream, r.Topic, err) {
			return updated(m.Topic.Options.UpdateAtLevel(r.Options, v.s.level, m.Topic.Partitions))
		}
	case schema.OperationUpdateResource:
		r, err := schema.DecodeUpdateResourceRequest(body)
		if u, invalid := r.Parse(); invalid == nil && r.Scope == galgo.ScopeTopic && find(r.Stream, r.Topic, err) {
			return updated(u.Apply(m.Topic.Options, v.s.level, m.Topic.Partitions))
		}
	}
	return m, false
}
