package client

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Stream describes a stream, with its topic count, size and message count.
type Stream struct {
	ID            uint32
	Name          string
	CreatedAt     uint64 // µs
	TopicsCount   uint32
	Size          uint64 // bytes
	MessagesCount uint64
	// CatchingUp means that the size and the count are too low; see Topic.CatchingUp.
	CatchingUp bool
}

// StreamDetails is a stream with its topics.
type StreamDetails struct {
	Stream
	Topics []Topic
}

func streamOf(s schema.StreamInfo) Stream {
	return Stream{
		ID: s.ID, Name: s.Name, CreatedAt: s.CreatedAt, TopicsCount: s.TopicsCount,
		Size: s.Size, MessagesCount: s.MessagesCount, CatchingUp: s.HasMark(schema.MarkCatchingUp),
	}
}

func decodeStream(payload []byte) (StreamDetails, error) {
	d, err := schema.DecodeStreamDetails(payload)
	if err != nil {
		return StreamDetails{}, err
	}
	details := StreamDetails{Stream: streamOf(d.StreamInfo), Topics: topicsOf(d.Topics)}
	details.CatchingUp = slices.ContainsFunc(details.Topics, func(t Topic) bool { return t.CatchingUp })
	return details, nil
}

// Streams lists all streams by id.
func (c *Client) Streams(ctx context.Context) ([]Stream, error) {
	return query(ctx, c, "list streams", wire.CommandGetStreams, nil, func(payload []byte) ([]Stream, error) {
		infos, err := schema.DecodeStreams(payload)
		streams := make([]Stream, len(infos))
		for i := range infos {
			streams[i] = streamOf(infos[i])
		}
		return streams, err
	})
}

// Stream reads a stream and its topics. If the stream does not exist, the error has
// CodeStreamIDNotFound.
func (c *Client) Stream(ctx context.Context, stream galgo.Identifier) (StreamDetails, error) {
	name := describe("get stream", stream)
	if err := checkTarget(name, stream); err != nil {
		return StreamDetails{}, err
	}
	return get(ctx, c, name, wire.CommandGetStream, schema.StreamRequest{Stream: stream}, galgo.CodeStreamIDNotFound, decodeStream)
}

// CreateStream creates a stream. If the name is taken the error has
// CodeStreamNameAlreadyExists.
func (c *Client) CreateStream(ctx context.Context, name string) (Stream, error) {
	call := describe("create stream", name)
	if err := checkName(call, name); err != nil {
		return Stream{}, err
	}
	d, err := query(ctx, c, call, wire.CommandCreateStream, schema.CreateStreamRequest{Name: name}, decodeStream)
	return d.Stream, err
}

// UpdateStream renames a stream.
func (c *Client) UpdateStream(ctx context.Context, stream galgo.Identifier, name string) error {
	call := describe("update stream", stream)
	if err := checkTarget(call, stream); err != nil {
		return err
	}
	if err := checkName(call, name); err != nil {
		return err
	}
	return explainRename(c.change(ctx, call, wire.CommandUpdateStream, schema.UpdateStreamRequest{Stream: stream, Name: name}), name)
}

// DeleteStream removes a stream and everything in it.
func (c *Client) DeleteStream(ctx context.Context, stream galgo.Identifier) error {
	return changeStream(ctx, c, "delete stream", wire.CommandDeleteStream, stream)
}

// PurgeStream removes all messages and offsets of a stream; its topics stay.
func (c *Client) PurgeStream(ctx context.Context, stream galgo.Identifier) error {
	return changeStream(ctx, c, "purge stream", wire.CommandPurgeStream, stream)
}

func changeStream(ctx context.Context, c *Client, verb string, command wire.Command, stream galgo.Identifier) error {
	call := describe(verb, stream)
	if err := checkTarget(call, stream); err != nil {
		return err
	}
	return c.change(ctx, call, command, schema.StreamRequest{Stream: stream})
}
