package metadata

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

func newRestoredDenials() cow.Map[uint32, *PrincipalChange] {
	return cow.NewSized[uint32](func(c *PrincipalChange) int { return len(c.Append(nil)) })
}

// noteDenials reduces a change to the denials that a principal lacks, and records them for undoDenials.
func (rt *restoreTable) noteDenials(c *PrincipalChange, p *Principal) *PrincipalChange {
	added := slices.DeleteFunc(slices.Clone(c.Add), func(a ACL) bool {
		_, has := slices.BinarySearchFunc(p.ACLs, a, CompareACLs)
		return has || !a.Deny
	})
	if len(added) > 0 {
		cow.Set(&rt.denials, uint32(cow.Len(rt.denials)), &PrincipalChange{Name: c.Name, Remove: added})
	}
	return &PrincipalChange{Name: c.Name, Add: added}
}

func (rt *restoreTable) undoDenials(pt *principalTable) {
	for c := range cow.From(rt.denials, 0) {
		pt.apply(c) // A removal exceeds no limit.
	}
	rt.denials = newRestoredDenials()
}

// appendRestoredDenials appends
//
//	size  field
//	   4  changes  count; each a PrincipalChange that removes denials if the running restore does not complete
func appendRestoredDenials(s *state, b []byte) []byte {
	return appendList(b, slices.Collect(cow.From(s.restore.denials, 0)), func(b []byte, c *PrincipalChange) []byte { return c.Append(b) })
}

func decodeRestoredDenials(s *state, r *reader) {
	for i, c := range readList(r, StateMax, aclSizeMin, func() PrincipalChange { return readPrincipalChange(r) }) {
		if s.level < schema.Level5 || len(c.Remove) == 0 || len(c.Add) > 0 {
			r.fail(ErrCorrupt, "the restored denials of %q are no removal, or are recorded below level 5", c.Name)
		}
		cow.Set(&s.restore.denials, uint32(i), &c)
	}
}
