package metadata

import (
	"iter"

	"galgo/internal/metadata/cow"
)

// These methods yield all values of a table in the order of their ids, beginning at the given ids, which need not exist.

// ScanStreams yields the streams from an id on.
func (c *catalog) ScanStreams(stream uint32) iter.Seq[*Stream] { return cow.From(c.streams, stream) }

// ScanTopics yields the topics of all streams, by stream and id.
func (c *catalog) ScanTopics(stream, topic uint32) iter.Seq[*Topic] {
	return cow.From(c.topics, keyOfTopic(stream, min(topic, TopicsMax-1)))
}

// ScanConsumerGroups yields the consumer groups of all topics, by stream, topic and id.
func (gt *groupTable) ScanConsumerGroups(stream, topic, group uint32) iter.Seq[*ConsumerGroup] {
	return cow.From(gt.records, keyOfTopic(stream, min(topic, TopicsMax-1)).group(group))
}

// ScanUsers yields the users from an id on.
func (ut *userTable) ScanUsers(user uint32) iter.Seq[*User] { return cow.From(ut.records, user) }

// ScanTokens yields the tokens of all users, by user and name.
func (ut *userTable) ScanTokens(user uint32, name string) iter.Seq[*Token] {
	return cow.From(ut.tokens, keyOfToken(user, name))
}

// ScanClients yields the client table from a slot on.
func (ct *clientTable) ScanClients(slot uint32) iter.Seq[*Client] { return cow.From(ct.records, slot) }
