package schemasync

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/payload"
	"galgo/internal/mirror/schemacopy"
	"galgo/internal/mirror/source"
)

// readOptions end the mode IMPORT, in which a crash may have left a subject.
var readOptions = schemacopy.Options{EndImports: true}

// exportedRegistry is that of a galgo source, read over the connection of the mirror.
type exportedRegistry struct {
	cluster  source.Cluster
	revision uint64
	isOld    bool // the source has no export
}

func (r *exportedRegistry) read(ctx context.Context) (*schemacopy.Source, error) {
	var pages []adminapi.SchemaExport
	for next := new(adminapi.SchemaExportRequest); next != nil; {
		page, err := r.cluster.Schemas(ctx, *next)
		r.isOld = errors.Is(err, source.ErrNoSchemaExport)
		switch {
		case r.isOld:
			return nil, err
		case err != nil:
			return nil, fmt.Errorf("read the schemas of the source: %w", err)
		case page.Next != nil && *page.Next == *next:
			return nil, errors.New("read the schemas of the source: it repeats a page")
		}
		pages, next = append(pages, page), page.Next
	}
	r.revision = pages[0].Revision
	return schemacopy.OfExport(pages, readOptions), nil
}

func (r *exportedRegistry) isUnchanged(ctx context.Context, _ bool) bool {
	now, err := r.cluster.Schemas(ctx, adminapi.SchemaExportRequest{OnlyRevision: true})
	if r.isOld {
		return errors.Is(err, source.ErrNoSchemaExport)
	}
	return err == nil && now.Revision == r.revision
}

// restRegistry has Confluent's API.
type restRegistry struct {
	address   payload.Registry
	watch     *watch
	lastIDs   map[string]uint32
	overtaken bool // a schema may have been added during the read
}

func (r *restRegistry) read(ctx context.Context) (*schemacopy.Source, error) {
	if strings.Contains(r.address.URL, "@") {
		return nil, galgo.Errorf(galgo.CodeInvalidFormat, "the URL of the schema registry has a login, which the mirror's status would show; give it as registry_username and registry_password")
	}
	api, err := payload.NewRegistryAPI(r.address)
	if err != nil {
		return nil, galgo.Errorf(galgo.CodeInvalidFormat, "the source's schema registry: %v", err)
	}
	r.watch = &watch{api: api}
	r.watch.noteRevision(ctx)
	all, err := schemacopy.Read(ctx, r.watch, readOptions)
	if err != nil {
		return nil, fmt.Errorf("read the schema registry at %s: %w", r.address.URL, err)
	}
	// A higher id that a second read misses too is of a subject that the login may not see.
	former := r.lastIDs
	r.lastIDs = all.LastIDs()
	r.overtaken = r.watch.probe(ctx, r.lastIDs) && !maps.Equal(r.lastIDs, former)
	return all, nil
}

func (r *restRegistry) isUnchanged(ctx context.Context, thorough bool) bool {
	switch {
	case r.overtaken:
		return false
	case thorough:
		return r.watch.looksUnchanged(ctx)
	}
	return r.watch.hasNothingNew(ctx)
}
