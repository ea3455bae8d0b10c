package role

import (
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/policy"
)

// Grant is a role on some topics, groups and transactional ids.
type Grant struct {
	Role     *Role
	patterns []policy.ACL
}

// Parse checks the names of a grant. If it names nothing, and the role needs no topic, it is for all topics.
func Parse(g adminapi.RoleGrant) (Grant, error) {
	r, err := Find(g.Role)
	if err != nil {
		return Grant{}, err
	}
	if len(g.Topics)+len(g.Groups)+len(g.TransactionalIDs) == 0 && !r.NeedsTopic {
		g.Topics = []string{policy.Wildcard}
	}
	parsed := Grant{Role: r}
	for _, resource := range namedResources {
		for _, text := range *namesIn(&g, resource) {
			if !r.Takes(resource) {
				return Grant{}, fmt.Errorf("the role %s takes no %v", r.Name, resource)
			}
			patterns, err := parsePatterns(resource, text)
			if err != nil {
				return Grant{}, err
			}
			parsed.patterns = append(parsed.patterns, patterns...)
		}
	}
	if len(parsed.patterns) == 0 {
		return Grant{}, fmt.Errorf("the role %s needs a topic, such as shop.orders, or a prefix, such as 'shop.*'", r.Name)
	}
	return parsed, nil
}

var namedResources = []policy.ACLResource{topic, group, transactionalID}

func namesIn(g *adminapi.RoleGrant, resource policy.ACLResource) *[]string {
	return map[policy.ACLResource]*[]string{topic: &g.Topics, group: &g.Groups, transactionalID: &g.TransactionalIDs}[resource]
}

// ACLs returns the ACLs of the grant, each once.
func (g Grant) ACLs() (acls []policy.ACL) {
	for _, p := range g.patterns {
		acls = append(acls, g.Role.allOn(p)...)
	}
	slices.SortFunc(acls, policy.CompareACLs)
	return slices.Compact(acls)
}

// MainActions yields each name of the grant, with the action that the role is chiefly for.
func (g Grant) MainActions() iter.Seq2[string, policy.Action] {
	return func(yield func(string, policy.Action) bool) {
		row := g.row()
		for _, resource := range namedResources {
			for _, text := range *namesIn(&row, resource) {
				x := g.Role.named[resource][0].On(resource, exampleOf(text))
				if x.Operation == policy.ACLAll {
					x.Operation = resource.Operations()[0]
				}
				if !yield(text, x) {
					return
				}
			}
		}
	}
}

// exampleOf returns a name that a pattern matches. For a prefix it is one that no narrower ACL is likely to match.
func exampleOf(text string) string {
	prefix, isPrefix := strings.CutSuffix(text, policy.Wildcard)
	if !isPrefix || prefix == "" {
		return text
	}
	return prefix + "-any-name"
}

// Added returns the ACLs of the grant that a user lacks.
func (g Grant) Added(has policy.ACLList) ([]policy.ACL, error) {
	isOwnGroup := func(p policy.ACL) bool { return p.Resource == group && containsAll(has, g.Role.allOn(p)) }
	if g.Role.NeedsGroup && !g.names(group) && !slices.ContainsFunc(patternsOf(has), isOwnGroup) {
		return nil, fmt.Errorf("the role %s needs the name of a queue, or a prefix", g.Role.Name)
	}
	return slices.DeleteFunc(g.ACLs(), func(acl policy.ACL) bool { return contains(has, acl) }), nil
}

func (g Grant) names(resource policy.ACLResource) bool {
	return slices.ContainsFunc(g.patterns, func(p policy.ACL) bool { return p.Resource == resource })
}

// Removed returns the ACLs that a user loses with the grant: the role ends on every name of the grant, and on no other.
// What the user's other roles need stays, unless they are only a part of this one.
func (g Grant) Removed(has policy.ACLList) []policy.ACL {
	revoked, implied, needed := setOf(g.patterns), g.impliedPatterns(), map[policy.ACL]bool{}
	for _, h := range holdings(has, g) {
		if h.role != g.Role || !revoked[h.pattern] && !implied[h.pattern] {
			maps.Copy(needed, setOf(h.role.allOn(h.pattern)))
		}
	}
	return slices.DeleteFunc(g.ACLs(), func(acl policy.ACL) bool { return needed[acl] || !contains(has, acl) })
}

// impliedPatterns returns the patterns that come with those of the grant, such as all groups for an admin of all topics.
func (g Grant) impliedPatterns() map[policy.ACL]bool {
	implied := map[policy.ACL]bool{}
	for _, p := range g.patterns {
		for _, acl := range g.Role.impliedBy(p) {
			implied[patternOf(acl)] = true
		}
	}
	return implied
}

func setOf(acls []policy.ACL) map[policy.ACL]bool {
	set := map[policy.ACL]bool{}
	for _, acl := range acls {
		set[acl] = true
	}
	return set
}

func contains(l policy.ACLList, acl policy.ACL) bool {
	_, found := slices.BinarySearchFunc(l, acl, policy.CompareACLs)
	return found
}

func containsAll(l policy.ACLList, acls []policy.ACL) bool {
	return !slices.ContainsFunc(acls, func(acl policy.ACL) bool { return !contains(l, acl) })
}
