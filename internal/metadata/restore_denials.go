package metadata

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

func newRestoredDenials() cow.Map[uint32, *policy.PrincipalChange] {
	return cow.NewSized[uint32](func(c *policy.PrincipalChange) int { return len(c.Append(nil)) })
}

// carryDenials gives a topic that is restored under another name the denials that this cluster has for its original.
func (s *state) carryDenials(original, name string) error {
	if s.restore.last.Whole() || original == name || !s.level.Has(schema.WholeCopies) {
		return nil
	}
	for _, p := range slices.Collect(s.principals.Principals()) {
		for denials := range slices.Chunk(p.DenialsForCopy(original, name, true), policy.ACLsPerChangeMax) {
			err := s.addRestoredPrincipal(&policy.PrincipalChange{Name: p.Name, Add: denials})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// noteDenials reduces a change to the denials that a principal lacks, and records them for undoDenials.
func (rt *restoreTable) noteDenials(c *policy.PrincipalChange, p *policy.Principal) *policy.PrincipalChange {
	added := slices.DeleteFunc(slices.Clone(c.Add), func(a policy.ACL) bool {
		_, has := slices.BinarySearchFunc(p.ACLs, a, policy.CompareACLs)
		return has || !a.Deny
	})
	if len(added) > 0 {
		cow.Set(&rt.denials, uint32(cow.Len(rt.denials)), &policy.PrincipalChange{Name: c.Name, Remove: added})
	}
	return &policy.PrincipalChange{Name: c.Name, Add: added}
}

func (rt *restoreTable) undoDenials(pt *policy.Table) {
	for c := range cow.From(rt.denials, 0) {
		pt.Apply(c) // A removal exceeds no limit.
	}
	rt.denials = newRestoredDenials()
}

// appendRestoredDenials appends
//
//	size  field
//	   4  changes  count; each a PrincipalChange that removes denials if the running restore does not complete
func (s *state) appendRestoredDenials(b []byte) []byte {
	return stored.AppendList(b, slices.Collect(cow.From(s.restore.denials, 0)), func(b []byte, c *policy.PrincipalChange) []byte { return c.Append(b) })
}

func (s *state) decodeRestoredDenials(r *stored.Reader) {
	for i, c := range stored.ReadList(r, StateMax, policy.ACLSizeMin, func() policy.PrincipalChange { return policy.ReadPrincipalChange(r) }) {
		if !s.level.Has(schema.EnforcedACLs) || len(c.Remove) == 0 || len(c.Add) > 0 {
			r.Fail(stored.ErrCorrupt, "the restored denials of %q are no removal, or are recorded below level 5", c.Name)
		}
		cow.Set(&s.restore.denials, uint32(i), &c)
	}
}
