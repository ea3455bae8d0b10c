package kafka

import (
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// pathOf accepts only the one spelling that Kafka's clients are told.
func pathOf(name string) (p broker.Path, ok bool) {
	p.Stream, p.Topic, ok = topicname.Split(name)
	return p, ok && topicname.IsLegal(name)
}

func topicID(t *metadata.Topic) topicname.ID { return topicname.NewID(t.CreatedAt, t.Stream, t.ID) }
