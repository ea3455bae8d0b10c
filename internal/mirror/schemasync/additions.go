package schemasync

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/schemacopy"
)

// additions is what is new in a registry at a URL.
type additions struct {
	// Subjects have new versions. It is nil if all must be read.
	Subjects []string
	// These are as in adminapi.SchemaExport. Only galgo tells them.
	Mark      string
	IsPartial bool `json:"is_partial"`
}

// askForAdditions is for galgo. Release 0.5.0 tells nothing.
func askForAdditions(ctx context.Context, api schemacopy.API, since string) (told additions, _ error) {
	var body json.RawMessage
	found, err := api.Get(ctx, "/galgo-additions", url.Values{"since": {since}}, &body)
	if !found || json.Unmarshal(body, &told) != nil {
		return additions{}, err
	}
	return told, nil
}

// findGrown returns additions.Subjects of other registries, which give their ids in order. It asks who has those after the last one.
func (w *watch) findGrown(ctx context.Context, former *schemacopy.Source) ([]string, error) {
	ids := slices.Clone(w.missed)
	for name, last := range former.LastIDs() {
		for id := last + 1; id <= last+idsProbed; id++ {
			if w.exists(ctx, schemaID{name, id}) {
				ids, last = append(ids, schemaID{name, id}), id
			}
		}
	}
	grown := []string{}
	for _, id := range ids {
		var holders []adminapi.SchemaVersion
		query := id.query()
		query.Set("deleted", "true")
		_, body, found, _ := w.ask(ctx, id.path()+"/versions", query)
		if !found || json.Unmarshal(body, &holders) != nil || len(holders) == 0 {
			return nil, ctx.Err()
		}
		for _, v := range holders {
			v.Subject = subjects.NameIn(id.context, v.Subject).String()
			if former.HasVersion(v) { // It had another id, so its subject was created again.
				return nil, nil
			}
			grown = append(grown, v.Subject)
		}
	}
	return grown, nil
}

type schemaID struct {
	context string
	number  uint32
}

func (id schemaID) path() string { return fmt.Sprint("/schemas/ids/", id.number) }

func (id schemaID) query() url.Values {
	if id.context == "" {
		return url.Values{}
	}
	return url.Values{"subject": {subjects.Name{Context: id.context}.String()}}
}

func idOf(v *adminapi.Schema) schemaID { return schemaID{subjects.ParseName(v.Subject).Context, v.ID} }
