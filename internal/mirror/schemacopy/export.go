package schemacopy

import (
	"maps"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
)

// OfExport returns the registry of a galgo source, from all pages of its export.
func OfExport(pages []adminapi.SchemaExport, o Options) *Source {
	s := newSource(nil, o)
	for _, page := range pages {
		for i := range page.Versions {
			s.versions = append(s.versions, &page.Versions[i])
		}
		for name, settings := range page.Settings {
			s.settings[subjects.ParseName(name)] = settings
		}
		s.IsPartial = s.IsPartial || page.IsPartial
		maps.Copy(s.lastIDs, page.LastIDs)
	}
	return s
}
