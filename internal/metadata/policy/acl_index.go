package policy

import (
	"maps"
	"net/netip"

	"galgo"
	"galgo/internal/metadata/cow"
)

// aclIndex holds what decisions would otherwise compute from the ACLs of all users, for each batch.
type aclIndex struct {
	denials int
	hosts   cow.Map[string, parsedHost]
	// groupsByKey counts the literal ACLs on each group, by the key of a single consumer with that name.
	groupsByKey cow.Map[uint32, map[string]int]
}

type parsedHost struct {
	network netip.Prefix
	acls    int
}

func newACLIndex() aclIndex {
	return aclIndex{0, cow.New[string, parsedHost](), cow.New[uint32, map[string]int]()}
}

func (x *aclIndex) copied() aclIndex {
	return aclIndex{x.denials, cow.Clone(x.hosts), cow.Clone(x.groupsByKey)}
}

// count adds an ACL for the sign 1, and removes it for -1.
func (x *aclIndex) count(a ACL, sign int) {
	if a.Deny {
		x.denials += sign
	}
	if old, _ := cow.Get(x.hosts, a.Host); a.Host != "" && old.acls+sign > 0 {
		cow.Set(&x.hosts, a.Host, parsedHost{a.network(), old.acls + sign})
	} else {
		cow.Delete(&x.hosts, a.Host)
	}
	if a.Resource != ACLOnGroup || a.Prefixed || a.IsForAllNames() {
		return
	}
	key, names := galgo.HashKey([]byte(a.Name)), map[string]int{}
	old, _ := cow.Get(x.groupsByKey, key)
	maps.Copy(names, old)
	if names[a.Name] += sign; names[a.Name] == 0 {
		delete(names, a.Name)
	}
	if cow.Set(&x.groupsByKey, key, names); len(names) == 0 {
		cow.Delete(&x.groupsByKey, key)
	}
}

// NetworkOf returns the addresses of the Host of a stored ACL, without parsing it again.
func (pt *View) NetworkOf(a ACL) netip.Prefix {
	parsed, _ := cow.Get(pt.index.hosts, a.Host)
	return parsed.network
}

// HasDenials reports whether any ACL denies something.
func (pt *View) HasDenials() bool { return pt.index.denials > 0 }

// GroupsWithKey counts the literal ACLs on each group whose name has a galgo.HashKey. The map must not be changed.
func (pt *View) GroupsWithKey(key uint32) map[string]int {
	names, _ := cow.Get(pt.index.groupsByKey, key)
	return names
}
