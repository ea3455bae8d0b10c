package schemasync

import (
	"context"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker/admin"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/creator"
)

// target implements schemacopy.Target with the admin calls that galgo schema copy makes.
type target struct {
	creator.Login
	createdAt uint64 // of the mirror, in µs
}

func call[Request, Response any](ctx context.Context, t target, row adminapi.Typed[Request, Response], r Request) (Response, error) {
	t.Begin()
	q := t.QueryNode(ctx, t.Sessionless(t.Who, ""))
	defer q.Done()
	result, err := admin.HandlerOf(row.Call).Serve(admin.Caller{Query: q, Who: t.Who}, &r)
	response, _ := result.(Response)
	return response, err
}

// Subjects includes those that the creator may not read, because they too keep the copy from changing their context's settings.
func (t target) Subjects(context.Context) (names []string, _ error) {
	for s := range t.View().Registry().SubjectsFrom(subjects.Name{}, subjects.WithDeleted) {
		names = append(names, s.Name.String())
	}
	return names, nil
}

func (t target) Versions(ctx context.Context, subject string) (all []adminapi.SchemaVersion, _ error) {
	for r := (adminapi.VersionsRequest{Subject: subject}); ; {
		page, err := call(ctx, t, adminapi.ListVersions, r)
		if all, r.After = append(all, page.Versions...), page.Next; err != nil || r.After == "" {
			return all, err
		}
	}
}

func (t target) ByID(ctx context.Context, id uint32, subject string) (adminapi.Schema, error) {
	return call(ctx, t, adminapi.GetSchema, adminapi.SchemaRequest{ID: id, Subject: subject})
}

func (t target) Config(ctx context.Context, subject string) (adminapi.SubjectConfig, error) {
	return call(ctx, t, adminapi.GetSubjectConfig, adminapi.NamedSubject{Subject: subject})
}

func (t target) Configure(ctx context.Context, change adminapi.SubjectChange) error {
	if change.LastID != 0 && change.LastID <= t.View().Registry().LastID(subjects.ParseName(change.Subject).Context) {
		change.LastID = 0 // It would be an op and an audit record for nothing.
	}
	_, err := call(ctx, t, adminapi.ConfigureSubject, change)
	return err
}

func (t target) Import(ctx context.Context, v *adminapi.Schema) error {
	_, err := call(ctx, t, adminapi.RegisterSchema, adminapi.SchemaProposal{Subject: v.Subject, Type: v.Type, Text: v.Text, References: v.References, ID: v.ID, Version: v.Version, GUID: v.GUID})
	return err
}

func (t target) Delete(ctx context.Context, d adminapi.SchemaDeletion) error {
	_, err := call(ctx, t, adminapi.DeleteSchemas, d)
	return err
}

func (target) InDoubt(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code == galgo.CodeTransientNotCommitted
}
