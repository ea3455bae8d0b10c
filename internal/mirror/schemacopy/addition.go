package schemacopy

import (
	"context"
	"maps"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
)

// An addition is a Source with only the versions that are newer than a former one, and those that they refer to. It has the
// settings of all subjects, so Compare still knows which of the cluster's subjects are its own.

func (s *Source) newAddition(api API) *Source {
	added := newSource(api, s.options)
	added.IsAddition = true
	added.lastIDs, added.settings, added.isDeleted = maps.Clone(s.lastIDs), maps.Clone(s.settings), maps.Clone(s.isDeleted)
	return added
}

// Versions returns all that were read.
func (s *Source) Versions() []*adminapi.Schema { return s.versions }

// DropVersions frees the texts. The source is then of use only as the former one of an addition.
func (s *Source) DropVersions() { s.versions = nil }

// HasSubject reports whether this read or a former one has found a subject.
func (s *Source) HasSubject(n subjects.Name) bool {
	_, found := s.settings[n]
	return found && n.Subject != ""
}

// HasVersion is HasSubject for a version. It is false for an export.
func (s *Source) HasVersion(v adminapi.SchemaVersion) bool {
	_, found := s.isDeleted[keyOf(v)]
	return found
}

// ReadAddition reads the new subjects, and the new versions of some others. If it finds that a subject is gone, or that the default
// context has other settings, it reads all. The options must neither move nor exclude a subject.
func (s *Source) ReadAddition(ctx context.Context, api API, grown []string) (*Source, error) {
	added := s.newAddition(api)
	delete(added.settings, subjects.Name{})
	err := added.readSettings(ctx, subjects.Name{})
	if err != nil {
		return nil, err
	}
	names, err := added.listSubjects(ctx)
	if err != nil {
		return nil, err
	}
	if added.settings[subjects.Name{}] != s.settings[subjects.Name{}] || s.hasSubjectsBeyond(names) {
		return Read(ctx, api, s.options)
	}
	for _, name := range names {
		n := subjects.ParseName(name)
		if s.HasSubject(n) && !slices.Contains(grown, name) {
			continue
		}
		err = added.readSubject(ctx, n)
		if err == nil {
			err = added.readSettings(ctx, subjects.Name{Context: n.Context})
		}
		if err != nil {
			return nil, err
		}
	}
	return added, added.readReferred(ctx)
}

func (s *Source) hasSubjectsBeyond(sorted []string) bool {
	for n := range s.settings {
		_, found := slices.BinarySearch(sorted, n.String())
		if !found && n.Subject != "" {
			return true
		}
	}
	return false
}

// readReferred adds the older versions that the new ones need.
func (s *Source) readReferred(ctx context.Context) error {
	has := map[numbered]bool{}
	for _, v := range s.versions {
		has[keyOf(v.SchemaVersion)] = true
	}
	for i := 0; i < len(s.versions); i++ {
		for _, r := range s.versions[i].References {
			key := referredBy(s.versions[i], r)
			if has[key] || !s.HasSubject(key.name) {
				continue
			}
			has[key] = true
			err := s.readVersion(ctx, pathOf(key.name), adminapi.SchemaVersion{Subject: key.name.String(), Version: key.number, Deleted: s.isDeleted[key]})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
