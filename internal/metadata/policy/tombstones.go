package policy

import (
	"slices"
	"strings"

	"galgo"
)

// A tombstone is an ACL that allows nothing, and records the removal of another below Level5; see withdrawals.go in package metadata.
const tombstonePrefix = "withdrawn:"

// Tombstone returns what records the removal of the ACL.
func (a ACL) Tombstone() ACL {
	t := ACL{Resource: a.Resource, Prefixed: a.Prefixed, Name: tombstonePrefix + a.Name, Operation: ACLIdempotentWrite}
	if a.IsForAllNames() {
		t.Prefixed, t.Name = true, tombstonePrefix
	} else if len(t.Name) > galgo.NameMax {
		t.Prefixed, t.Name = true, strings.ToValidUTF8(t.Name[:galgo.NameMax], "")
	}
	return t
}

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

// Preview returns a table with only the principals that a change concerns, as they would be after it. Unlike Clone, any
// goroutine may call it.
func (pt *Table) Preview(c *PrincipalChange) Table {
	after := New()
	for p := range pt.Principals() {
		if c.Name == Wildcard || p.Name == Wildcard || p.Name == c.Name {
			after.put(p)
		}
	}
	after.Apply(c)
	return after
}
