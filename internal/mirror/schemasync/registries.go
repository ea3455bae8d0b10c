package schemasync

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/payload"
	"galgo/internal/mirror/schemacopy"
	"galgo/internal/mirror/source"
)

// readOptions end the mode IMPORT, in which a crash may have left a subject.
var readOptions = schemacopy.Options{EndImports: true, StandIns: true}

// registry is that of a source.
type registry interface {
	// read returns only an addition to a former reading, if it has one and nothing else is known to have changed.
	read(ctx context.Context, former *reading) (*reading, error)
	// isUnchanged notices at least new subjects and new schemas. It is false if a request fails, so that the read which follows
	// reports why.
	isUnchanged(context.Context, *reading) bool
	// isStillTrue looks for the changes that the others miss. It may need many calls to find one.
	isStillTrue(context.Context, *reading) bool
}

// reading is the result of a read.
type reading struct {
	*schemacopy.Source        // nil if the source has no export
	mark               string // if the registry is galgo's, from release 0.6.0 on
	revision           uint64 // of an export
	watch              *watch // of a registry at a URL
}

// exportedRegistry is that of a galgo source, read over the connection of the mirror.
type exportedRegistry struct{ cluster source.Cluster }

func (r exportedRegistry) read(ctx context.Context, former *reading) (*reading, error) {
	var pages []adminapi.SchemaExport
	var before *schemacopy.Source
	next := new(adminapi.SchemaExportRequest)
	if former != nil {
		next.Since, before = former.mark, former.Source
	}
	for next != nil {
		page, err := r.cluster.Schemas(ctx, *next)
		switch {
		case errors.Is(err, source.ErrNoSchemaExport):
			return new(reading), nil
		case err != nil:
			return nil, fmt.Errorf("read the schemas of the source: %w", err)
		case page.Next != nil && *page.Next == *next, page.IsAddition && before == nil:
			return nil, errors.New("read the schemas of the source: it sends another page than it was asked for")
		}
		pages, next = append(pages, page), page.Next
	}
	return &reading{Source: schemacopy.OfExport(pages, before, readOptions), mark: pages[0].Mark, revision: pages[0].Revision}, nil
}

func (r exportedRegistry) isUnchanged(ctx context.Context, last *reading) bool {
	now, err := r.cluster.Schemas(ctx, adminapi.SchemaExportRequest{OnlyRevision: true})
	if last.Source == nil {
		return errors.Is(err, source.ErrNoSchemaExport)
	}
	return err == nil && now.Revision == last.revision
}

func (exportedRegistry) isStillTrue(context.Context, *reading) bool { return true }

// restRegistry has Confluent's API.
type restRegistry struct{ address payload.Registry }

func (r restRegistry) read(ctx context.Context, former *reading) (*reading, error) {
	if former == nil {
		former = new(reading)
	}
	api, err := r.connect(former)
	if err != nil {
		return nil, err
	}
	now := &reading{watch: &watch{api: api}}
	isGalgo := now.watch.noteRevision(ctx)
	var told additions
	if isGalgo {
		told, err = askForAdditions(ctx, api, former.mark)
	} else if former.Source != nil {
		told.Subjects, err = former.watch.findGrown(ctx, former.Source)
	}
	switch {
	case err != nil:
	case told.Subjects == nil || former.Source == nil:
		now.Source, err = schemacopy.Read(ctx, now.watch, readOptions)
	default:
		now.Source, err = former.ReadAddition(ctx, now.watch, told.Subjects)
	}
	if err != nil {
		return nil, fmt.Errorf("read the schema registry at %s: %w", r.address.URL, err)
	}
	now.mark, now.IsPartial = told.Mark, told.IsPartial
	if now.mark == "" {
		now.watch.complete(ctx, now.Source, former)
	}
	return now, nil
}

// connect keeps the connections of a former reading.
func (r restRegistry) connect(former *reading) (schemacopy.API, error) {
	if former.watch != nil {
		return former.watch.api, nil
	}
	if strings.Contains(r.address.URL, "@") {
		return nil, galgo.Errorf(galgo.CodeInvalidFormat, "the URL of the schema registry has a login, which the mirror's status would show; give it as registry_username and registry_password")
	}
	api, err := payload.NewRegistryAPI(r.address)
	if err != nil {
		return nil, galgo.Errorf(galgo.CodeInvalidFormat, "the source's schema registry: %v", err)
	}
	return api, nil
}

func (restRegistry) isUnchanged(ctx context.Context, last *reading) bool {
	return !last.IsPartial && last.watch.hasNothingNew(ctx) // No request shows that the login has got more rights.
}

func (restRegistry) isStillTrue(ctx context.Context, last *reading) bool {
	return last.mark != "" || last.watch.isSampleUnchanged(ctx)
}
