package metadata

import "iter"

// These methods yield all values of a table in the order of their ids, beginning at the given ids, which need not exist.

// ScanStreams yields the streams from an id on.
func (c *catalog) ScanStreams(stream uint32) iter.Seq[*Stream] { return c.streams.from(stream) }

// ScanTopics yields the topics of all streams, by stream and id.
func (c *catalog) ScanTopics(stream, topic uint32) iter.Seq[*Topic] {
	return c.topics.from(keyOfTopic(stream, min(topic, TopicsMax-1)))
}

// ScanConsumerGroups yields the consumer groups of all topics, by stream, topic and id.
func (gt *groupTable) ScanConsumerGroups(stream, topic, group uint32) iter.Seq[*ConsumerGroup] {
	return gt.from(keyOfTopic(stream, min(topic, TopicsMax-1)).group(group))
}

// ScanUsers yields the users from an id on.
func (ut *userTable) ScanUsers(user uint32) iter.Seq[*User] { return ut.from(user) }

// ScanTokens yields the tokens of all users, by user and name.
func (ut *userTable) ScanTokens(user uint32, name string) iter.Seq[*Token] {
	return ut.tokens.from(keyOfToken(user, name))
}

// ScanClients yields the client table from a slot on.
func (ct *clientTable) ScanClients(slot uint32) iter.Seq[*Client] { return ct.from(slot) }
