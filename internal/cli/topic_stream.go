package cli

import (
	"context"
	"slices"

	"galgo"
	"galgo/client"
	"galgo/internal/api/when"
)

func streamCommand() *command {
	return &command{
		use: "stream", short: "Streams, which group topics", connects: true,
		long: "Streams.\n\n" + identifierHelp,
		subs: []*command{
			{use: "create NAME", short: "Create a stream", args: exactly(1), connects: true, run: streamCreate},
			{use: "list", short: "List the streams", args: exactly(0), connects: true, run: streamList},
			{use: "get STREAM", short: "Show a stream", args: exactly(1), connects: true, run: streamGet},
			{use: "update STREAM NAME", short: "Rename a stream", args: exactly(2), connects: true, run: streamUpdate},
			destructive(&command{use: "delete STREAM", short: "Delete a stream and everything in it", args: exactly(1)}, streamDelete),
			destructive(&command{use: "purge STREAM", short: "Delete all messages of a stream", args: exactly(1)}, streamPurge),
		},
	}
}

type stream struct {
	ID         uint32 `json:"id"`
	CreatedAt  string `json:"created_at"`
	Name       string `json:"name"`
	Size       uint64 `json:"size_bytes"`
	Messages   uint64 `json:"messages"`
	Topics     uint32 `json:"topics"`
	Incomplete bool   `json:"incomplete,omitempty"`
}

func streamOf(s client.Stream) stream {
	return stream{s.ID, when.Timestamp(s.CreatedAt), s.Name, s.Size, s.MessagesCount, s.TopicsCount, s.CatchingUp}
}

func streamTable(streams ...client.Stream) table {
	t := table{{"ID", "Created", "Name", inBytes("Size"), "Messages", "Topics"}}
	for _, s := range streams {
		t.add(s.ID, dateCell(s.CreatedAt), s.Name, ifKnown(sizeCell(s.Size), s.CatchingUp), ifKnown(numberCell(s.MessagesCount), s.CatchingUp), s.TopicsCount)
	}
	return t
}

func streamCreate(ctx context.Context, e *env, args []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		s, err := c.CreateStream(ctx, args[0])
		if err != nil {
			return err
		}
		return e.print(streamOf(s), streamTable(s))
	})
}

func streamList(ctx context.Context, e *env, _ []string) error {
	return e.with(ctx, func(ctx context.Context, c *client.Client) error {
		streams, err := c.Streams(ctx)
		if err != nil {
			return err
		}
		all := make([]stream, len(streams))
		for i := range streams {
			all[i] = streamOf(streams[i])
		}
		return printList(e, all, streamTable(streams...), slices.ContainsFunc(streams, func(s client.Stream) bool { return s.CatchingUp }))
	})
}

func streamGet(ctx context.Context, e *env, args []string) error {
	return e.readStream(ctx, args[0], func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		d, err := completeStream(ctx, c, id)
		if err != nil {
			return err
		}
		return e.print(streamOf(d.Stream), streamTable(d.Stream))
	})
}

func streamUpdate(ctx context.Context, e *env, args []string) error {
	return e.onStream(ctx, args[0], "Stream %s is renamed.", func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		return c.UpdateStream(ctx, id, args[1])
	})
}

func streamDelete(ctx context.Context, e *env, yes bool, args []string) error {
	return e.confirmOnStream(ctx, yes, args[0], "", "Stream %s is deleted.", (*client.Client).DeleteStream)
}

func streamPurge(ctx context.Context, e *env, yes bool, args []string) error {
	return e.confirmOnStream(ctx, yes, args[0], onlyContent, "Stream %s is empty.", (*client.Client).PurgeStream)
}

// onStream calls change with the stream that arg names, and prints done.
func (e *env) onStream(ctx context.Context, arg, done string, change func(context.Context, *client.Client, galgo.Identifier) error) error {
	return e.inStream(ctx, arg, func(ctx context.Context, c *client.Client, id galgo.Identifier) error {
		if err := change(ctx, c, id); err != nil {
			return err
		}
		e.say(done, argumentFor(id))
		return nil
	})
}
