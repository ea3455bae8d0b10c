package acls

import (
	"context"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/mirror/source"
)

// denialsForCopies returns the denials of a source that protect what a mirror copies. In a standby they keep their patterns. In a
// cluster with topics of its own a pattern would lock users out of those too, so each copy gets a denial by its name.
func denialsForCopies(view *metadata.View, mirror uint64, all []entry) (chosen []entry) {
	if len(all) == 0 {
		return nil
	}
	isStandby := int(view.Counts().Topics) <= view.Mirrors().CountTopics(mirror)
	for _, e := range all {
		switch {
		case view.HasBinding(e.Binding): // It must not pass for withdrawn.
			chosen = append(chosen, e)
		case e.Resource == policy.ACLOnCluster:
		case isStandby || e.unknown || e.Resource == policy.ACLOnSubject:
			chosen = append(chosen, e)
		case e.Resource == policy.ACLOnTopic:
			chosen = appendForEachCopy(chosen, view, mirror, e)
		case !e.Prefixed && !e.IsForAllNames():
			chosen = append(chosen, e)
		}
	}
	return chosen
}

func appendForEachCopy(list []entry, view *metadata.View, mirror uint64, pattern entry) []entry {
	for t := range view.Mirrors().Topics(mirror) {
		if pattern.Matches(t.Name) {
			named := pattern
			named.Prefixed, named.Name = false, t.Name
			list = append(list, named)
		}
	}
	return list
}

const departedReason = "the source has deleted or renamed this user, whose denials stay here; do the same here"

// departedUsers returns the users of this cluster whose denials are gone from a galgo source because they are. Their grants here
// stay, so the removal of those denials would give them rights that they have never had.
func departedUsers(ctx context.Context, view *metadata.View, from source.Cluster, gone []policy.Binding) ([]string, error) {
	var names []string
	for _, b := range gone {
		u, exists := view.User(galgo.NamedID(policy.StoredName(b.Principal)))
		if exists {
			names = append(names, u.Name)
		}
	}
	if len(names) == 0 {
		return nil, nil
	}
	slices.Sort(names)
	missing, err := from.MissingUsers(ctx, slices.Compact(names))
	if err != nil {
		return nil, fmt.Errorf("ask the source for the users whose denials it has withdrawn: %w", err)
	}
	return missing, nil
}
