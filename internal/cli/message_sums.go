package cli

import (
	"context"

	"galgo"
	"galgo/client"
	"galgo/internal/message/payload"
)

// schemaNamer finds the sums for JSON lines that show no reading of a key or a value, so that an import can check their schemas.
// It waits for no quorum, because a raw read needs none. A nil one finds none.
type schemaNamer struct{ decoder *payload.Decoder }

func newSchemaNamer(e *env, c *client.Client) *schemaNamer {
	values := newClusterDecoder(e)
	values.soFar = true
	values.useCluster(c)
	// Asking for the right to a subject needs a quorum. The question follows a lookup in that subject, whose error has the answer.
	cluster, denied := &values.decoder.Cluster, false
	lookup := cluster.Lookup
	cluster.Lookup = func(ctx context.Context, ref payload.Ref) (payload.Found, error) {
		found, err := lookup(ctx, ref)
		denied = isDenied(err)
		return found, err
	}
	cluster.Denies = func(context.Context, string) (bool, error) { return denied, nil }
	return &schemaNamer{decoder: &values.decoder}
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
	sum, _ := n.decoder.Sum(ctx, r.Topic, r, isKey)
	return sum
}
