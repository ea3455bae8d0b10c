package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
)

// What the readers of the source have decoded, those of this topic must decode alike.

// idTakenRemedy does not name galgo schema copy, because no schema can get an id that another has.
func idTakenRemedy(ref payload.Ref) string {
	const remedy = "import into another cluster, restore a backup of the topic, or give --without schemas to store the bytes anyway"
	if ref.IsKey { // The pipe would drop the keys.
		return remedy
	}
	return remedy + "; to copy the values without their keys, pipe galgo consume into galgo produce, which encodes them again"
}

// checkSchema compares what an id or a GUID means in the export and in this cluster.
func (m *importer) checkSchema(ctx context.Context, want *messageline.Schema) error {
	ref := want.Ref()
	has, err := m.meaning.schemaOf(ctx, ref)
	const remedy = "copy the schemas first with galgo schema copy, import into the topic whose subjects have them, or give --without schemas"
	switch {
	case err != nil:
		return err
	case want.Sum == "":
		return fmt.Errorf("the messages have the %v, which their exporter may not read, so here it may mean another schema; export them as a user with the role viewer, or give --without schemas", ref)
	case want.IsIgnored():
		if has == nil || has.Sum != want.Sum {
			m.ignored[ref] = true
		}
	case has == nil || has.Sum == "":
		return fmt.Errorf("the messages have the %v, version %d of subject %q, and you can read no such schema here; %s", ref, want.Version, want.Subject, remedy)
	case has.Sum != want.Sum:
		return fmt.Errorf("the messages have the %v, version %d of subject %q, but here that is another schema, version %d of subject %q, so they would be read wrongly; that id is taken, so %s",
			ref, want.Version, want.Subject, has.Version, has.Subject, idTakenRemedy(ref))
	case want.Decoded:
		m.announced = append(m.announced, want)
	}
	return nil
}

// checkReadings decodes a message as this topic's readers would, if its line or a marker before it says that those of the source did.
// A line that does not say must have no id that they would look up.
func (m *importer) checkReadings(ctx context.Context, message *inputMessage) error {
	announced := m.announced
	m.announced = nil
	origins := [...]messageline.Origin{message.KeyOrigin, message.ValueOrigin}
	isExplained := m.isExport && announced == nil && len(m.ignored) == 0 && origins[0].Decoded == nil && origins[1].Decoded == nil
	if isExplained || slices.Contains(m.without, client.MirrorSchemas) {
		return nil
	}
	var r galgo.Record
	m.meaning.decoder.Decode(message.Message, &r)
	for i, origin := range origins {
		isKey := i == 0
		ref, reader := payload.RefIn(&r, isKey), m.meaning.reader
		origin.IsCopy = !m.isExport || m.ignored[ref] // The markers of an export explain its other ids.
		if origin.HasReading() {
			reader = m.consumed.reader
		}
		err := origin.CheckMeaning(ctx, reader, m.meaning.name, &r, isKey)
		if err != nil {
			return m.adviseOnMeaning(err)
		}
		if !slices.ContainsFunc(announced, func(s *messageline.Schema) bool { return s.Ref() == ref }) {
			continue
		}
		switch got, err := m.meaning.reader.Part(ctx, m.meaning.name, &r, isKey); {
		case err != nil:
			return err
		case got.JSON == nil:
			ref.Topic = m.meaning.name
			return m.lacksSubject(ctx, ref)
		}
	}
	return nil
}

func (m *importer) adviseOnMeaning(err error) error {
	e, ok := errors.AsType[*messageline.MeaningError](err)
	if !ok {
		return err
	}
	remedy := "that id is taken here, so " + idTakenRemedy(e.Ref)
	switch {
	case e.Change == messageline.Unexplained && m.isExport:
		remedy = "the exported topic's readers did not decode it, and this one's would try; import into a topic without a subject, or give --without schemas"
	case e.Change == messageline.Unexplained:
		remedy = "copy with galgo topic export, or give --without schemas if the bytes were encoded for this cluster"
	case e.Change == messageline.Unreadable:
		remedy = "leave that line out, or give --without schemas; if its reader lacked the right to the schema, read it as another user"
	case e.Change == messageline.Undecoded:
		remedy = e.LackRemedy(shellWord(payload.SubjectOf(m.meaning.name, e.Ref.IsKey))) + "; otherwise " + idTakenRemedy(e.Ref)
	}
	return fmt.Errorf("%s; %s", escape.Text(e.Error()), remedy)
}

// lacksSubject is the error for a schema that the cluster has, but not for this topic. The import does not register it,
// because that would also change how the topic's producers encode.
func (m *importer) lacksSubject(ctx context.Context, ref payload.Ref) error {
	s, err := m.topic.client.Admin().Schemas().ByID(ctx, ref.ID, ref.Subject())
	if err != nil {
		return fmt.Errorf("the readers of this topic would not decode the %v: %w", ref, err)
	}
	register := fmt.Sprintf("galgo schema register %s - --type %s", shellWord(ref.Subject()), strings.ToLower(s.Type))
	for _, r := range s.References {
		register += " --reference " + shellWord(fmt.Sprintf("%s=%s@%d", r.Name, r.Subject, r.Version))
	}
	return fmt.Errorf("the subject %s lacks the %v, version %d of subject %q, so readers would not decode the messages; run galgo schema show --id %d | %s, or give --without schemas",
		ref.Subject(), ref, s.Version, s.Subject, ref.ID, escape.Text(register))
}
