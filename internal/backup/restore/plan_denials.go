package restore

import (
	"cmp"
	"slices"

	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// addDenials gives a topic that comes back under another name, or in another cluster, the denials that it had in either backup.
// Under its own name in its own cluster it has those of today. A whole restore brings all ACLs.
func (p *planner) addDenials(s versions[metadata.Stream], t versions[metadata.Topic]) {
	isAtHome := !p.isRenamed() && p.from.ClusterID() == p.target.ClusterID()
	if p.source.Whole() || isAtHome || !p.target.Level().Has(schema.WholeCopies) {
		return
	}
	name := p.fullNames[t.first()]
	add := func(backup *Contents, original string, nameOf func(string) string) {
		for principal := range backup.Principals() {
			for part := range slices.Chunk(principal.DenialsForCopy(original, name, false), policy.ACLsPerChangeMax) {
				p.denials = append(p.denials, policy.PrincipalChange{Name: nameOf(principal.Name), Add: part})
			}
		}
	}
	if t.earlier != nil {
		add(p.earlier, topicname.Join(s.earlierName, t.earlierName), p.laterName)
	}
	if t.from != nil {
		add(p.from, topicname.Join(cmp.Or(s.laterName, s.name), cmp.Or(t.laterName, t.name)), func(name string) string { return name })
	}
}
