package metadata

import "slices"

// IsStored reports whether a view has exactly this binding.
func (b Binding) IsStored(v *View) bool {
	_, found := slices.BinarySearchFunc(v.Principal(storedName(b.Principal)).ACLs, b.ACL, CompareACLs)
	return found
}
