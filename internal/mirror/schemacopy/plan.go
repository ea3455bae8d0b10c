package schemacopy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/subjects"
)

// Plan is what makes the cluster's registry include a source.
type Plan struct {
	Conflicts []Note // The changes leave these out, and all that refers to them.
	Warnings  []string
	Present   int // versions that the cluster has

	Add       []*adminapi.Schema // each after those that it refers to
	Delete    []*adminapi.Schema // softly; in the same order
	Configure []adminapi.SubjectChange
}

// IsEmpty reports whether the cluster has all of the source.
func (p *Plan) IsEmpty() bool { return len(p.Conflicts) == 0 && !p.HasChanges() }

// HasChanges reports whether Apply would do anything.
func (p *Plan) HasChanges() bool { return len(p.Add)+len(p.Delete)+len(p.Configure) > 0 }

// numbered is a version of a subject, or an id of a context.
type numbered struct {
	name   subjects.Name
	number uint32
}

func keyOf(v adminapi.SchemaVersion) numbered {
	return numbered{subjects.ParseName(v.Subject), v.Version}
}

type planner struct {
	Plan
	source *Source
	target Target

	versions map[numbered]*adminapi.Schema
	usable   map[*adminapi.Schema]bool // false while its references are visited, and after a conflict
	unparsed map[*adminapi.Schema]error
	ordered  []*adminapi.Schema
	// conflictAt has the index in Conflicts of each version whose number has another id in the cluster.
	conflictAt map[*adminapi.Schema]int

	// These are the cluster's.
	configs  map[subjects.Name]adminapi.SubjectConfig
	existing map[numbered]adminapi.SchemaVersion
	ids      map[numbered]adminapi.Schema // with those that the plan adds
	shared   map[string]bool              // contexts with subjects that the source does not have
}

// Compare changes nothing in the cluster.
func Compare(ctx context.Context, source *Source, target Target) (*Plan, error) {
	p := &planner{
		source: source, target: target, versions: map[numbered]*adminapi.Schema{}, usable: map[*adminapi.Schema]bool{}, unparsed: map[*adminapi.Schema]error{},
		configs: map[subjects.Name]adminapi.SubjectConfig{}, existing: map[numbered]adminapi.SchemaVersion{}, ids: map[numbered]adminapi.Schema{}, shared: map[string]bool{},
		conflictAt: map[*adminapi.Schema]int{},
	}
	for _, v := range source.versions {
		p.versions[keyOf(v.SchemaVersion)] = v
	}
	for _, v := range source.versions {
		p.visit(v)
	}
	if err := p.readTarget(ctx); err != nil {
		return nil, err
	}
	for _, v := range p.ordered {
		if err := p.compare(ctx, v); err != nil {
			return nil, err
		}
	}
	for _, n := range slices.SortedFunc(maps.Keys(p.configs), func(a, b subjects.Name) int { return cmp.Compare(a.String(), b.String()) }) {
		p.compareSettings(n)
	}
	p.Conflicts, p.Warnings = slices.Compact(p.Conflicts), append(p.Warnings, source.warnings...)
	return &p.Plan, nil
}

func (p *planner) conflict(v *adminapi.Schema, format string, args ...any) {
	p.usable[v], p.Conflicts = false, append(p.Conflicts, Note{Subject: v.Subject, Text: describe(v.SchemaVersion) + ": " + fmt.Sprintf(format, args...)})
}

// referred returns nil if the source lacks the version.
func (p *planner) referred(by *adminapi.Schema, r adminapi.SchemaReference) *adminapi.Schema {
	return p.versions[referredBy(by, r)]
}

func referredBy(by *adminapi.Schema, r adminapi.SchemaReference) numbered {
	return numbered{subjects.NameIn(subjects.ParseName(by.Subject).Context, r.Subject), r.Version}
}

// sourcesOf returns the texts of a version, whose Imports may have duplicates, and removes those.
func sourcesOf(v *adminapi.Schema) (sources []payload.Source, _ error) {
	all := v.Imports
	v.Imports = nil
	for _, each := range all {
		if !slices.ContainsFunc(sources, func(s payload.Source) bool { return s.Name == each.Name }) {
			v.Imports, sources = append(v.Imports, each), append(sources, payload.Source(each))
		}
	}
	sources = append(sources, payload.Source{Text: v.Text})
	_, err := subjects.ParseType(v.Type)
	return sources, cmp.Or(err, payload.CheckSources(sources))
}

// visit checks a version after its references, and gives it the text that the cluster would store.
func (p *planner) visit(v *adminapi.Schema) (usable bool) {
	if usable, seen := p.usable[v]; seen {
		return usable
	}
	p.usable[v], v.Imports = false, nil
	name := subjects.ParseName(v.Subject)
	for _, r := range v.References {
		switch needed := p.referred(v, r); {
		case needed == nil || !p.visit(needed) || needed.Type != v.Type:
			p.conflict(v, "it refers to version %d of subject %q, which is missing, excluded or unusable", r.Version, r.Subject)
			return false
		case needed.Deleted && !v.Deleted:
			p.conflict(v, "it refers to version %d of subject %q, which is deleted", r.Version, r.Subject)
			return false
		default:
			v.Imports = append(append(v.Imports, needed.Imports...), adminapi.SchemaImport{Name: r.Name, Text: needed.Text})
		}
	}
	sources, err := sourcesOf(v)
	if _, isGUID := subjects.ParseHash(v.GUID); min(v.ID, v.Version) == 0 || max(v.ID, v.Version) > subjects.NumberMax || v.GUID != "" && !isGUID {
		err = fmt.Errorf("it has the id %d and the GUID %.40q; want numbers from 1 to %d, and a UUID", v.ID, v.GUID, subjects.NumberMax)
	}
	if err = cmp.Or(name.CheckSubject(), err); err != nil {
		p.conflict(v, "%v", err)
		return false
	}
	parsed, err := payload.Parse(payload.FormatOf(v.Type), sources)
	if p.unparsed[v] = err; err == nil {
		v.Text = parsed.Canonical()
	}
	p.usable[v], p.ordered = true, append(p.ordered, v)
	return true
}

func (p *planner) readTarget(ctx context.Context) error {
	all, err := p.target.Subjects(ctx)
	if err != nil {
		return err
	}
	compared := map[subjects.Name]bool{} // An addition concerns only the subjects of its versions.
	for key := range p.versions {
		compared[key.name], compared[subjects.Name{Context: key.name.Context}] = true, true
	}
	for _, s := range all {
		n := subjects.ParseName(s)
		original := n
		if p.source.options.StandIns {
			original.Subject = strings.TrimSuffix(n.Subject, subjects.StandInSuffix)
		}
		if !p.source.HasSubject(n) && !p.source.HasSubject(original) {
			p.shared[n.Context] = true
		}
		if !compared[n] && !compared[original] {
			continue
		}
		versions, err := p.target.Versions(ctx, s)
		if err != nil {
			return err
		}
		for _, v := range versions {
			p.existing[keyOf(v)] = v
		}
	}
	for n := range p.source.settings {
		if n.Check() != nil || p.source.IsAddition && !compared[n] { // visit has named an invalid one.
			continue
		}
		if p.configs[n], err = p.target.Config(ctx, n.String()); err != nil {
			return err
		}
	}
	return nil
}

// holderOfID returns the schema that has the id of a version. If there is none, that is the version from now on.
func (p *planner) holderOfID(ctx context.Context, v *adminapi.Schema) (holder adminapi.Schema, err error) {
	id := numbered{subjects.Name{Context: subjects.ParseName(v.Subject).Context}, v.ID}
	if holder, known := p.ids[id]; known {
		return holder, nil
	}
	holder, err = p.target.ByID(ctx, v.ID, id.name.String())
	if isNotFound(err) {
		holder, err = *v, nil
	}
	holder.Imports = nil
	p.ids[id] = holder
	return holder, err
}

func (p *planner) compare(ctx context.Context, v *adminapi.Schema) error {
	holder, err := p.holderOfID(ctx, v)
	key := keyOf(v.SchemaVersion)
	has, exists := p.existing[key]
	switch {
	case err != nil:
		return err
	case holder.Type != v.Type || holder.Text != v.Text || !slices.Equal(holder.References, v.References):
		p.conflict(v, "its id %d belongs to another schema, %s", v.ID, describe(holder.SchemaVersion))
		p.Conflicts[len(p.Conflicts)-1].Undecodable = true
	case v.GUID != "" && holder.GUID != v.GUID:
		p.conflict(v, "its id %d has the GUID %s in the cluster, and %s in the source", v.ID, holder.GUID, v.GUID)
	case exists && has.ID != v.ID:
		p.conflict(v, "it has the id %d in the cluster, and %d in the source", has.ID, v.ID)
		note := &p.Conflicts[len(p.Conflicts)-1]
		note.HasStandIn = p.addStandIn(v)
		note.Undecodable = !note.HasStandIn
		p.conflictAt[v] = len(p.Conflicts) - 1
	case has.Deleted && !v.Deleted:
		p.conflict(v, "it is deleted in the cluster, but not in the source")
	case p.lacksReference(v):
		p.conflict(v, "it refers to a version that cannot be copied")
		p.Conflicts[len(p.Conflicts)-1].Undecodable = !exists
	case exists:
		p.Present++
	case !p.demandWritable(key.name):
		p.usable[v], p.Conflicts[len(p.Conflicts)-1].Undecodable = false, true
	default:
		p.Add = append(p.Add, v)
		if err := p.unparsed[v]; err != nil {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s is copied as it is, for clients; galgo itself cannot use it to encode, decode or check: %v", describe(v.SchemaVersion), err))
		}
	}
	if !p.usable[v] && p.Conflicts[len(p.Conflicts)-1].Undecodable {
		p.blameReferences(v)
	}
	if v.Deleted && !has.Deleted && p.usable[v] && p.demandWritable(key.name) {
		p.Delete = append(p.Delete, v)
	}
	return p.warnIfHidden(ctx, v, key.name)
}

// blameReferences is for a version that cannot be decoded. It needs its references under their own names, and no stand-in does for them.
func (p *planner) blameReferences(v *adminapi.Schema) {
	for _, r := range v.References {
		at, isKeptOut := p.conflictAt[p.referred(v, r)]
		if isKeptOut {
			p.Conflicts[at].Undecodable = true
		}
	}
}

func (p *planner) lacksReference(v *adminapi.Schema) bool {
	return slices.ContainsFunc(v.References, func(r adminapi.SchemaReference) bool { return !p.usable[p.referred(v, r)] })
}

// StandInOf returns the version that gives an id its meaning in place of another. As in a restore, it has the id as its number, and is
// to be deleted softly.
func StandInOf(v *adminapi.Schema) *adminapi.Schema {
	standIn := *v
	standIn.Subject, standIn.Version = v.Subject+subjects.StandInSuffix, v.ID
	return &standIn
}

// addStandIn reports whether the id of a version gets its meaning without that version. In another context than the default one, a
// reader finds an id only by the subject itself.
func (p *planner) addStandIn(v *adminapi.Schema) bool {
	standIn, n := StandInOf(v), subjects.ParseName(v.Subject)
	key := keyOf(standIn.SchemaVersion)
	has, exists := p.existing[key]
	switch {
	case !p.source.options.StandIns, n.Context != "", key.name.Check() != nil, p.lacksReference(v):
		return false
	case exists && has.ID != v.ID, p.isReadOnly(n), p.isReadOnly(subjects.Name{}):
		return false
	}
	if !exists {
		p.existing[key], p.Add = standIn.SchemaVersion, append(p.Add, standIn)
	}
	if !has.Deleted && !slices.ContainsFunc(p.Delete, func(d *adminapi.Schema) bool { return keyOf(d.SchemaVersion) == key }) {
		p.Delete = append(p.Delete, standIn)
	}
	return true
}

// warnIfHidden finds a version that is moved out of the default context, in which its subject has its id for another schema.
func (p *planner) warnIfHidden(ctx context.Context, v *adminapi.Schema, n subjects.Name) error {
	if n.Context == "" || n.Context != p.source.options.Context {
		return nil
	}
	switch meant, err := p.target.ByID(ctx, v.ID, n.Subject); {
	case isNotFound(err):
	case err != nil:
		return err
	case meant.Subject == n.Subject && meant.Text != v.Text:
		p.Warnings = append(p.Warnings, fmt.Sprintf("subject %q has the id %d for another schema than the source, so readers that name no context will misread the source's records; "+
			"delete that version permanently", n.Subject, v.ID))
	}
	return nil
}

func isNotFound(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code == galgo.CodeResourceNotFound
}

func (p *planner) isReadOnly(n subjects.Name) bool {
	return strings.HasPrefix(p.configs[n].Effective.Mode, subjects.ReadOnly.String())
}

func (p *planner) demandWritable(n subjects.Name) bool {
	if p.isReadOnly(n) {
		mode := p.configs[n].Effective.Mode
		p.Conflicts = append(p.Conflicts, Note{Subject: n.String(), Text: fmt.Sprintf("%s is in the mode %s; see galgo schema mode", n.Describe(), mode)})
		return false
	}
	return true
}

// compareSettings leaves a context alone that has other subjects too. The copied ones then get its settings as their own.
func (p *planner) compareSettings(n subjects.Name) {
	wanted, config := p.source.settings[n], p.configs[n]
	if importing := config.Own.Mode == subjects.Import.String(); importing && p.source.options.EndImports && n.Subject != "" {
		p.Configure = append(p.Configure, adminapi.SubjectChange{Subject: n.String(), Mode: "inherit"})
	} else if importing {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s is in the mode IMPORT, in which serializers cannot register; see galgo schema mode", n.Describe()))
	}
	var inherited adminapi.SubjectSettings
	if isContext := n.Subject == ""; isContext != p.shared[n.Context] {
		inherited = p.source.settings[subjects.Name{Context: n.Context}]
	}
	if n.Subject == "" {
		wanted = adminapi.SubjectSettings{}
	}
	needed := func(wanted, own, inherited, effective string) string {
		switch {
		case wanted != "" && wanted != own:
			return wanted
		case wanted == "" && inherited != effective:
			return inherited
		}
		return ""
	}
	change := adminapi.SubjectChange{
		Subject:            n.String(),
		Compatibility:      needed(wanted.Compatibility, config.Own.Compatibility, inherited.Compatibility, config.Effective.Compatibility),
		Normalize:          needed(wanted.Normalize, config.Own.Normalize, inherited.Normalize, config.Effective.Normalize),
		ValidateNewSchemas: needed(wanted.ValidateNewSchemas, config.Own.ValidateNewSchemas, inherited.ValidateNewSchemas, config.Effective.ValidateNewSchemas),
	}
	if _, err := subjects.ParseCompatibility(change.Compatibility); err != nil && change.Compatibility != "" {
		p.Conflicts = append(p.Conflicts, Note{Subject: n.String(), Text: fmt.Sprintf("%s: %v", n.Describe(), err)})
	} else if change.Compatibility+change.Normalize+change.ValidateNewSchemas != "" && p.demandWritable(n) {
		p.Configure = append(p.Configure, change)
	}
}
