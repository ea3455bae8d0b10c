package v1

import (
	"errors"
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type stream struct {
	ID         uint32    `json:"id"`
	Name       string    `json:"name"`
	CreatedAt  timestamp `json:"created_at"`
	Topics     uint32    `json:"topic_count"`
	Messages   *uint64   `json:"message_count,omitempty"`
	Size       *uint64   `json:"size,omitempty"`
	CatchingUp bool      `json:"catching_up,omitempty"`
	Can        rights    `json:"can"`
}

// streamRow omits the sizes, which would require visiting every partition of the stream.
func streamRow(q *broker.Query, e broker.Entry) stream {
	return stream{
		ID: e.Stream.ID, Name: e.Stream.Name, CreatedAt: timestamp(e.Stream.CreatedAt), Topics: q.TopicCount(e.Stream),
		Can: rights{"manage": q.May(metadata.RuleManageStream, e), "create_topic": q.MayCreateTopicIn(e.Stream)},
	}
}

func listStreams(r *request) error { return list(r, "streams", broker.LevelStream, streamRow) }

func getStream(r *request) error {
	q, e, err := r.find()
	if err != nil {
		return err
	}
	s := streamRow(q, e)
	size, messages, catchingUp := q.Size(e)
	s.Size, s.Messages, s.CatchingUp = &size, &messages, catchingUp
	return r.JSON(http.StatusOK, s)
}

type named struct {
	Name string `json:"name"`
}

func createStream(r *request) error {
	var in named
	if err := r.decode(&in); err != nil {
		return err
	}
	return r.create("stream", in.Name, schema.OperationCreateStream, schema.CreateStreamRequest{Name: in.Name})
}

func (r *request) create(kind, name string, op schema.Operation, fields schema.Body) error {
	r.checkName("name", name)
	if r.paramErr != nil {
		return r.paramErr
	}
	r.SetPathValue(kind, name) // for error responses
	_, err := r.Change(op, fields)
	if err != nil {
		return asConflict(err)
	}
	return r.JSON(http.StatusCreated, named{name})
}

// asConflict gives the refusal of a name that is taken the status 409.
func asConflict(err error) error {
	if e, refused := errors.AsType[*httpapi.Error](err); refused {
		switch e.Code {
		case galgo.CodeStreamNameAlreadyExists, galgo.CodeTopicNameAlreadyExists, galgo.CodeConsumerGroupNameAlreadyExists:
			e.Status = http.StatusConflict
		}
	}
	return err
}

// operate returns the route of an operation whose only argument is the resource in the path.
func operate(op schema.Operation) func(*request) error {
	return func(r *request) error {
		if r.ContentLength != 0 { // rejects a body such as {"dry_run": true}, whose sender does not expect a deletion
			if err := r.decode(new(struct{})); err != nil {
				return err
			}
		}
		stream, topic := galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic)
		var fields schema.Body = schema.StreamRequest{Stream: stream}
		if r.path.Group != "" {
			fields = schema.GroupRequest{Stream: stream, Topic: topic, Group: galgo.NamedID(r.path.Group)}
		} else if r.path.Topic != "" {
			fields = schema.TopicRequest{Stream: stream, Topic: topic}
		}
		if _, err := r.Change(op, fields); err != nil {
			return err
		}
		return r.NoContent()
	}
}
