package schemasync

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/schemacopy"
)

// A version that the source has deleted permanently must not stay the latest here, by which records would be encoded after a
// takeover, nor keep its number from a new one. But copied records may have its id. So it moves to a stand-in subject.

// findWithdrawn returns the copied versions that a whole reading lacks, newest first. here must be older than the reading.
//
// Nothing stored says who has registered a version. So it takes only the subjects of the copied topics, to which nobody else can
// send, and leaves out the ids that this cluster gives.
func findWithdrawn(here *metadata.View, m *mirrors.Mirror, from *schemacopy.Source) (withdrawn []*subjects.Version) {
	if from.IsAddition || from.IsPartial {
		return nil
	}
	theirs := map[adminapi.SchemaVersion]bool{}
	for _, v := range from.Versions() {
		theirs[adminapi.SchemaVersion{Subject: v.Subject, Version: v.Version, ID: v.ID}] = true
	}
	ownIDs := max(from.NextIDs[""], from.LastIDs()[""]) + idsAhead/2
	for t := range here.Mirrors().Topics(m.ID) {
		for _, subject := range []string{t.Name + "-key", t.Name + "-value"} {
			for v := range here.Registry().Versions(subjects.Name{Subject: subject}, 0, subjects.WithDeleted) {
				isCopied := t.Phase == mirrors.Following && v.CreatedAt > m.CreatedAt && v.ID < ownIDs
				if isCopied && !theirs[adminapi.SchemaVersion{Subject: subject, Version: v.Number, ID: v.ID}] {
					withdrawn = append(withdrawn, v)
				}
			}
		}
	}
	slices.Reverse(withdrawn)
	return withdrawn
}

// withdraw takes each version as far as the registry allows. One that has or is a reference, or whose topic is protected,
// keeps its number, and the comparison then reports a version that needs its number.
func (t target) withdraw(ctx context.Context, versions []*subjects.Version) error {
	for _, v := range versions {
		err := t.moveToStandIn(ctx, v)
		code, refused := galgo.CodeOf(err)
		if err != nil && (!refused || code.Retriable()) {
			return err
		}
	}
	return nil
}

// moveToStandIn deletes a version permanently only when its id has another holder.
func (t target) moveToStandIn(ctx context.Context, v *subjects.Version) error {
	subject := v.Name.String()
	schema, err := t.ByID(ctx, v.ID, subject)
	if err != nil {
		return err
	}
	deletion := adminapi.SchemaDeletion{Subject: subject, Version: v.Number}
	if !v.Deleted {
		err = t.Delete(ctx, deletion)
	}
	if err != nil || len(schema.References) > 0 { // Its stand-in would keep what it refers to from ever being deleted.
		return err
	}
	schema.Subject = subject
	standIn := schemacopy.StandInOf(&schema)
	var plan schemacopy.Plan
	has, missing := t.View().Registry().Version(subjects.ParseName(standIn.Subject), standIn.Version, subjects.WithDeleted)
	switch {
	case missing != nil:
		plan.Add, plan.Delete = []*adminapi.Schema{standIn}, []*adminapi.Schema{standIn}
	case has.ID != v.ID:
		return nil
	}
	err = plan.Apply(ctx, t)
	if err != nil {
		return err
	}
	deletion.Permanent = true
	return t.Delete(ctx, deletion)
}
