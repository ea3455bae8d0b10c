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

// holdings leaves out a role that another one on the same pattern includes, as that of a viewer includes a monitor's.
func holdings(has policy.ACLList) (all []holding) {
	var last policy.ACL
	for _, acl := range has {
		pattern := patternOf(acl)
		if acl.Deny || acl.Host != "" || pattern == last {
			continue
		}
		last = pattern
		whole := wholeRoles(has, pattern)
		for _, r := range whole {
			if !slices.ContainsFunc(whole, func(other *Role) bool { return other != r && other.includes(r, pattern.Resource) }) {
				all = append(all, holding{r, pattern})
			}
		}
	}
	return all
}

func wholeRoles(has policy.ACLList, pattern policy.ACL) (whole []*Role) {
	lacks := func(acl policy.ACL) bool { return !contains(has, acl) }
	for i := range All {
		r := &All[i]
		if r.Takes(pattern.Resource) && !slices.ContainsFunc(r.aclsOn(pattern), lacks) && !slices.ContainsFunc(r.impliedBy(pattern), lacks) {
			whole = append(whole, r)
		}
	}
	return whole
}

// Held returns one row for each role whose ACLs a user has, however it has got them, and the ACLs that belong to no role.
func Held(has policy.ACLList) (rows []adminapi.RoleGrant, others []policy.ACL) {
	held, shown := holdings(has), map[policy.ACL]bool{}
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
