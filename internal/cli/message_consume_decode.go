package cli

import (
	"cmp"
	"context"
	"fmt"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/schemafile"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/subjects"
)

const decodeHelp = `Keys and values in Avro, Protobuf and JSON Schema are printed and searched as JSON,
by the cluster's registry, another one, or a file. A value that cannot be decoded
is named on standard error and printed as it is, and the command fails at its end.`

// schemaFlags say where the schema of values is.
type schemaFlags struct{ registry, caFile, file, messageType string }

func (f *schemaFlags) register(fs *flagSet) {
	fs.StringVar(&f.registry, "schema-registry", "", "URL of another schema registry, which may have USER:PASSWORD@ (or GALGO_SCHEMA_REGISTRY)")
	fs.StringVar(&f.caFile, "schema-registry-ca-file", "", "PEM file with the certificates to trust for the registry")
	fs.StringVar(&f.file, "schema-file", "", "schema of the values: .avsc, .proto, .json or a descriptor set")
	fs.StringVar(&f.messageType, "message-type", "", "message of a Protobuf --schema-file that has several")
}

// decodeFlags say how consume decodes values.
type decodeFlags struct {
	schemaFlags
	guess, raw bool
}

func (f *decodeFlags) register(fs *flagSet) {
	f.schemaFlags.register(fs)
	fs.BoolVar(&f.guess, "decode", false, "decode Protobuf that has no schema, with field numbers as names")
	fs.BoolVar(&f.raw, "raw", false, "decode nothing")
}

// decoder returns nil if nothing is to be decoded.
func (f *decodeFlags) decoder(e *env) (*valueDecoder, error) {
	registry := orElse(f.registry, e.getenv("GALGO_SCHEMA_REGISTRY"))
	switch {
	case f.messageType != "" && f.file == "":
		return nil, usagef("--message-type names a message of a file: give --schema-file too")
	case f.caFile != "" && registry == "":
		return nil, usagef("--schema-registry-ca-file needs --schema-registry")
	case f.raw && (f.registry+f.file != "" || f.guess):
		return nil, usagef("--raw excludes --schema-registry, --schema-file and --decode")
	case f.raw:
		return nil, nil
	}
	schemas := payload.New()
	schemas.RequireSchema = !f.guess
	if registry != "" {
		if err := schemas.UseRegistry(payload.Registry{URL: registry, CAFile: f.caFile}); err != nil {
			return nil, usagef("the schema registry: %v", err)
		}
	}
	if f.file != "" {
		if err := schemas.UseFile(payload.AllTopics, f.file, f.messageType); err != nil {
			return nil, usagef("--schema-file %s: %v", f.file, err)
		}
	}
	v := &valueDecoder{e: e, decoder: payload.Decoder{Schemas: schemas}}
	if registry == "" {
		v.warned = map[string]bool{}
	}
	return v, nil
}

// valueDecoder decodes the keys and values of records, and reports each failure. A nil one decodes nothing.
type valueDecoder struct {
	e       *env
	decoder payload.Decoder
	failed  uint64
	soFar   bool // see client.RecordSchemaRequest
	// warned has the topics of warnOfForeignID. It is nil if another registry is set, which is expected to have the ids.
	warned map[string]bool
	// foreign is the first id of the current value that a subject lacks, although the cluster has given it.
	foreign *payload.Ref
	warning string // the last that a value has had
}

// newClusterDecoder returns one that has no other schemas than those of useCluster.
func newClusterDecoder(e *env) *valueDecoder {
	schemas := payload.New()
	schemas.RequireSchema = true
	return &valueDecoder{e: e, decoder: payload.Decoder{Schemas: schemas}, warned: map[string]bool{}}
}

// useCluster adds the registry of the cluster.
func (v *valueDecoder) useCluster(c *client.Client) {
	if v == nil {
		return
	}
	v.decoder.Cluster.Lookup = func(ctx context.Context, ref payload.Ref) (payload.Found, error) {
		found, err := c.Admin().Schemas().OfRecord(ctx, client.RecordSchemaRequest{Topic: ref.Topic, IsKey: ref.IsKey, ID: ref.ID, GUID: ref.GUID, SoFar: v.soFar})
		code, _ := galgo.CodeOf(err)
		if code == galgo.CodeInvalidCommand { // Apache Iggy has no registry, and its binary values may begin with a zero too.
			return payload.Found{}, nil
		}
		if found.Schema == nil {
			if v.foreign == nil && !ref.IsKey && !ref.IsEmpty() && max(ref.ID, 1) <= found.LastID {
				v.foreign = &ref
			}
			return payload.Found{LastID: found.LastID, Expected: found.Expected}, err
		}
		return payload.Found{Schema: schemafile.ForRecords(*found.Schema), Subject: subjects.ParseName(found.Schema.Subject).Subject, Expected: found.Expected}, nil
	}
	v.decoder.Cluster.Denies = func(ctx context.Context, subject string) (bool, error) {
		_, err := c.Admin().Schemas().Config(ctx, subject)
		if code, refused := galgo.CodeOf(err); refused && !code.Retriable() { // A header can name anything, and must not stop the reader.
			return isDenied(err), nil
		}
		return false, err
	}
}

// warnOfForeignID tells why a search finds nothing in records that were written for a topic of another name.
func (v *valueDecoder) warnOfForeignID(ref payload.Ref) {
	if v.warned != nil && !v.warned[ref.Topic] {
		v.warned[ref.Topic] = true
		v.e.say("Warning: values of %s seem to have %v, which the subject %s lacks, so they are not decoded. "+
			"If the topic has records of another, register their schemas under that subject.", ref.Topic, ref, ref.Subject())
	}
}

// decode returns an error only if the failure is not the fault of the value, so that a later run may decode it.
func (v *valueDecoder) decode(ctx context.Context, r *galgo.Record) (d payload.Record, _ error) {
	if v == nil {
		return d, nil
	}
	v.foreign = nil
	d = v.decoder.Decode(ctx, r.Topic, r)
	if v.foreign != nil && d.Value.JSON == nil && d.Value.Err == nil {
		v.warnOfForeignID(*v.foreign)
	}
	if warning := cmp.Or(d.Key.Warning, d.Value.Warning, v.warning); warning != v.warning {
		v.warning = warning
		v.e.say("Warning: from offset %d of partition %d of %s on, %s. galgo topic export keeps the bytes.", r.Offset, r.Partition, r.Topic, warning)
	}
	cause := cmp.Or(d.Key.Err, d.Value.Err)
	if cause == nil {
		return d, nil
	}
	err := fmt.Errorf("decode offset %d of partition %d of %s: %w", r.Offset, r.Partition, r.Topic, cause)
	if ctx.Err() != nil || payload.IsOutage(cause) {
		return d, withHint(err, "--raw prints the bytes without decoding them.")
	}
	v.failed++
	v.e.reportError(err)
	return d, nil
}

// result returns an error if a value has failed.
func (v *valueDecoder) result() error {
	if v == nil || v.failed == 0 {
		return nil
	}
	return fmt.Errorf("values that could not be decoded: %d", v.failed)
}
