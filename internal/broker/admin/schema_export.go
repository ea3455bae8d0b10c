package admin

import (
	"context"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/schemas"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
)

// SchemaExportBytes is the size of a page, apart from its last version.
const SchemaExportBytes = 1 << 20

// ExportSchemas serves the mirrors of other clusters.
func ExportSchemas(ctx context.Context, c *broker.Conn, who *authn.Identity, r adminapi.SchemaExportRequest) adminapi.SchemaExport {
	rights, registry := c.View().PermissionsOp(), c.Schemas(ctx, who) // The rights are not newer than those that the page is read with.
	err := registry.Refresh()
	if err != nil {
		return adminapi.SchemaExport{Error: err.Error()}
	}
	revision := max(rights, registry.Table().ChangedOp())
	if r.OnlyRevision {
		return adminapi.SchemaExport{Revision: revision}
	}
	page := newExportPage(registry)
	page.IsAddition = page.addNew(r.Since)
	if !page.IsAddition {
		page = newExportPage(registry)
		page.addFrom(subjects.ParseName(r.Subject), r.Version)
	}
	page.Revision, page.Mark = revision, registry.Mark()
	return page.SchemaExport
}

type exportPage struct {
	adminapi.SchemaExport
	registry *schemas.Caller
	bytes    int
}

func newExportPage(registry *schemas.Caller) *exportPage {
	p := &exportPage{registry: registry}
	p.Settings, p.NextIDs = map[string]adminapi.SubjectSettings{}, map[string]uint32{}
	p.IsPartial = !registry.MayReadSubject(policy.Wildcard)
	p.addContext("")
	return p
}

// addNew returns false if more has changed than that versions were added, or if those need more than a page.
func (p *exportPage) addNew(mark string) bool {
	added, ok := p.registry.AddedSince(mark)
	if !ok {
		return false
	}
	table, seen := p.registry.Table(), map[*subjects.Version]bool{}
	for left := slices.Collect(added); len(left) > 0; left = left[1:] {
		v := left[0]
		if seen[v] {
			continue
		}
		if !p.add(v) {
			return false
		}
		seen[v] = true
		s := table.SchemaOf(v)
		for _, r := range s.References {
			left = append(left, table.Target(s, r))
		}
	}
	return true
}

func (p *exportPage) addFrom(first subjects.Name, number uint32) {
	for s := range p.registry.Table().SubjectsFrom(first, subjects.WithDeleted) {
		if s.Name != first {
			number = 0
		}
		for v := range p.registry.Table().Versions(s.Name, number, subjects.WithDeleted) {
			if !p.add(v) {
				p.Next = &adminapi.SchemaExportRequest{Subject: s.Name.String(), Version: v.Number}
				return
			}
		}
	}
}

// add returns false if the page is full.
func (p *exportPage) add(v *subjects.Version) bool {
	e, refusal := p.registry.Version(v.Name, v.Number, subjects.WithDeleted)
	if refusal != nil {
		p.IsPartial = true
		return true
	}
	if p.bytes >= SchemaExportBytes {
		return false
	}
	p.Versions, p.bytes = append(p.Versions, *textRowOf(e)), p.bytes+versionRowSize+len(e.Schema.Text)
	own, _, _ := p.registry.Settings(e.Name) // A user who may read only this version, as a reference, sees none.
	p.Settings[e.Name.String()] = settingsRowOf(own)
	p.addContext(e.Name.Context)
	return true
}

func (p *exportPage) addContext(name string) {
	table, context := p.registry.Table(), subjects.Name{Context: name}
	p.Settings[context.String()], p.NextIDs[name] = settingsRowOf(table.Settings(context)), table.LastID(name)+1
}
