package iggyapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type stream struct {
	ID            uint32   `json:"id"`
	CreatedAt     uint64   `json:"created_at"`
	Name          string   `json:"name"`
	Size          size     `json:"size"`
	MessagesCount uint64   `json:"messages_count"`
	TopicsCount   uint32   `json:"topics_count"`
	Options       struct{} `json:"options"`
}

type streamDetails struct {
	stream
	Topics []topic `json:"topics"`
}

func streamOf(s schema.StreamInfo) stream {
	return stream{ID: s.ID, CreatedAt: s.CreatedAt, Name: s.Name, Size: size(s.Size), MessagesCount: s.MessagesCount, TopicsCount: s.TopicsCount}
}

func streamDetailsOf(s schema.StreamDetails) streamDetails {
	return streamDetails{streamOf(s.StreamInfo), each(s.Topics, topicOf)}
}

func listStreams(r *httpapi.Request) error {
	return respondList(paramsOf(r), streamOf, (*broker.Query).Streams)
}

func getStream(r *httpapi.Request) error {
	p := paramsOf(r)
	id := p.id("stream")
	return respondOne(p, streamDetailsOf, func(q *broker.Query) (schema.StreamDetails, galgo.Code) { return q.Stream(id) })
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
	p.noOptions(in.Options)
	return p.name(in.Name, galgo.CodeInvalidStreamName)
}
