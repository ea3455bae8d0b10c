package acls

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// denialsForCopies returns the denials of a source that protect what a mirror copies. In a standby they keep their patterns. In a
// cluster with topics of its own a pattern would lock users out of those too, so each copy gets a denial by its name.
//
// Nodes choose at different times, and records rely on what another has chosen. So whatever form the mirror has claimed for a denial
// stays while the source has that denial, or it would pass for withdrawn.
func denialsForCopies(view *metadata.View, mirror uint64, all []entry) (chosen []entry) {
	if len(all) == 0 {
		return nil
	}
	isStandby := int(view.Counts().Topics) <= view.Mirrors().CountTopics(mirror)
	for _, e := range all {
		switch {
		case view.HasBinding(e.Binding), isClaimed(view, mirror, e.Binding):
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

func isClaimed(view *metadata.View, mirror uint64, b policy.Binding) bool {
	own, _ := view.Mirrors().ACLClaims(mirror, b.Sum())
	return own
}

// appendForEachCopy includes the names of former copies, because a copy that was deleted here comes back.
func appendForEachCopy(list []entry, view *metadata.View, mirror uint64, pattern entry) []entry {
	named := func(topic string) entry {
		e := pattern
		e.Prefixed, e.Name = false, topic
		return e
	}
	for t := range view.Mirrors().Topics(mirror) {
		if pattern.Matches(t.Name) {
			list = append(list, named(t.Name))
		}
	}
	for b := range view.Bindings(pattern.Principal) {
		if pattern.Matches(b.Name) && b == named(b.Name).Binding && isClaimed(view, mirror, b) {
			list = append(list, named(b.Name))
		}
	}
	return list
}
