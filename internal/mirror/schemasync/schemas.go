// Package schemasync makes the cluster's registry follow that of a mirror's source, with its ids. It leaves out what conflicts with
// the schemas here, and deletes nothing permanently, because the copied records may still need it.
package schemasync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/message/payload"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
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

// finished is a copy that stays complete until one of the registries changes.
type finished struct {
	changedOp uint64 // of the registry here
	omissions []adminapi.MirrorOmission
}

// registry is that of a source.
type registry interface {
	read(context.Context) (*schemacopy.Source, error)
	// isUnchanged compares it with the last read. It is false if a request fails, so that the read which follows reports why.
	// Unless it is thorough, it notices only new subjects and new schemas.
	isUnchanged(ctx context.Context, thorough bool) bool
}

// New does no I/O.
func New(b *broker.Broker) *Copier { return &Copier{broker: b} }

// Follow copies what has changed. At a URL it finds new subjects and new schemas at once, and other changes within 60 calls.
func (f *Copier) Follow(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, c adminapi.MirrorCredentials, from source.Cluster, dryRun bool) ([]adminapi.MirrorOmission, error) {
	if m.Promoted {
		return nil, nil
	}
	if !dryRun && f.view().Registry().LastID("") < clearOf(0, m.CreatedAt) { // Whether or not schemas follow, records may have the ids of the source.
		to, err := f.open(ctx, m)
		if err == nil {
			err = to.keepClear(ctx, map[string]uint32{"": 0})
		}
		if err != nil {
			return nil, err
		}
	}
	return f.follow(ctx, m, f.registryOf(m, &s, c, from), dryRun, true)
}

// CatchUp is Follow for new subjects and new schemas alone, which takes fewer requests.
func (f *Copier) CatchUp(ctx context.Context, m *mirrors.Mirror, s adminapi.MirrorSettings, c adminapi.MirrorCredentials, from source.Cluster) ([]adminapi.MirrorOmission, error) {
	return f.follow(ctx, m, f.registryOf(m, &s, c, from), false, false)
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
		f.from, f.last = &exportedRegistry{cluster: cluster}, nil
	default:
		f.from, f.last = &restRegistry{address: address}, nil
	}
	f.fromOf = address
	return f.from
}

func (f *Copier) follow(ctx context.Context, m *mirrors.Mirror, from registry, dryRun, thorough bool) ([]adminapi.MirrorOmission, error) {
	if from == nil {
		return nil, nil
	}
	last := f.last
	f.last = nil
	if last == nil || last.changedOp != f.view().Registry().ChangedOp() || !from.isUnchanged(ctx, thorough) {
		var err error
		last, err = f.copyAll(ctx, m, from, dryRun)
		if err != nil {
			return nil, err
		}
	}
	if !dryRun {
		f.last = last
	}
	return slices.Clone(last.omissions), nil
}

func (f *Copier) copyAll(ctx context.Context, m *mirrors.Mirror, from registry, dryRun bool) (*finished, error) {
	to, err := f.open(ctx, m)
	if err != nil {
		return nil, err
	}
	done := new(finished)
	all, err := from.read(ctx)
	if errors.Is(err, source.ErrNoSchemaExport) {
		reason := fmt.Sprintf("%v; upgrade it, or give --schemas-from URL or --without schemas", err)
		done.changedOp, done.omissions = to.View().Registry().ChangedOp(), []adminapi.MirrorOmission{{Kind: "schema", Name: "*", Reason: reason, Harmful: true}}
		return done, nil
	}
	if err != nil {
		return nil, err
	}
	plan, err := done.apply(ctx, all, to, dryRun)
	if err != nil {
		return nil, fmt.Errorf("copy the schemas of the source: %w", err)
	}
	if all.IsPartial {
		const reason = "the login may not read every subject, and a record may need any; at the source, run galgo acl add USER read --subject '*', or give --without schemas"
		done.omissions = append(done.omissions, adminapi.MirrorOmission{Kind: "schema", Name: "*", Reason: reason, Harmful: true})
	}
	for _, note := range plan.Conflicts {
		done.omit(note, "")
	}
	for _, note := range all.Unsupported {
		done.omit(note, ", which galgo does not support; the rest is copied")
	}
	return done, nil
}

func (f *finished) omit(note schemacopy.Note, suffix string) {
	if note.Undecodable {
		suffix = "; delete what is in its way here with galgo schema delete, and again with --permanent, or give --without schemas if the copied records need none"
	}
	f.omissions = append(f.omissions, adminapi.MirrorOmission{
		Kind: "schema", Name: cmp.Or(note.Subject, ":.:"), Reason: note.Text + suffix, Misread: note.Undecodable, Harmful: note.Undecodable,
	})
}

// apply returns the plan that is left. It compares again after writing, because another node may be doing the same.
func (f *finished) apply(ctx context.Context, all *schemacopy.Source, to target, dryRun bool) (*schemacopy.Plan, error) {
	if !dryRun {
		if err := to.keepClear(ctx, all.LastIDs()); err != nil {
			return nil, err
		}
	}
	var failure error
	for range appliesMax {
		view, err := to.FreshView(ctx)
		if err != nil {
			return nil, err
		}
		f.changedOp = view.Registry().ChangedOp()
		plan, err := schemacopy.Compare(ctx, all, to)
		if err != nil || dryRun || !plan.HasChanges() {
			return plan, err
		}
		failure = cmp.Or(plan.Apply(ctx, to), errContended)
	}
	return nil, failure
}

var errContended error = galgo.Errorf(galgo.CodeTransientNotAccepted, "others keep changing the same subjects here; galgo audit shows who")
