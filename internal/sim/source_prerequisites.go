package sim

import (
	"context"
	"fmt"
	"strconv"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/subjects"
	"galgo/internal/mirror/source"
)

// prerequisites counts the schemas and denials of the source, which only ever adds them. Schema n has the id and the version n, and
// denial n keeps the user reader-n from all mirrored topics. A record needs all that there were when it was written.
type prerequisites struct{ schemas, denials int }

const (
	prerequisitesMax = 12
	versionsPerPage  = 5
	sourceSubject    = inputTopic + "-value"
)

func sourceSchemaText(n int) string {
	return fmt.Sprintf(`{"type":"record","name":"Order","fields":[{"name":"field%d","type":"long","default":0}]}`, n)
}

func deniedReader(n int) string { return fmt.Sprint(policy.UserPrefix, "reader-", n) }

// addPrerequisite comes right before a write, which then has the best chance to overtake it.
func (s *sourceCluster) addPrerequisite() {
	switch has := &s.has; {
	case !oneIn(s.rng, 12):
	case s.isGalgo && !s.w.plan.schemas && has.schemas < prerequisitesMax && oneIn(s.rng, 2): // The ids of clients here would stop the mirror.
		has.schemas++
	case has.denials < prerequisitesMax:
		has.denials++
	}
}

func (c sourceClient) Denials(ctx context.Context, _ []string) ([]source.ACL, source.Users, error) {
	const onTopic, prefixed, read, deny = 2, 4, 3, 2
	all, err := askSource(ctx, c, func() (all []source.ACL) {
		for n := 1; n <= c.has.denials; n++ {
			all = append(all, source.ACL{Principal: deniedReader(n), Host: "*", Name: mirroredStream + ".", Resource: onTopic, Pattern: prefixed, Operation: read, Permission: deny})
		}
		return all
	})
	return all, nil, err
}

func (c sourceClient) Schemas(ctx context.Context, r adminapi.SchemaExportRequest) (adminapi.SchemaExport, error) {
	return askSource(ctx, c, func() adminapi.SchemaExport {
		last := uint32(c.has.schemas)
		page := adminapi.SchemaExport{
			Revision: uint64(last), Mark: fmt.Sprint(last), NextIDs: map[string]uint32{"": last + 1},
			Settings: map[string]adminapi.SubjectSettings{sourceSubject: {}},
		}
		first := max(r.Version, 1)
		since, err := strconv.Atoi(r.Since)
		page.IsAddition = err == nil && c.has.schemas-since <= versionsPerPage
		if page.IsAddition {
			first = uint32(since) + 1
		}
		for n := first; n <= last && !r.OnlyRevision; n++ {
			if len(page.Versions) == versionsPerPage {
				page.Next = &adminapi.SchemaExportRequest{Subject: sourceSubject, Version: n}
				break
			}
			version := adminapi.SchemaVersion{Subject: sourceSubject, Version: n, ID: n, Type: subjects.Avro.String()}
			page.Versions = append(page.Versions, adminapi.Schema{SchemaVersion: version, Text: sourceSchemaText(int(n))})
		}
		return page
	})
}

// lackingIn names the first of them that a view lacks for the records of a topic, or is empty.
func (p prerequisites) lackingIn(view *metadata.View, topic string) string {
	for n := 1; n <= p.schemas; n++ {
		v, err := view.Registry().Version(subjects.Name{Subject: sourceSubject}, uint32(n), subjects.OnlyLive)
		if err != nil || v.ID != uint32(n) {
			return fmt.Sprint("schema ", n)
		}
	}
	for n := 1; n <= p.denials; n++ {
		isDenied := false
		for b := range view.Bindings(deniedReader(n)) {
			isDenied = isDenied || b.Deny && b.Principal == deniedReader(n) && b.Matches(topic)
		}
		if !isDenied {
			return fmt.Sprint("denial ", n)
		}
	}
	return ""
}

// checkPrerequisites is for a record that has just become visible.
func (c *mirrorCheck) checkPrerequisites(p *sourcePartition, e *sourceEntry) {
	if c.isPartial {
		return
	}
	c.w.cover.MirrorSchemas, c.w.cover.MirrorDenials = c.w.cover.MirrorSchemas+min(e.batch.needs.schemas, 1), c.w.cover.MirrorDenials+min(e.batch.needs.denials, 1)
	lacking := e.batch.needs.lackingIn(c.view(), p.topic.name)
	if lacking != "" {
		c.fail("M10", "offset %d of %v is copied before %s", e.offset, p, lacking)
	}
}
