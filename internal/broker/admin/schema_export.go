package admin

import (
	"context"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/schemas"
	"galgo/internal/metadata"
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
	page.Settings, page.LastIDs = map[string]adminapi.SubjectSettings{}, map[string]uint32{}
	addContext(&page, registry, "")
	first, bytes := subjects.ParseName(r.Subject), 0
	for s := range registry.Table().SubjectsFrom(first, subjects.WithDeleted) {
		if s.Name != first {
			r.Version = 0
		}
		for v := range registry.Table().Versions(s.Name, r.Version, subjects.WithDeleted) {
			e, refusal := registry.Version(s.Name, v.Number, subjects.WithDeleted)
			switch {
			case refusal != nil && isOfUnreadTopic(c.View(), who, s.Name):
			case refusal != nil:
				page.Hidden++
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

// isOfUnreadTopic reports whether a subject that a user may not read is kept from it only with the records of a topic.
func isOfUnreadTopic(view *metadata.View, who *authn.Identity, subject subjects.Name) bool {
	name, hasTopic := subject.Topic()
	stream, topic, isLegal := topicname.Split(name)
	if !hasTopic || !isLegal {
		return false
	}
	t, err := view.Topic(galgo.NamedID(stream), galgo.NamedID(topic))
	return err == nil && !view.Allows(who.Actor, metadata.RulePoll, t.Stream, t.ID)
}

func addVersion(page *adminapi.SchemaExport, registry *schemas.Caller, e schemas.Entry) {
	page.Versions = append(page.Versions, *textRowOf(e))
	own, _, _ := registry.Settings(e.Name) // A user who may read only this version, as a reference, sees none.
	page.Settings[e.Name.String()] = settingsRowOf(own)
	addContext(page, registry, e.Name.Context)
}

func addContext(page *adminapi.SchemaExport, registry *schemas.Caller, name string) {
	context := subjects.Name{Context: name}
	page.Settings[context.String()], page.LastIDs[name] = settingsRowOf(registry.Table().Settings(context)), registry.Table().LastID(name)
}
