// Package schemacopy copies a registry with Confluent's API into the cluster's, with its ids. It reads all of the source, compares
// that with the cluster, and plans what does not conflict. It serves galgo schema copy and mirrors.
package schemacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
	"galgo/internal/sys/clock"
)

// API is the part of payload.RegistryAPI that reads a source. It is safe for concurrent use.
type API interface {
	Get(ctx context.Context, path string, query url.Values, into any) (found bool, _ error)
}

// readsMax is how many subjects are read at a time.
const readsMax = 4

// Note is about a subject or a context, which its text names.
type Note struct {
	Subject, Text string
	Undecodable   bool // its records are, because something in the cluster keeps it out
	HasStandIn    bool // the version is kept out, but its id is not; see Options.StandIns
}

// Options choose what is copied, and where to.
type Options struct {
	Context string   // takes the place of the source's default context
	Exclude []string // subjects, as the source names them
	// EndImports takes the source's subjects out of the mode IMPORT, in which a crash during Apply leaves one.
	EndImports bool
	// StandIns copies a version whose number has another id in the cluster into the subject with subjects.StandInSuffix, so that
	// its records can be decoded.
	StandIns bool
}

// Source is the content of a registry, under the names that it will have in the cluster.
type Source struct {
	// Unsupported names the rules, metadata and settings that a copy would lose.
	Unsupported []Note
	// These are as in adminapi.SchemaExport.
	IsPartial, IsAddition bool
	NextIDs               map[string]uint32
	warnings              []string

	versions []*adminapi.Schema
	lastIDs  map[string]uint32                          // by context, with those of excluded subjects
	settings map[subjects.Name]adminapi.SubjectSettings // the own ones of each subject, and the effective ones of each context
	// isDeleted has each version that this read of the API or a former one has found.
	isDeleted map[numbered]bool

	api     API
	options Options
}

func newSource(api API, o Options) *Source {
	return &Source{
		api: api, options: o, NextIDs: map[string]uint32{}, lastIDs: map[string]uint32{},
		settings: map[subjects.Name]adminapi.SubjectSettings{}, isDeleted: map[numbered]bool{},
	}
}

// LastIDs returns the highest id of each context.
func (s *Source) LastIDs() map[string]uint32 { return maps.Clone(s.lastIDs) }

// Read reads a whole registry.
func Read(ctx context.Context, api API, o Options) (*Source, error) {
	s := newSource(api, o)
	names, err := s.listSubjects(ctx)
	if err != nil {
		return nil, err
	}
	for _, excluded := range o.Exclude {
		if !slices.Contains(names, subjects.ParseName(excluded).String()) {
			return nil, fmt.Errorf("it has no subject %q to exclude", excluded)
		}
	}
	if err := s.readSettings(ctx, subjects.Name{}); err != nil {
		return nil, err
	}
	parts := make([]*Source, len(names))
	group, reading := clock.NewGroup(ctx, clock.System{}, readsMax)
	for i, text := range names {
		group.Go(func() error {
			parts[i] = newSource(api, o)
			if slices.ContainsFunc(o.Exclude, func(excluded string) bool { return subjects.ParseName(excluded).String() == text }) {
				parts[i].readIDsOnly(reading, subjects.ParseName(text))
				return nil
			}
			return parts[i].readSubject(reading, subjects.ParseName(text))
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	for i, part := range parts {
		if s.merge(part); len(part.versions) == 0 {
			continue
		}
		if err := s.readSettings(ctx, subjects.Name{Context: subjects.ParseName(names[i]).Context}); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (s *Source) merge(part *Source) {
	s.Unsupported, s.warnings, s.versions = append(s.Unsupported, part.Unsupported...), append(s.warnings, part.warnings...), append(s.versions, part.versions...)
	maps.Copy(s.settings, part.settings)
	maps.Copy(s.isDeleted, part.isDeleted)
	for context, id := range part.lastIDs {
		s.lastIDs[context] = max(s.lastIDs[context], id)
	}
}

// readIDsOnly reads an excluded subject, whose records still have its ids. It may be excluded because it cannot be read.
func (s *Source) readIDsOnly(ctx context.Context, n subjects.Name) {
	apart := newSource(s.api, s.options)
	apart.lastIDs = s.lastIDs
	if err := apart.readSubject(ctx, n); err != nil {
		s.warnings = append(s.warnings, fmt.Sprintf("the ids of subject %q are unknown, so the cluster may give them to other schemas: %v", n, err))
	}
}

// noteID also counts an id for the default context if it is moved out of that, because producers go on there.
func (s *Source) noteID(context string, id uint32) {
	if s.lastIDs[context] = max(s.lastIDs[context], id); context == s.options.Context {
		s.lastIDs[""] = s.lastIDs[context]
	}
}

// list reads pages until one has nothing new, because some registries limit a list and others ignore the offset.
func list[T cmp.Ordered](ctx context.Context, api API, path string, query url.Values) (_ []T, found bool, _ error) {
	const pageMin = 100 // No registry's limit is lower.
	all := map[T]bool{}
	for offset := 0; ; query.Set("offset", strconv.Itoa(offset)) {
		var page []T
		found, err := api.Get(ctx, path, query, &page)
		before := len(all)
		for _, each := range page {
			all[each] = true
		}
		if offset += len(page); err != nil || len(all) == before || len(page) < pageMin {
			return slices.Sorted(maps.Keys(all)), found || before > 0, err
		}
	}
}

func (s *Source) listSubjects(ctx context.Context) ([]string, error) {
	names, found, err := list[string](ctx, s.api, "/subjects", url.Values{"deleted": {"true"}})
	if err != nil || !found {
		return nil, cmp.Or(err, errors.New("GET /subjects has the status 404; give the URL at which Confluent's API begins"))
	}
	contexts, _, err := list[string](ctx, s.api, "/contexts", url.Values{})
	if err != nil {
		return nil, err
	}
	for _, each := range contexts {
		context := subjects.Name{Context: strings.TrimPrefix(strings.Trim(each, ":"), ".")}
		if context.Context == "" || context == subjects.Global {
			continue
		}
		more, _, err := list[string](ctx, s.api, "/subjects", url.Values{"deleted": {"true"}, "subjectPrefix": {context.String()}})
		if err != nil {
			return nil, err
		}
		for _, name := range more {
			names = append(names, subjects.NameIn(context.Context, name).String())
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (s *Source) renamed(n subjects.Name) subjects.Name {
	n.Context = cmp.Or(n.Context, s.options.Context)
	return n
}

func pathOf(n subjects.Name) string { return "/subjects/" + url.PathEscape(n.String()) + "/versions" }

// readSubject leaves out the versions that a former read has found as they are.
func (s *Source) readSubject(ctx context.Context, n subjects.Name) error {
	if n.Context != "" && n.Context == s.options.Context {
		return fmt.Errorf("it has a context %q itself; choose another one for its default context", n.Context)
	}
	path := pathOf(n)
	all, _, err := list[uint32](ctx, s.api, path, url.Values{"deleted": {"true"}})
	if err != nil || len(all) == 0 {
		return cmp.Or(err, fmt.Errorf("it lists the subject %q, but no version of it; try again, or exclude it", n))
	}
	live, _, err := list[uint32](ctx, s.api, path, url.Values{})
	for i := 0; i < len(all) && err == nil; i++ {
		_, isLive := slices.BinarySearch(live, all[i])
		v := adminapi.SchemaVersion{Subject: s.renamed(n).String(), Version: all[i], Deleted: !isLive}
		if !s.HasVersion(v) || s.isDeleted[keyOf(v)] != v.Deleted {
			err = s.readVersion(ctx, path, v)
		}
	}
	if err != nil {
		return err
	}
	return s.readSettings(ctx, n)
}

func (s *Source) readVersion(ctx context.Context, path string, v adminapi.SchemaVersion) error {
	var got struct {
		ID                       uint32
		GUID, SchemaType, Schema string
		References               []adminapi.SchemaReference
		RuleSet, Metadata        any
	}
	found, err := s.api.Get(ctx, fmt.Sprint(path, "/", v.Version), url.Values{"deleted": {"true"}}, &got)
	if err != nil || !found {
		return cmp.Or(err, fmt.Errorf("it lists %s, but does not serve it; try again", describe(v)))
	}
	v.ID, v.GUID, v.Type = got.ID, strings.ToLower(got.GUID), strings.ToUpper(cmp.Or(got.SchemaType, subjects.Avro.String()))
	for i, r := range got.References {
		if strings.HasPrefix(r.Subject, ":.:") && s.options.Context != "" {
			got.References[i].Subject = s.renamed(subjects.ParseName(r.Subject)).String()
		}
	}
	s.noteID(subjects.ParseName(v.Subject).Context, v.ID)
	s.noteUnsupported(v.Subject, describe(v), map[string]any{"ruleSet": got.RuleSet, "metadata": got.Metadata})
	s.versions = append(s.versions, &adminapi.Schema{SchemaVersion: v, Text: got.Schema, References: got.References})
	s.isDeleted[keyOf(v)] = v.Deleted
	return nil
}

func describe(v adminapi.SchemaVersion) string {
	return fmt.Sprintf("version %d of subject %q", v.Version, v.Subject)
}

func (s *Source) readSettings(ctx context.Context, n subjects.Name) error {
	if _, known := s.settings[s.renamed(n)]; known {
		return nil
	}
	var config map[string]any
	path := strings.TrimSuffix("/config/"+url.PathEscape(n.String()), "/")
	if _, err := s.api.Get(ctx, path, url.Values{"defaultToGlobal": {fmt.Sprint(n.Subject == "")}}, &config); err != nil {
		return err
	}
	take := func(name string) string {
		value := config[name]
		if delete(config, name); value == nil {
			return ""
		}
		return fmt.Sprint(value)
	}
	s.settings[s.renamed(n)] = adminapi.SubjectSettings{
		Compatibility: strings.ToUpper(cmp.Or(take("compatibilityLevel"), take("compatibility"))), Normalize: take("normalize"), ValidateNewSchemas: take("validateNewSchemas"),
	}
	s.noteUnsupported(n.String(), "the config of "+n.Describe(), config)
	return nil
}

func (s *Source) noteUnsupported(subject, owner string, members map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if isSet(members[name]) {
			s.Unsupported = append(s.Unsupported, Note{Subject: subject, Text: fmt.Sprintf("%s has %q", owner, name)})
		}
	}
}

func isSet(value any) bool {
	switch value := value.(type) {
	case map[string]any:
		return slices.ContainsFunc(slices.Collect(maps.Values(value)), isSet)
	case []any:
		return len(value) > 0
	}
	return value != nil && value != false && value != ""
}
