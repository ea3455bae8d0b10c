package cli

import (
	"context"

	"galgo"
	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/message/payload"
)

// schemaNamer finds the sums for JSON lines that show no reading of a key or a value, so that an import can check their schemas.
// A nil one finds none.
type schemaNamer struct {
	decoder *payload.Decoder
	// in is the topic of records that name none. Its name is looked up only for bytes that look as if they had a schema.
	in      partitionRef
	name    string
	isNamed bool
}

func newSchemaNamer(e *env, in partitionRef) *schemaNamer {
	values := newClusterDecoder(e)
	values.useCluster(in.client)
	return &schemaNamer{decoder: &values.decoder, in: in}
}

func (n *schemaNamer) addSums(ctx context.Context, r *galgo.Record, to *payload.Record) {
	if n != nil && to.Key.JSON == nil {
		to.Sums.Key = n.sum(ctx, r, true)
	}
	if n != nil && to.Value.JSON == nil {
		to.Sums.Value = n.sum(ctx, r, false)
	}
}

// sum does not fail, because the bytes are worth printing without it.
func (n *schemaNamer) sum(ctx context.Context, r *galgo.Record, isKey bool) string {
	if payload.RefIn(r, isKey).IsEmpty() {
		return ""
	}
	if r.Topic == "" && !n.isNamed {
		name, err := subjectTopicName(ctx, n.in.client, n.in.stream, n.in.topic)
		if err != nil {
			return payload.UnknownSum
		}
		n.name, n.isNamed = name, true
	}
	sum, _ := n.decoder.Sum(ctx, orElse(r.Topic, n.name), r, isKey)
	return sum
}

// subjectTopicName returns the name after which the subjects of a topic are named, or "" if the user may not learn it.
func subjectTopicName(ctx context.Context, c *client.Client, stream, topic galgo.Identifier) (string, error) {
	name := topicname.Join(stream.Name, topic.Name)
	if stream.Name != "" && topic.Name != "" && len(name) <= topicname.Max {
		return name, nil
	}
	ref, err := c.FindTopicIn(ctx, stream, topic)
	if isDenied(err) || isMissing(err) { // A server without a registry may let the user only poll.
		return "", nil
	}
	return ref.Name, err
}
