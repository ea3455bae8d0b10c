package policy

import (
	"slices"
	"strings"
)

// A tombstone is an ACL that allows nothing, and records the removal of another below Level5; see withdrawals.go in package metadata.
const tombstonePrefix = "withdrawn:"

// IsTombstone reports whether the ACL only records the removal of another.
func (a ACL) IsTombstone() bool {
	return a.Operation == ACLIdempotentWrite && strings.HasPrefix(a.Name, tombstonePrefix)
}

// ListedACLs returns the ACLs without the tombstones of removed ones.
func (p *Principal) ListedACLs() []ACL {
	return slices.DeleteFunc(slices.Clone(p.ACLs), ACL.IsTombstone)
}

// HasTombstone reports whether the list records the removal of an ACL on a resource.
func (l ACLList) HasTombstone(resource ACLResource, name string) (found bool) {
	l.Each(resource, tombstonePrefix+name, func(acl ACL) { found = found || acl.IsTombstone() })
	return found
}

// RemoveTombstones removes those of all principals.
func (pt *Table) RemoveTombstones() {
	for _, p := range slices.Collect(pt.Principals()) {
		if slices.ContainsFunc(p.ACLs, ACL.IsTombstone) {
			p = new(*p)
			p.ACLs = p.ListedACLs()
			pt.put(p)
		}
	}
}
