package registry

import (
	"slices"
	"strings"

	"galgo/internal/broker/schemas"
	"galgo/internal/metadata/subjects"
)

// bodyOf takes an entry that may lack its version.
func (r *request) bodyOf(e schemas.Entry) *schemaBody {
	s := e.Schema
	b := &schemaBody{GUID: s.GUID.String(), Type: s.Type.String(), Schema: s.Text}
	for _, ref := range s.References {
		if name := subjects.NameIn(s.Context, ref.Subject); r.referenceFormat == "qualified" && name.Context != "" {
			ref.Subject = name.String()
		}
		b.References = append(b.References, ref)
	}
	if v := e.Version; v != nil {
		b.Subject, b.Version, b.ID, b.CreatedAt, b.Deleted = v.Name.String(), v.Number, v.ID, v.CreatedAt/1000, &v.Deleted
	}
	if r.fetchMaxID {
		b.MaxID = r.caller.Table().LastID(s.Context)
	}
	return b
}

// formatted turns the result of a call into a *schemaBody with the requested format.
func (r *request) formatted(e schemas.Entry, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	b := r.bodyOf(e)
	b.Schema, err = r.caller.Formatted(e.Schema, r.format)
	return b, err
}

// onlyText takes a handler that returns a *schemaBody.
func onlyText(h handler) handler {
	return func(r *request) (any, error) {
		b, err := h(r)
		if err != nil {
			return nil, err
		}
		return schemaText(b.(*schemaBody).Schema), nil
	}
}

// reader returns the subject for which an id is read.
func (r *request) reader() subjects.Name {
	if subject, anywhere := strings.CutPrefix(r.subject, anyContext); anywhere {
		return subjects.Name{Subject: subject}
	}
	return subjects.NameIn(r.name.Context, r.subject)
}

func getByID(r *request) (any, error) {
	if r.fetchMaxID { // The schema may come from an outdated view, but this number must not.
		if err := r.caller.Refresh(); err != nil {
			return nil, err
		}
	}
	s, err := r.caller.ByID(r.id, r.reader())
	if err != nil {
		return nil, err
	}
	return r.withoutOwnVersion(s)
}

// withoutOwnVersion shows the time and the state of a version that has a schema, and names it if the query has a subject.
func (r *request) withoutOwnVersion(s *subjects.Schema) (any, error) {
	body, err := r.formatted(schemas.Entry{Version: r.caller.HolderFor(s, r.reader()), Schema: s}, nil)
	if b := body.(*schemaBody); r.subject == "" {
		b.Subject, b.Version, b.ID = "", 0, 0
	}
	return body, err
}

func listSubjectsOfID(r *request) (any, error) {
	all, err := r.caller.Holders(r.id, r.reader(), r.listFilter())
	all = slices.CompactFunc(all, func(a, b *subjects.Version) bool { return a.Name == b.Name })
	return pageOf(r.page, slices.Values(all), func(v *subjects.Version) any { return v.Name.String() }), err
}

func listVersionsOfID(r *request) (any, error) {
	all, err := r.caller.Holders(r.id, r.reader(), r.listFilter())
	return pageOf(r.page, slices.Values(all), func(v *subjects.Version) any { return object{"subject": v.Name.String(), "version": v.Number} }), err
}

func getByGUID(r *request) (any, error) {
	all, err := r.caller.ByGUID(r.guid)
	if err != nil {
		return nil, err
	}
	own := slices.IndexFunc(all, func(s *subjects.Schema) bool { return s.Context == r.name.Context })
	if own < 0 { // The client would look for the references in its own context.
		r.referenceFormat = "qualified"
	}
	return r.withoutOwnVersion(all[max(own, 0)])
}

func listIDsOfGUID(r *request) (any, error) {
	if err := r.caller.Refresh(); err != nil {
		return nil, err
	}
	all, err := r.caller.ByGUID(r.guid)
	return pageOf(r.page, slices.Values(all), func(s *subjects.Schema) any { return object{"context": "." + s.Context, "id": s.ID} }), err
}

func listTypes(*request) (any, error) {
	return []string{subjects.JSON.String(), subjects.Protobuf.String(), subjects.Avro.String()}, nil
}

func listSchemas(r *request) (any, error) {
	matching, err := r.subjectsWith(r.subjectPrefix, r.filter())
	table := r.caller.Table()
	all := func(yield func(*subjects.Version) bool) {
		for s := range matching {
			versions := table.Versions(s.Name, 0, r.listFilter())
			if r.latestOnly {
				versions = table.NewestFirst(s.Name, r.listFilter())
			}
			for v := range versions {
				if !yield(v) {
					return
				}
				if r.latestOnly {
					break
				}
			}
		}
	}
	return pageOf(r.page, all, func(v *subjects.Version) any { return r.bodyOf(schemas.Entry{Version: v, Schema: table.SchemaOf(v)}) }), err
}
