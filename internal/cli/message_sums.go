package cli

import (
	"context"

	"galgo"
	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/message/payload"
)

// schemaNamer finds the sums for JSON lines that show no reading of a key or a value, so that an import can check their schemas.
// It waits for no quorum, because a raw read needs none. A nil one finds none.
type schemaNamer struct {
	decoder *payload.Decoder
	// in is the topic of records that name none.
	in        partitionRef
	name      string
	nameErr   error
	hasLooked bool
}

func newSchemaNamer(e *env, in partitionRef) *schemaNamer {
	values := newClusterDecoder(e)
	values.soFar = true
	values.useCluster(in.client)
	// Asking for the right to a subject needs a quorum. The question follows a lookup in that subject, whose error has the answer.
	cluster, denied := &values.decoder.Cluster, false
	lookup := cluster.Lookup
	cluster.Lookup = func(ctx context.Context, ref payload.Ref) (payload.Found, error) {
		found, err := lookup(ctx, ref)
		denied = isDenied(err)
		return found, err
	}
	cluster.Denies = func(context.Context, string) (bool, error) { return denied, nil }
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
	if r.Topic == "" && !n.findName(ctx) {
		return payload.UnknownSum
	}
	sum, _ := n.decoder.Sum(ctx, orElse(r.Topic, n.name), r, isKey)
	return sum
}

// findName looks once, because for a topic that is given by its id it needs a quorum.
func (n *schemaNamer) findName(ctx context.Context) bool {
	if !n.hasLooked {
		n.name, n.nameErr = subjectTopicName(ctx, n.in.client, n.in.stream, n.in.topic)
		n.hasLooked = true
	}
	return n.nameErr == nil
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
