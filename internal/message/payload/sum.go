package payload

import (
	"context"
	"crypto/sha256"
	"fmt"

	"galgo"
)

// A sum identifies the content of a schema in any cluster, which an id does not.

// UnknownSum stands for the sum of a schema that the reader has not got.
const UnknownSum = "unknown"

// sumOf takes the sources of Parse. Saved messages have sums, so after a change those could not be sent again.
func sumOf(f Format, sources []Source) string {
	const size = 12
	sum, last := sha256.New(), len(sources)-1
	fmt.Fprintf(sum, "%q %q %q", f, sources[last].Text, sources[:last])
	return fmt.Sprintf("%x", sum.Sum(nil)[:size])
}

// Sum returns the sum of the cluster's schema by which the readers of a topic decode a key or a value, or "" if they look for none.
// With an error it is UnknownSum. It asks no other registry.
func (d *Decoder) Sum(ctx context.Context, topic string, r *galgo.Record, isKey bool) (string, error) {
	ref, body := cutRef(r, isKey)
	if ref.IsEmpty() {
		return "", nil
	}
	ref.Topic = topic
	found, expected, err := d.inCluster(ctx, ref, r)
	if found.Schema != nil && found.mustFit(ref) && !found.fits(d.run(ctx, found.Schema.parsed, body.of(found.Schema.parsed), true)) {
		found.Schema, err = nil, ctx.Err()
	}
	switch {
	case err != nil, found.Schema == nil && expected && !isKey: // A binary key can look as if it began with an id.
		return UnknownSum, err
	case found.Schema == nil:
		return "", nil
	}
	return found.Schema.sum, nil
}

// Sums has the results of Sum for a record.
type Sums struct{ Key, Value string }

// Sums does not fail, because the bytes of a record are readable without its schemas.
func (d *Decoder) Sums(ctx context.Context, topic string, r *galgo.Record) (s Sums) {
	s.Key, _ = d.Sum(ctx, topic, r, true)
	s.Value, _ = d.Sum(ctx, topic, r, false)
	return s
}
