package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/client/compress"
	"galgo/internal/cli/schemafile"
	"galgo/internal/message/input"
	"galgo/internal/message/payload"
)

// produceSchema encodes the JSON values of produce by a schema.
type produceSchema struct {
	schemaFlags
	id  string
	raw bool

	encoder *payload.Encoder // of a file or another registry
	value   []byte

	isTable, keysAreCells bool

	// These are for the cluster's registry.
	keys, values *payload.SubjectEncoder
	keySchema    *client.Schema
}

func (s *produceSchema) register(fs *flagSet) {
	s.schemaFlags.register(fs)
	fs.StringVar(&s.id, "schema-id", "", "id of a schema in the registry, or topic for the latest of the subject TOPIC-value, which --schema-registry implies")
	fs.BoolVar(&s.raw, "raw", false, "send the bytes as they are, although the topic has a schema")
}

// load ignores a registry that only the environment names: it is set for reading, and must not change what scripts send.
func (s *produceSchema) load(ctx context.Context, e *env, topic string) (err error) {
	registry, usesRegistry := orElse(s.registry, e.getenv("GALGO_SCHEMA_REGISTRY")), s.registry+s.caFile+s.id != ""
	id, badID := strconv.ParseUint(s.id, 10, 31)
	switch {
	case s.raw && (usesRegistry || s.file+s.messageType != ""):
		return usagef("--raw excludes the flags for schemas")
	case s.file != "" && usesRegistry:
		return usagef("give either --schema-file, or a registry that has the schema; see galgo schema register")
	case s.file != "":
		if s.encoder, err = payload.FileEncoder(s.file, s.messageType); err != nil {
			return usagef("--schema-file %s: %v", s.file, err)
		}
	case !usesRegistry:
	case registry == "" && s.caFile != "":
		return usagef("give the registry with --schema-registry or GALGO_SCHEMA_REGISTRY")
	case s.id != "" && s.id != "topic" && (badID != nil || id == 0):
		return usagef("--schema-id %q: want a number from 1, or topic", s.id)
	case registry != "":
		if s.encoder, err = payload.RegistryEncoder(ctx, payload.Registry{URL: registry, CAFile: s.caFile}, topic+"-value", int(id), s.messageType); err != nil {
			return fmt.Errorf("get the schema from the registry: %w", err)
		}
	}
	return nil
}

// demandsCluster reports whether flags ask for a schema that only the cluster can have.
func (s *produceSchema) demandsCluster() bool { return s.encoder == nil && s.id+s.messageType != "" }

// useCluster gets the schemas of a topic, unless the input is meant as bytes. common has the headers of all records.
func (s *produceSchema) useCluster(ctx context.Context, e *env, registry client.Schemas, topic string, in *produceInput, common *galgo.Record) error {
	if s.raw || s.encoder != nil || !s.demandsCluster() && (in.format == formatWhole || in.encoding == input.Binary) {
		return nil
	}
	found, err := registry.OfTopic(ctx, topic)
	if id, notNumber := strconv.ParseUint(s.id, 10, 31); notNumber == nil && err == nil {
		found.Value = new(client.Schema)
		*found.Value, err = registry.ByID(ctx, uint32(id), payload.SubjectOf(topic, false))
	}
	switch {
	case err != nil:
		return withHint(err, "--raw sends the bytes without a schema.")
	case found.Value == nil && s.demandsCluster():
		return usagef("--schema-id and --message-type need a schema: register one for %s-value, or give --schema-file or --schema-registry", topic)
	}
	if common.Header(payload.RefHeader(false)) == nil {
		s.values, err = subjectEncoder(e, found.Value, s.messageType)
		if err != nil {
			return err
		}
	}
	if common.Header(payload.RefHeader(true)) != nil {
		return nil
	}
	s.keySchema = found.Key
	s.keys, err = subjectEncoder(e, found.Key, "")
	return err
}

// otherKeyEncoders returns those of the other versions of the keys' subject. Each version gives a key other bytes, and
// compaction compares bytes, so a key is deleted only by a tombstone in each.
func (s *produceSchema) otherKeyEncoders(ctx context.Context, e *env, registry client.Schemas) (all []*payload.SubjectEncoder, _ error) {
	versions, err := registry.Versions(ctx, s.keySchema.Subject)
	if err != nil {
		return nil, err
	}
	for _, v := range versions {
		if v.ID == s.keySchema.ID {
			continue
		}
		other, err := registry.ByID(ctx, v.ID, v.Subject)
		if err != nil {
			return nil, err
		}
		encoder, err := subjectEncoder(e, &other, "")
		if err != nil {
			return nil, err
		}
		all = append(all, encoder)
	}
	e.say("A key that was stored without a schema is another key; delete that with --raw.")
	return all, nil
}

func subjectEncoder(e *env, s *client.Schema, messageType string) (*payload.SubjectEncoder, error) {
	if s == nil {
		return nil, nil
	}
	e.say("Encoding by version %d of %s; --raw sends bytes as they are.", s.Version, s.Subject)
	return payload.NewSubjectEncoder(schemafile.ForRecords(*s), s.Subject, s.Version, s.ID, messageType)
}

// encode replaces the key and the value of r by ones that are valid until the next call.
func (s *produceSchema) encode(r *galgo.Record) (err error) {
	if s.keysAreCells {
		r.Key, err = s.keys.KeyCell(r.Key)
	} else {
		r.Key, err = s.keys.Key(r.Key)
	}
	switch {
	case err != nil, r.Tombstone:
	case s.encoder != nil && s.isTable:
		s.value, err = s.encoder.AppendRow(s.value[:0], r.Value)
		r.Value = s.value
	case s.encoder != nil:
		s.value, err = s.encoder.Append(s.value[:0], r.Value)
		r.Value = s.value
	case s.isTable:
		r.Value, err = s.values.Row(r.Value)
	default:
		r.Value, err = s.values.Value(r.Value)
	}
	return err
}

var compressors = map[string]client.Compressor{"none": nil, "gzip": compress.Gzip, "snappy": compress.Snappy, "lz4": compress.LZ4, "zstd": compress.Zstd}

func parseCompression(name string) (client.Compressor, error) {
	c, ok := compressors[strings.ToLower(name)]
	if !ok {
		return nil, usagef("--compression %q: want none, gzip, snappy, lz4 or zstd", name)
	}
	return c, nil
}
