package schemacopy

import (
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
)

// OfExport returns the registry of a galgo source, from all pages of its export. The ids that it has only reserved do not
// count, or two clusters that follow each other would reserve all there are.
func OfExport(pages []adminapi.SchemaExport, o Options) *Source {
	s := newSource(nil, o)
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
	}
	return s
}
