package cli

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/client/compress"
	"galgo/internal/message/payload"
)

// produceSchema encodes the JSON values of produce by a schema.
type produceSchema struct {
	schemaFlags
	id string

	encoder *payload.Encoder // nil without a schema
	value   []byte
}

func (s *produceSchema) register(fs *flagSet) {
	s.schemaFlags.register(fs)
	fs.StringVar(&s.id, "schema-id", "", "id of a schema in the registry, or topic for the latest of the subject TOPIC-value, which --schema-registry implies")
}

// load ignores a registry that only the environment names: it is set for reading, and must not change what scripts send.
func (s *produceSchema) load(ctx context.Context, e *env, topic string) (err error) {
	registry, usesRegistry := orElse(s.registry, e.getenv("GALGO_SCHEMA_REGISTRY")), s.registry+s.caFile+s.id != ""
	id, badID := strconv.ParseUint(s.id, 10, 31)
	switch {
	case s.file != "" && usesRegistry:
		return usagef("give either --schema-file, or a registry that has the schema; galgo registers none")
	case s.file != "":
		if s.encoder, err = payload.FileEncoder(s.file, s.messageType); err != nil {
			return usagef("--schema-file %s: %v", s.file, err)
		}
	case !usesRegistry && s.messageType != "":
		return usagef("--message-type needs --schema-file, --schema-registry or --schema-id")
	case !usesRegistry:
	case registry == "":
		return usagef("give the registry with --schema-registry or GALGO_SCHEMA_REGISTRY")
	case s.id != "" && s.id != "topic" && (badID != nil || id == 0):
		return usagef("--schema-id %q: want a number from 1, or topic", s.id)
	default:
		if s.encoder, err = payload.RegistryEncoder(ctx, payload.Registry{URL: registry, CAFile: s.caFile}, topic+"-value", int(id), s.messageType); err != nil {
			return fmt.Errorf("get the schema from the registry: %w", err)
		}
	}
	return nil
}

// encode replaces the value of r by one that is valid until the next call.
func (s *produceSchema) encode(r *galgo.Record) (err error) {
	if s.encoder != nil && !r.Tombstone {
		s.value, err = s.encoder.Append(s.value[:0], r.Value)
		r.Value = s.value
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
