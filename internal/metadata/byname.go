package metadata

import "iter"

// StreamsFrom yields streams in the order of their names, beginning at a name.
func (v *View) StreamsFrom(name string) iter.Seq[*Stream] {
	return func(yield func(*Stream) bool) {
		v.s.streamNames.m.Ascend(name, func(_ string, id uint32) bool {
			s, _ := v.s.streams.get(id)
			return yield(s)
		})
	}
}

// TopicsFrom yields the topics of a stream in the order of their names, beginning at a name.
func (v *View) TopicsFrom(s *Stream, name string) iter.Seq[*Topic] {
	return func(yield func(*Topic) bool) {
		v.s.topicNames.between(topicName(s.ID, name), topicName(s.ID+1, ""), func(_ string, id uint32) bool {
			t, _ := v.s.topics.get(keyOfTopic(s.ID, id))
			return yield(t)
		})
	}
}

// ConsumerGroupsFrom yields the consumer groups of a topic in the order of their names, beginning at a name.
func (v *View) ConsumerGroupsFrom(t *Topic, name string) iter.Seq[*ConsumerGroup] {
	return func(yield func(*ConsumerGroup) bool) {
		if t.ConsumerGroups == 0 {
			return
		}
		v.s.groupNames.between(groupName(t.key(), name), groupName(t.key()+1, ""), func(_ string, id uint32) bool {
			g, _ := v.s.groups.get(t.key().group(id))
			return yield(g)
		})
	}
}
