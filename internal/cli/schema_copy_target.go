package cli

import (
	"context"

	"galgo/client"
	"galgo/internal/api/adminapi"
)

// schemaTarget implements schemacopy.Target, which has the server's types because mirrors use it too.
type schemaTarget struct{ registry client.Schemas }

func (t schemaTarget) Subjects(ctx context.Context) (names []string, _ error) {
	all, err := t.registry.Subjects(ctx, "", true)
	for _, s := range all {
		names = append(names, s.Subject)
	}
	return names, err
}

func copiedVersion(v client.SchemaVersion) adminapi.SchemaVersion {
	return adminapi.SchemaVersion{Subject: v.Subject, Version: v.Version, ID: v.ID, GUID: v.GUID, Type: v.Type, Deleted: v.Deleted}
}

func (t schemaTarget) Versions(ctx context.Context, subject string) (versions []adminapi.SchemaVersion, _ error) {
	all, err := t.registry.Versions(ctx, subject)
	for _, v := range all {
		versions = append(versions, copiedVersion(v))
	}
	return versions, err
}

func (t schemaTarget) ByID(ctx context.Context, id uint32, subject string) (adminapi.Schema, error) {
	got, err := t.registry.ByID(ctx, id, subject)
	s := adminapi.Schema{SchemaVersion: copiedVersion(got.SchemaVersion), Text: got.Text}
	for _, r := range got.References {
		s.References = append(s.References, adminapi.SchemaReference(r))
	}
	return s, err
}

func (t schemaTarget) Config(ctx context.Context, subject string) (adminapi.SubjectConfig, error) {
	c, err := t.registry.Config(ctx, subject)
	return adminapi.SubjectConfig{Own: adminapi.SubjectSettings(c.Own), Effective: adminapi.SubjectSettings(c.Effective)}, err
}

func (t schemaTarget) Configure(ctx context.Context, change adminapi.SubjectChange) error {
	return t.registry.Configure(ctx, client.SubjectChange(change))
}

func (t schemaTarget) Import(ctx context.Context, v *adminapi.Schema) error {
	p := client.SchemaProposal{Subject: v.Subject, Type: v.Type, Text: v.Text, ID: v.ID, Version: v.Version, GUID: v.GUID}
	for _, r := range v.References {
		p.References = append(p.References, client.SchemaReference(r))
	}
	_, err := t.registry.Register(ctx, p)
	return err
}

func (t schemaTarget) Delete(ctx context.Context, d adminapi.SchemaDeletion) error {
	_, err := t.registry.Delete(ctx, client.SchemaDeletion(d))
	return err
}

func (schemaTarget) InDoubt(err error) bool { return client.OutcomeOf(err) == client.Unknown }
