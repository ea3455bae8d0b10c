package admin

import (
	"context"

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
	page := adminapi.SchemaExport{Revision: max(rights, registry.Table().ChangedOp())}
	if r.OnlyRevision {
		return page
	}
	page.Settings = map[string]adminapi.SubjectSettings{}
	page.IsPartial = !registry.MayReadSubject(policy.Wildcard)
	addContext(&page, registry, "")
	first, bytes := subjects.ParseName(r.Subject), 0
	for s := range registry.Table().SubjectsFrom(first, subjects.WithDeleted) {
		if s.Name != first {
			r.Version = 0
		}
		for v := range registry.Table().Versions(s.Name, r.Version, subjects.WithDeleted) {
			e, refusal := registry.Version(s.Name, v.Number, subjects.WithDeleted)
			switch {
			case refusal != nil:
				page.IsPartial = true
			case bytes >= SchemaExportBytes:
				page.Next = &adminapi.SchemaExportRequest{Subject: s.Name.String(), Version: v.Number}
				return page
			default:
				addVersion(&page, registry, e)
				bytes += versionRowSize + len(e.Schema.Text)
			}
		}
	}
	return page
}

func addVersion(page *adminapi.SchemaExport, registry *schemas.Caller, e schemas.Entry) {
	page.Versions = append(page.Versions, *textRowOf(e))
	own, _, _ := registry.Settings(e.Name) // A user who may read only this version, as a reference, sees none.
	page.Settings[e.Name.String()] = settingsRowOf(own)
	addContext(page, registry, e.Name.Context)
}

func addContext(page *adminapi.SchemaExport, registry *schemas.Caller, name string) {
	context := subjects.Name{Context: name}
	page.Settings[context.String()] = settingsRowOf(registry.Table().Settings(context))
}
