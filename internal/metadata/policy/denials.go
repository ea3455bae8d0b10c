package policy

import "slices"

// DenialsForCopy returns what denies a principal in a copy all that it is denied in the original topic. With lacking, it leaves
// out the denials whose patterns cover the copy too.
func (p *Principal) DenialsForCopy(original, copyName string, lacking bool) (denials []ACL) {
	for _, a := range p.ACLs {
		if a.Deny && a.Resource == ACLOnTopic && a.Matches(original) && !(lacking && a.Matches(copyName)) {
			a.Prefixed, a.Name = false, copyName
			denials = append(denials, a)
		}
	}
	slices.SortFunc(denials, CompareACLs)
	return slices.Compact(denials)
}
