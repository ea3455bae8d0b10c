package schemacopy

import (
	"maps"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
)

// OfExport returns the registry of a galgo source, from all pages of its export. former is needed only for an addition.
func OfExport(pages []adminapi.SchemaExport, former *Source, o Options) *Source {
	s := newSource(nil, o)
	if pages[0].IsAddition {
		s = former.newAddition(nil)
	}
	for _, page := range pages {
		for i := range page.Versions {
			v := &page.Versions[i]
			s.versions = append(s.versions, v)
			s.noteID(subjects.ParseName(v.Subject).Context, v.ID)
		}
		for name, settings := range page.Settings {
			s.settings[subjects.ParseName(name)] = settings
		}
		s.IsPartial = s.IsPartial || page.IsPartial
		maps.Copy(s.NextIDs, page.NextIDs)
	}
	return s
}
