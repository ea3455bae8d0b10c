package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/schemas"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/subjects"
)

// versionRowSize estimates how many bytes of a response a version or a subject becomes.
const versionRowSize = 1500

// registry serves reads, which need no identity beyond the session's user.
func (c Caller) registry() *schemas.Caller {
	return c.Conn().Schemas(c.Context(), &authn.Identity{Actor: c.Session().Actor})
}

var registryCodes = map[subjects.Code]galgo.Code{
	subjects.Unauthenticated: galgo.CodeUnauthenticated,
	subjects.Forbidden:       galgo.CodeUnauthorized,
	subjects.SubjectNotFound: galgo.CodeResourceNotFound,
	subjects.VersionNotFound: galgo.CodeResourceNotFound,
	subjects.SchemaNotFound:  galgo.CodeResourceNotFound,
	subjects.InvalidSchema:   galgo.CodeInvalidFormat,
	subjects.InvalidSubject:  galgo.CodeInvalidFormat,
	subjects.TooLarge:        galgo.CodeInvalidSizeBytes,
	subjects.OutcomeUnknown:  galgo.CodeTransientNotCommitted,
}

// RegistryError gives a refusal of the registry the nearest code of galgo, and leaves other errors alone.
func RegistryError(err error) error {
	switch code := subjects.CodeOf(err); code {
	case 0:
		return err
	case subjects.TemporarilyUnavailable: // Clients retry only a refusal without a text.
		return broker.ErrorOf(galgo.CodeTransientNotAccepted)
	default:
		return galgo.Errorf(cmp.Or(registryCodes[code], galgo.CodeInvalidOptionValue), "%v", err)
	}
}

// ofRegistry wraps a handler that may return the registry's errors.
func ofRegistry[Request, Response any](serve func(Caller, Request) (Response, error)) func(Caller, Request) (Response, error) {
	return func(c Caller, r Request) (Response, error) {
		result, err := serve(c, r)
		return result, RegistryError(err)
	}
}

func (c Caller) reserve(bytes int) error {
	if !c.Reserve(bytes) {
		return broker.ErrorOf(galgo.CodeTransientNotAccepted)
	}
	return nil
}

func versionRowOf(e schemas.Entry) adminapi.SchemaVersion {
	row := adminapi.SchemaVersion{Subject: e.Name.String(), Version: e.Number, ID: e.ID, GUID: e.Schema.GUID.String(), Type: e.Schema.Type.String(), Deleted: e.Deleted}
	if e.CreatedAt != 0 {
		row.CreatedAt = adminapi.TimeOf(e.CreatedAt)
	}
	return row
}

// textRowOf leaves out the imports.
func textRowOf(e schemas.Entry) *adminapi.Schema {
	row := &adminapi.Schema{SchemaVersion: versionRowOf(e), Text: e.Schema.Text}
	for _, r := range e.Schema.References {
		row.References = append(row.References, adminapi.SchemaReference(r))
	}
	return row
}

// schemaRowOf returns nil for a zero entry.
func (c Caller) schemaRowOf(registry *schemas.Caller, e schemas.Entry) (*adminapi.Schema, error) {
	if e.Schema == nil {
		return nil, nil
	}
	sources, err := registry.ReadableSources(e.Schema)
	if err != nil {
		return nil, err
	}
	row, size := textRowOf(e), len(e.Schema.Text)
	for _, s := range sources[:len(sources)-1] {
		row.Imports, size = append(row.Imports, adminapi.SchemaImport(s)), size+len(s.Text)
	}
	return row, c.reserve(2 * size) // JSON escapes it.
}

func settingsRowOf(s subjects.Settings) adminapi.SubjectSettings {
	return adminapi.SubjectSettings{Compatibility: s.Compatibility.String(), Mode: s.Mode.String(), Normalize: s.Normalize.String(), ValidateNewSchemas: s.ValidateNew.String()}
}

// listSubjects has the first subject of the next page as its cursor.
func (c Caller) listSubjects(r adminapi.SubjectsRequest) (adminapi.SubjectPage, error) {
	registry, page, filter := c.registry(), adminapi.SubjectPage{Subjects: []adminapi.Subject{}}, subjects.OnlyLive
	if r.Deleted {
		filter = subjects.WithDeleted
	}
	all, err := registry.SubjectsFrom(subjects.ParseName(string(r.After)), filter)
	if err != nil {
		return page, err
	}
	table, matches := registry.Table(), r.Matcher()
	for s := range all {
		if !matches(s.Name.String()) {
			continue
		}
		if len(page.Subjects) == r.Rows() {
			page.Next = adminapi.Cursor(s.Name.String())
			break
		}
		for v := range table.NewestFirst(s.Name, subjects.WithDeleted) {
			if !v.Deleted || s.Live == 0 {
				latest := versionRowOf(schemas.Entry{Version: v, Schema: table.SchemaOf(v)})
				page.Subjects = append(page.Subjects, adminapi.Subject{SchemaVersion: latest, SubjectSettings: settingsRowOf(table.Settings(s.Name)), VersionCount: s.Live})
				break
			}
		}
	}
	return page, c.reserve(len(page.Subjects) * versionRowSize)
}

func (c Caller) listVersions(r adminapi.VersionsRequest) (adminapi.VersionPage, error) {
	page := adminapi.VersionPage{Versions: []adminapi.SchemaVersion{}}
	from, err := strconv.ParseUint(cmp.Or(string(r.After), "0"), 10, 32)
	if err != nil {
		return page, galgo.Errorf(galgo.CodeInvalidFormat, "the cursor does not come from a list of versions")
	}
	all, err := c.registry().Versions(subjects.ParseName(r.Subject), uint32(from), subjects.WithDeleted)
	if err != nil {
		return page, err
	}
	for e := range all {
		if len(page.Versions) == r.Rows() {
			page.Next = adminapi.Cursor(fmt.Sprint(e.Number))
			break
		}
		page.Versions = append(page.Versions, versionRowOf(e))
	}
	return page, c.reserve(len(page.Versions) * versionRowSize)
}

func (c Caller) getSchema(r adminapi.SchemaRequest) (none adminapi.Schema, _ error) {
	registry := c.registry()
	e, err := findVersion(registry, r)
	if err != nil {
		return none, err
	}
	row, err := c.schemaRowOf(registry, e)
	if err != nil {
		return none, err
	}
	return *row, nil
}

func findVersion(registry *schemas.Caller, r adminapi.SchemaRequest) (schemas.Entry, error) {
	name := subjects.ParseName(r.Subject)
	switch {
	case r.ID == 0 && r.Version == 0:
		return registry.Version(name, subjects.Latest, subjects.OnlyLive)
	case r.ID == 0:
		return registry.Version(name, r.Version, subjects.WithDeleted)
	}
	holders, err := registry.Holders(r.ID, name, subjects.WithDeleted)
	if len(holders) == 0 {
		return schemas.Entry{}, cmp.Or(err, subjects.Errorf(subjects.SchemaNotFound, "schema %d not found", r.ID))
	}
	v := holders[max(0, slices.IndexFunc(holders, func(v *subjects.Version) bool { return v.Name.Subject == name.Subject }))]
	return schemas.Entry{Version: v, Schema: registry.Table().SchemaOf(v)}, nil
}

func (c Caller) getSubjectConfig(r adminapi.NamedSubject) (adminapi.SubjectConfig, error) {
	own, effective, err := c.registry().Settings(subjects.ParseName(r.Subject))
	effective.ValidateNew = cmp.Or(effective.ValidateNew, subjects.On)
	return adminapi.SubjectConfig{Own: settingsRowOf(own), Effective: settingsRowOf(effective)}, err
}

// getTopicSchemas needs current metadata, as a send does. A producer that is told of no schema sends all its input unencoded.
func (c Caller) getTopicSchemas(r adminapi.TopicSchemasRequest) (found adminapi.TopicSchemas, err error) {
	if _, code := c.Conn().Query(c.Context(), c.Session()); code != galgo.CodeOK {
		return found, broker.ErrorOf(code)
	}
	registry := c.registry()
	row := func(isKey bool) (*adminapi.Schema, error) {
		e, err := registry.OfTopic(r.Topic, isKey)
		if err != nil {
			return nil, err
		}
		return c.schemaRowOf(registry, e)
	}
	if found.Value, err = row(false); err == nil {
		found.Key, err = row(true)
	}
	return found, err
}

func (c Caller) findRecordSchema(r adminapi.RecordSchemaRequest) (found adminapi.RecordSchema, _ error) {
	registry, ref := c.registry(), payload.Ref{Topic: r.Topic, IsKey: r.IsKey, ID: r.ID, GUID: r.GUID}
	find := registry.OfRecord
	if r.SoFar {
		find = registry.OfRecordSoFar
	}
	e, err := find(ref)
	found.Expected = registry.HasSubject(ref)
	if e.Schema == nil {
		found.LastID = registry.LastID()
		return found, err
	}
	found.Schema, err = c.schemaRowOf(registry, e)
	return found, err
}
