package policy

import "slices"

// DenialsForCopy returns what denies a principal in a copy all that it is denied in the original topic and its two subjects.
// With lacking, it leaves out the denials whose patterns cover the copy too.
func (p *Principal) DenialsForCopy(original, copyName string, lacking bool) (denials []ACL) {
	add := func(resource ACLResource, from, to string) {
		for _, a := range p.ACLs {
			if a.Deny && a.Resource == resource && a.Matches(from) && !(lacking && a.Matches(to)) {
				a.Prefixed, a.Name = false, to
				denials = append(denials, a)
			}
		}
	}
	add(ACLOnTopic, original, copyName)
	add(ACLOnSubject, original+"-key", copyName+"-key")
	add(ACLOnSubject, original+"-value", copyName+"-value")
	slices.SortFunc(denials, CompareACLs)
	return slices.Compact(denials)
}

// DeniesReadsOf reports whether the ACL keeps its principal from the records of a topic.
func (a ACL) DeniesReadsOf(topic string) bool {
	return a.Deny && a.Resource == ACLOnTopic && (a.Operation == ACLRead || a.Operation == ACLAll) && a.Matches(topic)
}
