package schemasync

import (
	"context"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker/admin"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/creator"
	"galgo/internal/mirror/schemacopy"
)

// target implements schemacopy.Target with the admin calls that galgo schema copy makes.
type target struct {
	creator.Login
	createdAt uint64 // of the mirror, in µs
}

// idsAhead is the least distance between the ids of the source and those that the cluster gives.
const idsAhead = 1_000_000

// clearOf returns an id that the source does not reach, neither during the move nor unseen before it is lost. It depends on the
// time, because the source may be a former standby, which gives such ids too.
func clearOf(last uint32, createdAt uint64) uint32 {
	ahead := max(subjects.IDsLost(0, createdAt), (last/idsAhead+2)*idsAhead) // It is rounded, or each schema would cost another op.
	return min(ahead, last+(subjects.NumberMax-min(last, subjects.NumberMax))/2)
}

// keepClear has the cluster give only ids above those of clearOf.
func (t target) keepClear(ctx context.Context, lastIDs map[string]uint32) error {
	reserved := make(map[string]uint32, len(lastIDs))
	for name, last := range lastIDs {
		reserved[name] = clearOf(last, t.createdAt)
	}
	return schemacopy.Reserve(ctx, t, reserved)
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
