package role

import (
	"slices"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/policy"
)

// holding is a role whose ACLs on one pattern a user has.
type holding struct {
	role    *Role
	pattern policy.ACL
}

// holdings returns the roles that explain the ACLs of a user. asked is a grant about which the caller asks, or zero: where
// several explanations fit, its role is taken to be held, and its groups to be in use by no other role.
func holdings(has policy.ACLList, asked Grant) (all []holding) {
	patterns, askedOn, hasGroup := patternsOf(has), setOf(asked.patterns), map[*Role]bool{}
	explain := func(p policy.ACL) []*Role {
		return rolesOn(has, p, func(r *Role) bool { return hasGroup[r] && p.Resource == topic || r == asked.Role && askedOn[p] })
	}
	for _, p := range patterns {
		if p.Resource == group && !askedOn[p] {
			for _, r := range explain(p) {
				hasGroup[r] = true
			}
		}
	}
	for _, p := range patterns {
		for _, r := range explain(p) {
			all = append(all, holding{r, p})
		}
	}
	return all
}

func patternsOf(has policy.ACLList) (patterns []policy.ACL) {
	for _, acl := range has {
		if !acl.Deny && acl.Host == "" {
			patterns = append(patterns, patternOf(acl))
		}
	}
	return slices.Compact(patterns)
}

// coincidental has the roles whose ACLs on a pattern can be the sum of others, the least likely to have been granted first.
var coincidental = []string{"worker", "consumer", "viewer"}

// rolesOn leaves out a role that others add up to, unless it is known to be meant, and one that a single other includes.
func rolesOn(has policy.ACLList, pattern policy.ACL, isMeant func(*Role) bool) []*Role {
	whole := wholeRoles(has, pattern)
	for _, name := range coincidental {
		i := slices.IndexFunc(whole, func(r *Role) bool { return r.Name == name })
		if i >= 0 && !isMeant(whole[i]) && isSumOfOthers(has, pattern, whole[i], whole) {
			whole = slices.Delete(whole, i, i+1)
		}
	}
	return slices.DeleteFunc(slices.Clone(whole), func(r *Role) bool {
		return slices.ContainsFunc(whole, func(other *Role) bool { return other != r && other.includes(r, pattern.Resource) })
	})
}

func isSumOfOthers(has policy.ACLList, pattern policy.ACL, r *Role, whole []*Role) bool {
	var sum []policy.ACL
	if containsAll(has, seeCluster) { // It has ACLs on all groups.
		sum = slices.Clone(seeCluster)
	}
	for _, other := range whole {
		if other != r {
			sum = append(sum, other.allOn(pattern)...)
		}
	}
	slices.SortFunc(sum, policy.CompareACLs)
	return containsAll(sum, r.allOn(pattern))
}

func wholeRoles(has policy.ACLList, pattern policy.ACL) (whole []*Role) {
	for i := range All {
		r := &All[i]
		if r.Takes(pattern.Resource) && containsAll(has, r.allOn(pattern)) {
			whole = append(whole, r)
		}
	}
	return whole
}

// Held returns one row for each role whose ACLs a user has, however it has got them, and the ACLs that belong to no role.
func Held(has policy.ACLList) (rows []adminapi.RoleGrant, others []policy.ACL) {
	held, shown := holdings(has, Grant{}), map[policy.ACL]bool{}
	for i := range All {
		g := Grant{Role: &All[i]}
		for _, h := range held {
			if h.role == g.Role {
				g.patterns = append(g.patterns, h.pattern)
			}
		}
		if len(g.patterns) > 0 {
			rows = append(rows, g.row())
		}
		for _, acl := range g.ACLs() {
			shown[acl] = true
		}
	}
	return rows, slices.DeleteFunc(slices.Clone(has), func(acl policy.ACL) bool { return shown[acl] })
}

// row is the inverse of Parse. It leaves out the patterns that come with another one.
func (g Grant) row() adminapi.RoleGrant {
	implied := g.impliedPatterns()
	for _, p := range g.patterns {
		parsed, _ := parsePatterns(p.Resource, textOf(p)) // An ACL that was added by hand may have any name.
		if len(parsed) > 1 {
			implied[parsed[1]] = true
		}
	}
	row := adminapi.RoleGrant{Role: g.Role.Name}
	for _, p := range g.patterns {
		if !implied[p] {
			names := namesIn(&row, p.Resource)
			*names = append(*names, textOf(p))
		}
	}
	return row
}
