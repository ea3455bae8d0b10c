package acls

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/mirror/source"
)

// A source may drop a denial because it has deleted, renamed or purged the topic, while the copy still has the records. So a denial
// goes only if each copy that it covers still follows its original.

// findOrphans lists the copies under withdrawn denials whose original is gone. A stop is recorded only seconds later, so for the
// others it asks the source. That must come after reading the denials.
func (c *copying) findOrphans(ctx context.Context, view *metadata.View, from source.Cluster, withdrawn []policy.Binding) error {
	if len(withdrawn) == 0 {
		return nil
	}
	unsure := map[string]topicname.ID{}
	for t := range view.Mirrors().Topics(c.mirror) {
		switch {
		case !slices.ContainsFunc(withdrawn, func(b policy.Binding) bool { return b.DeniesReadsOf(t.Name) }):
		case view.MirrorHasStopped(t):
			c.orphans = append(c.orphans, t.Name)
		default:
			unsure[t.Name] = t.SourceID
		}
	}
	if len(unsure) == 0 {
		return nil
	}
	described, err := from.Describe(ctx, slices.Sorted(maps.Keys(unsure)))
	if err != nil {
		return fmt.Errorf("list the topics of the source, which has withdrawn a denial: %w", err)
	}
	for _, t := range described.Topics {
		if unsure[t.Name] == t.ID {
			delete(unsure, t.Name)
		}
	}
	c.orphans = append(c.orphans, slices.Sorted(maps.Keys(unsure))...)
	return nil
}

// orphanUnder returns "" unless a denial covers such a copy.
func (c *copying) orphanUnder(b policy.Binding) string {
	at := slices.IndexFunc(c.orphans, b.DeniesReadsOf)
	if at < 0 {
		return ""
	}
	return c.orphans[at]
}

func keptForOrphan(b policy.Binding, topic string) adminapi.MirrorOmission {
	const reason = "%v stays, because the copy of %q no longer follows the source, and may have records that were never readable there; remove it with galgo acl remove, or delete the topic"
	return adminapi.MirrorOmission{Kind: "kept", Name: b.Principal, Reason: fmt.Sprintf(reason, b, topic)}
}
