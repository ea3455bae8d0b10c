package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// TopicDeletion is the body of schema.OperationDeleteTopicByID. Names and numbers of topics are reused, so it also has the
// time of the creation, as Kafka's topic id does.
//
//	off  size  field
//	  0     1  version     1
//	  1     4  stream
//	  5     4  topic
//	  9     8  created at
type TopicDeletion struct {
	Stream, Topic uint32
	CreatedAt     uint64
}

func (d TopicDeletion) Append(b []byte) []byte {
	return le.AppendUint64(le.AppendUint32(le.AppendUint32(append(b, stored.BodyVersion), d.Stream), d.Topic), d.CreatedAt)
}

func decodeTopicDeletion(body []byte) (TopicDeletion, error) {
	r := stored.NewReader("delete topic body", body)
	r.Version(stored.BodyVersion)
	d := TopicDeletion{r.Uint32(), r.Uint32(), r.Uint64()}
	return d, r.End()
}

// deleteTopicByID fails with a retriable code if the topic is gone, so that the proposer looks for its id again.
func (m *Machine) deleteTopicByID(c call, d TopicDeletion) result {
	req := schema.TopicRequest{Stream: galgo.NumericID(d.Stream), Topic: galgo.NumericID(d.Topic)}
	if t, code := m.s.catalog.topic(req.Stream, req.Topic); code != galgo.CodeOK || t.CreatedAt != d.CreatedAt {
		return outdated()
	}
	return m.deleteTopic(c, req)
}
