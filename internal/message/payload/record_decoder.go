package payload

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"galgo"
	"galgo/internal/message/jsonscan"
	"galgo/internal/message/search"
)

// Record is the result for the key and the value of a record.
type Record struct {
	Key, Value Decoded
	Sums       Sums // Decode leaves them empty
}

// Searched returns what filters read.
func (r *Record) Searched() search.Decoded {
	return search.Decoded{Key: r.Key.JSON, Value: r.Value.JSON, KeyNumbers: r.Key.Numbers, ValueNumbers: r.Value.Numbers}
}

// Decoder decodes the records of one reader. Files and a registry that were set come before the cluster's own registry.
type Decoder struct {
	*Schemas
	Cluster ClusterRegistry
}

// Decode may wait for a registry. The result shares no memory with the record.
func (d *Decoder) Decode(ctx context.Context, topic string, r *galgo.Record) Record {
	return Record{Key: d.Key(ctx, topic, r), Value: d.Value(ctx, topic, r)}
}

// Part returns Key or Value. Its error is an outage of the registry or the end of ctx, after which the result says nothing.
func (d *Decoder) Part(ctx context.Context, topic string, r *galgo.Record, isKey bool) (Decoded, error) {
	decode := d.Value
	if isKey {
		decode = d.Key
	}
	part := decode(ctx, topic, r)
	if IsOutage(part.Err) {
		return part, part.Err
	}
	return part, ctx.Err()
}

// Key leaves a key alone that fails, because binary numbers can look as if they began with an id. Only an outage of the
// registry or the end of ctx is an error.
func (d *Decoder) Key(ctx context.Context, topic string, r *galgo.Record) Decoded {
	if r.Key == nil {
		return Decoded{}
	}
	ref := Ref{Topic: topic, IsKey: true}
	if body, named := ref.cut(r.Header(RefHeader(true)), r.Key); named {
		if key, _ := d.byRegistry(ctx, ref, body, r); key.Err == nil || IsOutage(key.Err) || ctx.Err() != nil {
			return key
		}
	}
	return Decoded{}
}

// Value is the other half of Decode, for a reader that first looks at the key.
func (d *Decoder) Value(ctx context.Context, topic string, r *galgo.Record) Decoded {
	if r.Tombstone {
		return Decoded{}
	}
	ref := Ref{Topic: topic}
	body, named := ref.cut(r.Header(RefHeader(false)), r.Value)
	if file := d.fileFor(topic, r); file != nil {
		// Avro without an id can begin with a zero too, so the whole value is tried first.
		switch whole := d.run(ctx, file, r.Value, false); {
		case whole.Err == nil, !named && cutLongID(r) == nil:
			return whole
		case !named:
			return d.run(ctx, file, cutLongID(r), false)
		case d.registry == nil:
			return d.run(ctx, file, body.of(file), true)
		}
	}
	switch {
	case named:
		value, expected := d.byRegistry(ctx, ref, body, r)
		if value.Format != "" || json.Valid(r.Value) { // JSON is readable without the schema that a header names.
			return value
		}
		err := d.Cluster.checkOrigins(ctx, ref, originsOf(r))
		if err != nil {
			return Decoded{Format: Unknown, Err: err}
		}
		// A binary number can look as if it began with an id, but not in a header, nor among values that have a schema.
		if r.Header(RefHeader(false)) != nil || expected {
			return Decoded{Format: Unknown, Err: fmt.Errorf("the value has %v, which the subject %s lacks; if this cluster gave the id, register that schema there; otherwise run galgo schema copy, or name the registry that has it", ref, ref.Subject())}
		}
		if d.RequireSchema {
			return Decoded{}
		}
		// If the cluster has given the id to another topic, a guess would hide why a search by names finds nothing.
		if guess := d.run(ctx, numbered{}, body.of(numbered{}), true); guess.JSON != nil && max(ref.ID, 1) > d.Cluster.lastID {
			return guess
		}
		return Decoded{Format: Unknown, Err: fmt.Errorf("the value seems to have %v, but neither the subject %s has it, nor is another schema registry or a schema file set", ref, ref.Subject())}
	case d.registry != nil && cutLongID(r) != nil && !jsonscan.IsText(r.Value):
		return Decoded{Format: Unknown, Err: errLongID}
	case bytes.HasPrefix(r.Value, []byte{0}), r.Header(RefHeader(false)) != nil && !json.Valid(r.Value):
		// No schema has this empty ref, so the lookup only tells whether the topic has a subject.
		_, expected, err := d.inCluster(ctx, ref, r)
		if err == nil && expected {
			err = fmt.Errorf("the value begins with a zero byte or has the header %s, as those of the subject %s do, but its schema id is truncated or 0; correct its producer", RefHeader(false), ref.Subject())
		}
		if err != nil {
			return Decoded{Format: Unknown, Err: err}
		}
	}
	if d.RequireSchema || jsonscan.IsText(r.Value) || !isMessage(r.Value) {
		return Decoded{}
	}
	return d.run(ctx, numbered{}, r.Value, false)
}

// originsOf returns the topics in which a record was a dead letter, the first one first. Their schemas hold for its copy.
// Any producer can write the header, but that gains nothing: the reader's rights decide which schemas it gets.
func originsOf(r *galgo.Record) (topics []string) {
	const most = 4
	for _, h := range r.Headers {
		if h.Name == "__dlq.errors.topic" && len(h.Value) <= NameSizeMax && len(topics) < most {
			topics = append(topics, string(h.Value))
		}
	}
	return topics
}

// fileFor returns nil if no schema file holds for a record.
func (d *Decoder) fileFor(topic string, r *galgo.Record) schema {
	if len(d.files) == 0 {
		return nil
	}
	file := d.files[topic]
	for _, origin := range originsOf(r) {
		file = cmp.Or(file, d.files[origin])
	}
	return cmp.Or(file, d.files[AllTopics])
}

// byRegistry returns the zero value if no registry is set, and the cluster's does not have the schema. expected is
// Found.Expected, for the topic or one that the record came from.
func (d *Decoder) byRegistry(ctx context.Context, ref Ref, body afterRef, r *galgo.Record) (missing Decoded, expected bool) {
	if d.registry != nil {
		found, err := d.registry.schema(ctx, ref)
		if err == nil {
			return d.unlessAmbiguous(ctx, ref, body, d.run(ctx, found, body.of(found), true)), false
		}
		if missing = (Decoded{Format: Unknown, Err: fmt.Errorf("%v: %w", ref, err)}); !errors.Is(err, errNoSuchSchema) {
			return missing, false
		}
	}
	found, expected, err := d.inCluster(ctx, ref, r)
	if err != nil {
		return Decoded{Format: Unknown, Err: fmt.Errorf("%v: %w", ref, err)}, expected
	}
	if found.Schema == nil {
		return missing, expected
	}
	decoded := d.run(ctx, found.Schema.parsed, body.of(found.Schema.parsed), true)
	if found.mustFit(ref) && !found.fits(decoded) && ctx.Err() == nil {
		return missing, expected
	}
	return decoded, expected
}

// mustFit reports whether the subject is of no topic. It then counts only if it fits the record, because the id may be another registry's.
func (f Found) mustFit(ref Ref) bool { return ref.ID != 0 && !strings.Contains(f.Subject, "-") }

// fits reports whether the subject is named after the record that its schema has decoded.
func (f Found) fits(d Decoded) bool { return d.Err == nil && d.Schema == f.Subject }

// inCluster looks in the subjects of the topic, and then in those of the topics that the record came from.
func (d *Decoder) inCluster(ctx context.Context, ref Ref, r *galgo.Record) (_ Found, expected bool, _ error) {
	found, err := d.Cluster.find(ctx, ref)
	expected = found.Expected
	for _, ref.Topic = range originsOf(r) {
		if found.Schema != nil || err != nil {
			break
		}
		found, err = d.Cluster.findInOrigin(ctx, ref)
		expected = expected || found.Expected
	}
	return found, expected, err
}

// unlessAmbiguous returns what the other registry makes of a record, unless the topic's subject in the cluster has its id too.
// Either may then have given it, so the record counts as decoded only if it has one reading.
func (d *Decoder) unlessAmbiguous(ctx context.Context, ref Ref, body afterRef, other Decoded) Decoded {
	found, _ := d.Cluster.find(ctx, ref) // A node needs no quorum for an id that it has, and its lack of one must not stop this reader.
	if found.Schema == nil || found.Subject != ref.Subject() {
		return other
	}
	switch own := d.run(ctx, found.Schema.parsed, body.of(found.Schema.parsed), true); {
	case other.Err != nil, ctx.Err() != nil:
		return own
	case own.Err != nil, bytes.Equal(own.JSON, other.JSON):
		return other
	}
	return Decoded{Format: Unknown, Err: fmt.Errorf("%v is one schema in the cluster's subject %s and another in the registry that is set, and the record fits both; "+
		"read without that registry, or with a schema file alone", ref, ref.Subject())}
}
