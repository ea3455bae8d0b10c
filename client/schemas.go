package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// Schemas is the cluster's schema registry, over the client's own connection and login.
//
// A subject is a name such as "shop.orders-value", or ":.context:shop.orders-value". The rights on a topic cover its subjects.
// What does not exist gives an error with CodeResourceNotFound.
type Schemas struct{ c *Client }

// Schemas returns the calls of the schema registry.
func (a Admin) Schemas() Schemas { return Schemas(a) }

// Subjects lists the subjects of all contexts that the user may read, and whose names contain a text.
func (s Schemas) Subjects(ctx context.Context, contains string, withDeleted bool) ([]Subject, error) {
	r := adminapi.SubjectsRequest{PageRequest: adminapi.PageRequest{Contains: contains}, Deleted: withDeleted}
	all, err := pages(ctx, s.c, "list subjects", adminapi.ListSubjects, &r, &r.PageRequest)
	return all.Subjects, err
}

// Versions lists the versions of a subject, also the softly deleted ones, the oldest first.
func (s Schemas) Versions(ctx context.Context, subject string) ([]SchemaVersion, error) {
	r := adminapi.VersionsRequest{Subject: subject}
	all, err := pages(ctx, s.c, "list versions", adminapi.ListVersions, &r, &r.PageRequest)
	return all.Versions, err
}

// Version returns a version of a subject. The version 0 is the latest that is not deleted.
func (s Schemas) Version(ctx context.Context, subject string, version uint32) (Schema, error) {
	return ask[Schema](ctx, s.c, "get schema", adminapi.GetSchema, adminapi.SchemaRequest{Subject: subject, Version: version})
}

// ByID returns a version that has an id. Each context has its own ids, so subject is that of the reader, a context, or empty.
func (s Schemas) ByID(ctx context.Context, id uint32, subject string) (Schema, error) {
	if id == 0 {
		subject = "" // Otherwise the request would ask for its latest version.
	}
	return ask[Schema](ctx, s.c, "get schema", adminapi.GetSchema, adminapi.SchemaRequest{Subject: subject, ID: id})
}

// OfTopic returns the schemas with which to encode the records of a topic.
func (s Schemas) OfTopic(ctx context.Context, topic string) (TopicSchemas, error) {
	return ask[TopicSchemas](ctx, s.c, "get the schemas of the topic", adminapi.GetTopicSchemas, adminapi.TopicSchemasRequest{Topic: topic})
}

// OfRecord returns the schema with which to decode a key or a value. Unlike ByID it ignores ids that only the subjects of other
// topics have, because the record may come from the serializer of another registry.
func (s Schemas) OfRecord(ctx context.Context, r RecordSchemaRequest) (RecordSchema, error) {
	return ask[RecordSchema](ctx, s.c, "get the schema of a record", adminapi.FindRecordSchema, adminapi.RecordSchemaRequest(r))
}

// Register adds a version to a subject, or returns the one that has the schema already. It refuses an incompatible schema.
func (s Schemas) Register(ctx context.Context, p SchemaProposal) (SchemaVersion, error) {
	return ask[SchemaVersion](ctx, s.c, "register schema", adminapi.RegisterSchema, proposalOf(p))
}

// Check returns the conflicts for which Register would refuse a schema. They are no error.
func (s Schemas) Check(ctx context.Context, p SchemaProposal) (SchemaCheck, error) {
	return ask[SchemaCheck](ctx, s.c, "check schema", adminapi.CheckSchema, proposalOf(p))
}

func proposalOf(p SchemaProposal) adminapi.SchemaProposal {
	return adminapi.SchemaProposal{
		Subject: p.Subject, Type: p.Type, Text: p.Text, Normalize: p.Normalize, ID: p.ID, Version: p.Version, GUID: p.GUID,
		References: each(p.References, func(r SchemaReference) adminapi.SchemaReference { return adminapi.SchemaReference(r) }),
		Imports:    each(p.Imports, func(i SchemaImport) adminapi.SchemaImport { return adminapi.SchemaImport(i) }),
	}
}

// Delete deletes versions, and returns their numbers.
func (s Schemas) Delete(ctx context.Context, d SchemaDeletion) ([]uint32, error) {
	deleted, err := ask[adminapi.DeletedVersions](ctx, s.c, "delete schemas", adminapi.DeleteSchemas, adminapi.SchemaDeletion(d))
	return deleted.Versions, err
}

// Config returns the settings of a subject, which need not exist, or of a context. The empty name is the default context.
func (s Schemas) Config(ctx context.Context, subject string) (SubjectConfig, error) {
	return ask[SubjectConfig](ctx, s.c, "get the settings of the subject", adminapi.GetSubjectConfig, adminapi.NamedSubject{Subject: subject})
}

// Configure changes the settings of a subject. Those of a context, and the mode IMPORT, need manage_servers.
func (s Schemas) Configure(ctx context.Context, change SubjectChange) error {
	return tell(ctx, s.c, "configure the subject", adminapi.ConfigureSubject, adminapi.SubjectChange(change))
}
