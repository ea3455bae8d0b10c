package cli

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
	"galgo/internal/message/record"
	"galgo/internal/metadata/policy"
)

// An export names what gives its messages their meaning and their protection, and an import refuses a topic that lacks it.

type exportedProtection messageline.Protection

const atHost = " at the host "

// denies reports whether an entry of Denied holds here too.
func (p *exportedProtection) denies(entry string) bool {
	principal, _, _ := strings.Cut(entry, atHost)
	return slices.Contains(p.Denied, entry) || slices.Contains(p.Denied, principal)
}

// topicMeaning looks these up for one topic.
type topicMeaning struct {
	topic  partitionRef
	name   string
	reader *payload.Decoder

	seen    map[payload.Ref]*messageline.Schema
	lastID  uint32 // no schema has a higher one
	decoder record.Decoder
}

func newTopicMeaning(topic partitionRef, name string, values *valueDecoder) *topicMeaning {
	values.useCluster(topic.client)
	return &topicMeaning{topic: topic, name: name, reader: &values.decoder, seen: map[payload.Ref]*messageline.Schema{}, lastID: math.MaxUint32}
}

// isHidden reports whether a server does not tell this user, or is Apache Iggy.
func isHidden(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code == galgo.CodeUnauthorized || code == galgo.CodeInvalidCommand || code == galgo.CodeFeatureUnavailable
}

func (t *topicMeaning) protection(ctx context.Context) (p exportedProtection, _ error) {
	d, err := t.topic.client.Topic(ctx, t.topic.stream, t.topic.topic)
	if err != nil {
		return p, err
	}
	p.Protected = isOn(d.Topic, galgo.OptionProtected)
	acls, err := t.topic.client.Admin().ACLs(ctx, "")
	code, _ := galgo.CodeOf(err)
	if code == galgo.CodeUnauthorized {
		p.DeniedHidden, err = t.topic.client.Admin().HasReadDenials(ctx, t.topic.stream, t.topic.topic)
		p.DeniedHidden = p.DeniedHidden || isHidden(err)
	}
	if isHidden(err) {
		return p, nil
	}
	for _, a := range acls {
		resource, _ := policy.ParseACLResource(a.Resource) // An unknown one denies no read.
		operation, _ := policy.ParseACLOperation(a.Operation)
		switch acl := (policy.ACL{Resource: resource, Operation: operation, Name: a.Name, Prefixed: a.Prefixed, Deny: a.Deny}); {
		case !acl.DeniesReadsOf(t.name):
		case a.Host == "":
			p.Denied = append(p.Denied, a.Principal)
		default:
			p.Denied = append(p.Denied, a.Principal+atHost+a.Host)
		}
	}
	slices.Sort(p.Denied)
	p.Denied = slices.Compact(p.Denied)
	return p, err
}

// schemaOf returns nil if the id or the GUID means nothing.
func (t *topicMeaning) schemaOf(ctx context.Context, ref payload.Ref) (*messageline.Schema, error) {
	registry := t.topic.client.Admin().Schemas()
	found, err := registry.OfRecord(ctx, client.RecordSchemaRequest{Topic: t.name, IsKey: ref.IsKey, ID: ref.ID, GUID: ref.GUID})
	if err == nil && found.Schema == nil {
		t.lastID = found.LastID
		if ref.ID == 0 { // A GUID is found in every subject.
			return nil, nil
		}
		found.Schema = new(client.Schema)
		*found.Schema, err = registry.ByID(ctx, ref.ID, "") // A deserializer takes the schema of any topic.
	}
	named := &messageline.Schema{ID: ref.ID, GUID: ref.GUID, IsKey: ref.IsKey}
	code, _ := galgo.CodeOf(err)
	switch {
	case code == galgo.CodeUnauthorized:
		return named, nil
	case isHidden(err) || code == galgo.CodeResourceNotFound:
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("look up the %v: %w", ref, err)
	}
	s, sum := found.Schema, sha256.New()
	fmt.Fprintf(sum, "%q %q %q", s.Type, s.Text, s.Imports)
	named.Subject, named.Version, named.Sum = s.Subject, s.Version, fmt.Sprintf("%x", sum.Sum(nil))
	return named, nil
}

// newSchemasOf returns the schemas of a message that no earlier one has had, or that have decoded none.
func (t *topicMeaning) newSchemasOf(ctx context.Context, r *galgo.Record) (schemas []messageline.Schema, err error) {
	for _, isKey := range []bool{true, false} {
		ref := payload.RefIn(r, isKey)
		s, seen := t.seen[ref]
		if !seen && !ref.IsEmpty() && ref.ID <= t.lastID {
			s, err = t.schemaOf(ctx, ref)
			if err != nil {
				return nil, err
			}
			t.seen[ref] = s
		}
		if s == nil || s.Decoded {
			continue
		}
		if s.Sum != "" {
			d, err := t.reader.Part(ctx, t.name, r, isKey)
			if err != nil {
				return nil, err
			}
			s.Decoded = d.JSON != nil
		}
		if !seen || s.Decoded {
			schemas = append(schemas, *s)
		}
	}
	return schemas, nil
}

// checkMarker returns the exportReader.onMarker of an import.
func (m *importer) checkMarker(ctx context.Context) func(exportMarker) error {
	return func(marker exportMarker) error {
		switch {
		case marker.Begin != nil:
			m.isExport = true
			if marker.Begin.HiddenKeys && !slices.Contains(m.without, withoutOrder) {
				m.hiding = marker.Begin
			}
			return m.checkProtection(ctx, marker.Begin.exportedProtection)
		case marker.Schema != nil && !slices.Contains(m.without, client.MirrorSchemas):
			return m.checkSchema(ctx, marker.Schema)
		}
		return nil
	}
}

func (m *importer) checkProtection(ctx context.Context, want exportedProtection) error {
	if want.DeniedHidden && !slices.Contains(m.without, client.MirrorDenials) {
		return errors.New("the exported topic may be denied to users whom its exporter may not list; export it as a user with the role viewer, or deny them this topic and give --without denials")
	}
	if !want.Protected && len(want.Denied) == 0 {
		return nil
	}
	has, err := m.meaning.protection(ctx)
	topic := shellWord(m.meaning.name)
	lacking := slices.DeleteFunc(slices.Clone(want.Denied), has.denies)
	switch {
	case err != nil:
		return err
	case want.Protected && !has.Protected && !slices.Contains(m.without, client.MirrorProtected):
		return fmt.Errorf("the exported topic is protected, and this one is not; run galgo topic update %s --set protected=true, or give --without protected", topic)
	case len(lacking) > 0 && !slices.Contains(m.without, client.MirrorDenials):
		return fmt.Errorf("%s may not read the exported topic, and no denial that you can see keeps them from this one; run galgo acl add USER read --topic %s --deny for each, or give --without denials",
			escape.Text(strings.Join(lacking, ", ")), topic)
	}
	return nil
}
