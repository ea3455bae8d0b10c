package schemacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"galgo/client"
	"galgo/internal/metadata/subjects"
)

// ReserveIDs keeps the cluster from giving the ids of the source to other schemas, during the copy and after it.
func (s *Source) ReserveIDs(ctx context.Context, target client.Schemas) error {
	for _, name := range slices.Sorted(maps.Keys(s.lastIDs)) {
		if err := target.Configure(ctx, client.SubjectChange{Subject: subjects.Name{Context: name}.String(), LastID: s.lastIDs[name]}); err != nil {
			return err
		}
	}
	return nil
}

// Apply carries out a plan that has no conflicts. After a failure, a new plan has what is left.
func (p *Plan) Apply(ctx context.Context, target client.Schemas) error {
	for rest := p.Add; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].Subject == rest[0].Subject {
			n++
		}
		if err := importVersions(ctx, target, rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	for _, v := range slices.Backward(p.Delete) {
		if _, err := target.Delete(ctx, client.SchemaDeletion{Subject: v.Subject, Version: v.Version}); err != nil {
			return fmt.Errorf("%s: %w", describe(v.SchemaVersion), err)
		}
	}
	for _, change := range p.Configure {
		if err := target.Configure(ctx, change); err != nil {
			return fmt.Errorf("%s: %w", subjects.ParseName(change.Subject).Describe(), err)
		}
	}
	return nil
}

// importVersions has only their subject in the mode IMPORT, so that the serializers of others go on.
func importVersions(ctx context.Context, target client.Schemas, versions []*client.Schema) (err error) {
	subject := versions[0].Subject
	before, err := target.Config(ctx, subject)
	if err != nil {
		return err
	}
	// An interrupt must not overtake a change of the mode. The retry budget of the client bounds the wait.
	setMode := func(mode string) error {
		return target.Configure(context.WithoutCancel(ctx), client.SubjectChange{Subject: subject, Mode: mode, Force: true})
	}
	if err = setMode(subjects.Import.String()); err != nil && client.OutcomeOf(err) != client.Unknown {
		return err
	}
	for i := 0; i < len(versions) && err == nil; i++ {
		v := versions[i]
		_, err = target.Register(ctx, client.SchemaProposal{Subject: subject, Type: v.Type, Text: v.Text, References: v.References, ID: v.ID, Version: v.Version, GUID: v.GUID})
		if err != nil {
			err = fmt.Errorf("%s: %w", describe(v.SchemaVersion), err)
		}
	}
	former := cmp.Or(before.Own.Mode, "inherit")
	if failure := setMode(former); failure != nil {
		return errors.Join(err, fmt.Errorf("subject %q may still be in the mode IMPORT; set it to %s with galgo schema mode: %w", subject, former, failure))
	}
	return err
}
