// Package schemasync makes the cluster's registry follow that of a mirror's source, with its ids. It leaves out what conflicts with
// the schemas here, and deletes nothing permanently, because the copied records may still need it.
package schemasync

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/message/payload"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/creator"
	"galgo/internal/mirror/schemacopy"
	"galgo/internal/mirror/source"
)

// appliesMax is how often one call writes, if others keep changing the same subjects.
const appliesMax = 3

// Copier serves one mirror and one goroutine.
type Copier struct {
	broker *broker.Broker
	from   registry
	fromOf payload.Registry // the address that it was made for
	last   *finished
}

// New does no I/O.
func New(b *broker.Broker) *Copier { return &Copier{broker: b} }

// Follow copies what has changed. At a URL it finds new subjects and new schemas at once, and other changes within 60 calls.
func (f *Copier) Follow(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, c adminapi.MirrorCredentials, from source.Cluster, dryRun bool) ([]adminapi.MirrorOmission, error) {
	if m.Promoted {
		return nil, nil
	}
	if !dryRun && f.view().Registry().LastID("") < farAbove(0, m.CreatedAt) { // Whether or not schemas follow, records may have the ids of the source.
		to, err := f.open(ctx, m)
		if err == nil {
			err = schemacopy.Reserve(ctx, to, map[string]uint32{"": farAbove(0, m.CreatedAt)})
		}
		if err != nil {
			return nil, err
		}
	}
	registry := f.registryOf(m, &s, c, from)
	if registry == nil {
		return nil, nil
	}
	if dryRun {
		done, err := f.copy(ctx, m, registry, nil, comparing)
		return done.omissions(), err
	}
	former := f.last
	if former != nil && (former.awaitsWithdrawal || former.isLeftImporting(f.view().Registry())) {
		f.last = nil
	}
	err := f.update(ctx, m, registry, following)
	isReadWhole := err == nil && f.last != former && f.last.Source != nil && !f.last.IsAddition
	if err == nil && !isReadWhole && !registry.isStillTrue(ctx, f.last.reading) {
		f.last = nil
		err = f.update(ctx, m, registry, following)
	}
	if err != nil {
		return nil, err
	}
	return f.last.omissions(), nil
}

// CatchUp is Follow for new subjects and new schemas alone, which takes fewer requests. It names only what records must wait for.
func (f *Copier) CatchUp(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, c adminapi.MirrorCredentials, from source.Cluster) ([]adminapi.MirrorOmission, error) {
	registry := f.registryOf(m, &s, c, from)
	if registry == nil {
		return nil, nil
	}
	err := f.update(ctx, m, registry, adding)
	if err != nil {
		return nil, err
	}
	return slices.Clone(f.last.blocking), nil
}

func (f *Copier) view() *metadata.View {
	return f.broker.NewRequestConn(broker.TransportTCP, "").View()
}

func (f *Copier) open(ctx context.Context, m *mirrors.Mirror) (target, error) {
	login, err := creator.Open(ctx, f.broker, m, metadata.RuleManageServer, permission.ManageServers, "schemas")
	return target{login, m.CreatedAt}, err
}

// registryOf returns nil if no schemas follow.
func (f *Copier) registryOf(m *mirrors.Mirror, s *adminapi.MirrorSettings, c adminapi.MirrorCredentials, cluster source.Cluster) registry {
	address := payload.Registry{URL: s.Registry, Username: c.RegistryUsername, Password: c.RegistryPassword, ExtraCA: s.Security.CA}
	switch {
	case m.Promoted, s.Registry == "" && !(m.IsGalgo && s.Carries(adminapi.MirrorSchemas)):
		return nil
	case f.from != nil && f.fromOf == address:
	case s.Registry == "":
		f.from, f.last = exportedRegistry{cluster: cluster}, nil
	default:
		f.from, f.last = restRegistry{address: address}, nil
	}
	f.fromOf = address
	return f.from
}

// mode says what a copy may change.
type mode uint8

const (
	comparing mode = iota // nothing
	adding                // all but what following does
	// following also withdraws versions. Only one node does that, because a second would delete by its number the version that the
	// first has put in place of the old one.
	following
)

// update makes f.last a copy of all that the source has now.
func (f *Copier) update(ctx context.Context, m *mirrors.Mirror, from registry, how mode) error {
	if f.last != nil && !f.last.advanceTo(f.view().Registry()) {
		f.last = nil
	}
	if f.last != nil && from.isUnchanged(ctx, f.last.reading) {
		return nil
	}
	done, err := f.copy(ctx, m, from, f.last, how)
	if err == nil {
		f.last = done
	}
	return err
}

// copy reads and compares only what is newer than a former copy, if it can.
func (f *Copier) copy(ctx context.Context, m *mirrors.Mirror, from registry, former *finished, how mode) (*finished, error) {
	to, err := f.open(ctx, m)
	if err != nil {
		return nil, err
	}
	var before *reading
	if former != nil && len(former.blocking) == 0 { // Otherwise it lacks older versions.
		before = former.reading
	}
	older := to.View()
	done := &finished{here: older.Registry().Mark()}
	done.reading, err = from.read(ctx, before)
	if err != nil {
		return nil, err
	}
	if done.Source == nil {
		done.omitAll(fmt.Sprintf("%v; upgrade it, or give --schemas-from URL or --without schemas", source.ErrNoSchemaExport))
		return done, nil
	}
	withdrawn := findWithdrawn(older, m, done.Source)
	done.awaitsWithdrawal = how == adding && len(withdrawn) > 0
	if how == following {
		err = to.withdraw(ctx, withdrawn)
	}
	if err != nil {
		return nil, fmt.Errorf("put aside the schemas that the source has deleted permanently: %w", err)
	}
	plan, compared, err := apply(ctx, done.Source, to, how == comparing)
	if err != nil {
		return nil, fmt.Errorf("copy the schemas of the source: %w", err)
	}
	if done.IsAddition { // The older versions were not compared again.
		done.here, done.others, done.awaitsWithdrawal = former.here, slices.Clone(former.others), former.awaitsWithdrawal
	} else {
		done.here = compared.Mark()
	}
	done.omitLeftOut(plan)
	done.DropVersions()
	return done, nil
}

// apply returns the plan that is left, and a registry that is not newer. It compares again after writing, because another node may
// be doing the same.
func apply(ctx context.Context, from *schemacopy.Source, to target, dryRun bool) (*schemacopy.Plan, *subjects.View, error) {
	if !dryRun {
		err := to.reserveIDs(ctx, from)
		if err != nil {
			return nil, nil, err
		}
	}
	var failure error
	for range appliesMax {
		view, err := to.FreshView(ctx)
		if err != nil {
			return nil, nil, err
		}
		plan, err := schemacopy.Compare(ctx, from, to)
		if err != nil || dryRun || !plan.HasChanges() {
			return plan, view.Registry(), err
		}
		failure = cmp.Or(plan.Apply(ctx, to), errContended)
	}
	return nil, nil, failure
}

var errContended error = galgo.Errorf(galgo.CodeTransientNotAccepted, "others keep changing the same subjects here; galgo audit shows who")
