package iggyapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type stream struct {
	ID            uint32            `json:"id"`
	CreatedAt     uint64            `json:"created_at"`
	Name          string            `json:"name"`
	Size          size              `json:"size"`
	MessagesCount uint64            `json:"messages_count"`
	TopicsCount   uint32            `json:"topics_count"`
	Options       map[string]option `json:"options"`
}

type streamDetails struct {
	stream
	Topics []topic `json:"topics"`
}

func (p *params) streamOf(s schema.StreamInfo) stream {
	return stream{s.ID, s.CreatedAt, s.Name, size(s.Size), s.MessagesCount, s.TopicsCount, optionsOf(nil, p.r.Server.Broker.StreamOptions())}
}

func (p *params) streamDetailsOf(s schema.StreamDetails) streamDetails {
	return streamDetails{p.streamOf(s.StreamInfo), each(s.Topics, p.topicConverter())}
}

func listStreams(r *httpapi.Request) error {
	p := paramsOf(r)
	return respondList(p, p.streamOf, (*broker.Query).Streams)
}

func getStream(r *httpapi.Request) error {
	p := paramsOf(r)
	id := p.id("stream")
	return respondOne(p, p.streamDetailsOf, func(q *broker.Query) (schema.StreamDetails, galgo.Code) { return q.Stream(id) })
}

func streamInPath(p *params) schema.Body { return schema.StreamRequest{Stream: p.id("stream")} }

func newStream(p *params) schema.Body { return schema.CreateStreamRequest{Name: streamName(p)} }

func streamUpdate(p *params) schema.Body {
	return schema.UpdateStreamRequest{Stream: p.id("stream"), Name: streamName(p)}
}

func streamName(p *params) string {
	var in struct {
		Name    string      `json:"name"`
		Options sentOptions `json:"options"`
	}
	p.body(&in)
	p.noOptions(galgo.ScopeStream, in.Options)
	return p.name(in.Name, galgo.CodeInvalidStreamName)
}
