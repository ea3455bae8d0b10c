package acls

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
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
