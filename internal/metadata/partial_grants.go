package metadata

import (
	"galgo"
	"galgo/internal/api/permission"
)

// resultFor returns the permissions that a user has after the change.
func (n NewPermissions) resultFor(s *state, old *User) (*galgo.Permissions, galgo.Code) {
	if code := s.catalog.checkGranted(n.Permissions, n.ExistingOnly); code != galgo.CodeOK || n.Revoked == nil {
		return n.Permissions, code
	}
	p := permission.Change{Grant: n.Permissions, Revoke: n.Revoked}.Apply(old.Permissions)
	if !PermissionsFit(p) {
		return nil, galgo.CodeInvalidSizeBytes
	}
	return p, galgo.CodeOK
}
