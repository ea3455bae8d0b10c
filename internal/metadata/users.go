package metadata

import (
	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on users. Each looks up the user, checks permissions, and then
// validates the request. The broker has already verified and hashed passwords (see NewUser and
// NewPassword).

func (m *Machine) createUser(c call, req NewUser) result {
	s := &m.s
	switch {
	case !s.authorizer().allows(c.user, RuleManageUsers, 0, 0):
		return rejected(galgo.CodeUnauthorized)
	case req.Refusal != galgo.CodeOK:
		return outdated() // the permission was granted after the broker's check
	case !usernameFits(s.level, req.Username):
		return rejected(galgo.CodeInvalidUsername)
	case cow.Has(s.users.names, req.Username):
		return rejected(galgo.CodeUserAlreadyExists)
	case req.FirstLogin && !s.awaitsFirstLogin(req.Username):
		return rejected(galgo.CodeResourceNotFound)
	case cow.Len(s.users.records) >= UsersMax:
		return rejected(galgo.CodeUsersLimitReached)
	}
	if code := s.catalog.checkGranted(req.Permissions, req.ExistingOnly); code != galgo.CodeOK {
		return rejected(code)
	}
	u := &User{
		ID: cow.LowestFree(s.users.records), Name: req.Username, CreatedAt: c.timestamp, Born: c.op,
		PasswordHash: req.PasswordHash, PasswordOp: c.op, Active: req.Active, Permissions: req.Permissions,
	}
	s.users.put(u)
	return result{payload: userDetails(u).Append(nil)}
}

func (m *Machine) updateUser(c call, req schema.UpdateUserRequest) result {
	s := &m.s
	old, code := s.managedUser(c, req.User)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	u := *old
	if req.Username != nil {
		u.Name = *req.Username
		if !usernameFits(s.level, u.Name) {
			return rejected(galgo.CodeInvalidUsername)
		}
		if owner, taken := cow.Get(s.users.names, u.Name); taken && owner != u.ID {
			return rejected(galgo.CodeUserAlreadyExists)
		}
	}
	if req.Status != nil {
		switch *req.Status { // other values change nothing
		case galgo.UserActive:
			u.Active = true
		case galgo.UserInactive:
			u.Active = false
		}
	}
	if u.ID == RootUser && !u.Active {
		return rejected(galgo.CodeInvalidUserStatus)
	}
	if code := s.renamePrincipal(old.Name, u.Name); code != galgo.CodeOK {
		return rejected(code)
	}
	var ended []galgo.ClientID
	if old.Active && !u.Active {
		ended = s.endSessions(&u, call{op: c.op})
	}
	s.users.put(&u)
	return result{ended: ended}
}

// renamePrincipal moves the claims of mirrors with the rights that they have copied, or no mirror could withdraw those. Denials
// lose their claims and so stay, because a new name must not escape them.
func (s *state) renamePrincipal(from, to string) galgo.Code {
	moved := map[mirrors.ACLSum]mirrors.ACLSum{}
	for _, acl := range s.principals.Principal(from).ACLs {
		was, is := policy.Binding{Principal: policy.UserPrefix + from, ACL: acl}, policy.Binding{Principal: policy.UserPrefix + to, ACL: acl}
		if !acl.Deny && !s.principals.HasBinding(is) {
			moved[was.Sum()] = is.Sum()
		}
	}
	code := s.principals.Rename(from, to)
	if code == galgo.CodeOK && len(moved) > 0 {
		s.mirrors.MoveClaims(moved)
	}
	return code
}

// deleteUser removes a user with its tokens, sessions, ACLs and quotas: the next user with this id or name must not
// inherit them.
func (m *Machine) deleteUser(c call, req schema.UserRequest) result {
	s := &m.s
	u, code := s.managedUser(c, req.User)
	switch {
	case code != galgo.CodeOK:
		return rejected(code)
	case u.ID == RootUser:
		return rejected(galgo.CodeCannotDeleteUser)
	}
	s.principals.Remove(u.Name)
	return result{ended: s.removeUser(u)}
}

func (s *state) removeUser(u *User) (ended []galgo.ClientID) {
	ended = s.endSessionsOf(u.ID, galgo.ClientID{})
	s.users.remove(u)
	s.consumers.forgetUser(u.ID)
	cow.Delete(&s.restore.users, u.ID)
	return ended
}

// changePassword requires the user's current password, even from an administrator. The
// broker has verified it against the hash that op Verified set, and must verify it again if the
// password has changed since.
func (m *Machine) changePassword(c call, req NewPassword) result {
	s := &m.s
	old, ok := s.users.User(req.User)
	switch {
	case !ok:
		return rejected(s.missingUser(c))
	case old.ID != c.user && !s.authorizer().allows(c.user, RuleManageUsers, 0, 0):
		return rejected(galgo.CodeUnauthorized)
	case old.PasswordOp != req.Verified:
		return outdated()
	case req.Refusal != galgo.CodeOK:
		return rejected(req.Refusal)
	}
	switch req.Effect {
	case PasswordWithdrawn:
		return s.withdrawPassword(c, old, req.PasswordHash)
	case PasswordRotated:
		u := *old
		u.PasswordHash, u.PasswordOp = req.PasswordHash, c.op
		s.users.put(&u)
		return result{}
	}
	return s.setPassword(c, *old, req.PasswordHash)
}

func (s *state) setPassword(c call, u User, hash string) result {
	u.PasswordHash, u.PasswordOp = hash, c.op
	ended := s.endSessions(&u, c)
	s.users.put(&u)
	return result{ended: ended}
}

func (m *Machine) updatePermissions(c call, req NewPermissions) result {
	s := &m.s
	old, code := s.managedUser(c, req.User)
	switch {
	case code != galgo.CodeOK:
		return rejected(code)
	case old.ID == RootUser:
		return rejected(galgo.CodeCannotChangePermissions)
	case req.Revoked != nil && !s.level.Has(schema.PartialGrants):
		return rejected(galgo.CodeFeatureUnavailable)
	case req.Refusal != galgo.CodeOK:
		return outdated()
	}
	u := *old
	if u.Permissions, code = req.resultFor(s, old); code != galgo.CodeOK {
		return rejected(code)
	}
	s.users.put(&u)
	s.endLostMemberships(u.Name)
	return result{}
}

// PermissionsFit reports whether a user can have so many permissions.
func PermissionsFit(p *galgo.Permissions) bool {
	return p == nil || codec.PermissionsSize(p) <= PermissionsMax
}

// managedUser finds a user that the caller may change.
func (s *state) managedUser(c call, id galgo.Identifier) (*User, galgo.Code) {
	u, ok := s.users.User(id)
	switch {
	case !ok:
		return nil, s.missingUser(c)
	case !s.authorizer().allows(c.user, RuleManageUsers, 0, 0):
		return nil, galgo.CodeUnauthorized
	}
	return u, galgo.CodeOK
}

// missingUser returns the code for a change of a user who does not exist. From Level3 on, a caller who may not change
// other users gets the same code as for an existing one, and so cannot find out which names exist.
func (s *state) missingUser(c call) galgo.Code {
	if s.level >= schema.Level3 && !s.authorizer().allows(c.user, RuleManageUsers, 0, 0) {
		return galgo.CodeUnauthorized
	}
	return galgo.CodeResourceNotFound
}

func usernameFits(level schema.Level, name string) bool {
	if level.Has(schema.LongUserNames) {
		return schema.ValidateUsername(name) == nil
	}
	return len(name) >= galgo.UsernameMin && len(name) <= galgo.UsernameMax
}

// sorted sorts permissions in place, streams and topics by id, which is the order in the state. The
// permissions must not be shared with anything else.
func sorted(p *galgo.Permissions) *galgo.Permissions {
	if p != nil {
		p.Sort()
	}
	return p
}

// endSessions ends the sessions of a user, except for the caller's own if it is one of them. The
// caller stores u.
func (s *state) endSessions(u *User, c call) (ended []galgo.ClientID) {
	var kept galgo.ClientID
	u.SessionsFrom, u.Kept = c.op, 0
	if own, ok := s.clients.Client(c.client); ok && own.User == u.ID {
		kept, u.Kept = own.ID, own.Epoch
	}
	return s.endSessionsOf(u.ID, kept)
}

// endSessionsOf removes a user's sessions from the client table, except for the session of the
// client given as kept. It returns the removed clients, by slot.
func (s *state) endSessionsOf(user uint32, kept galgo.ClientID) (ended []galgo.ClientID) {
	var gone []*Client
	cow.Each(s.clients.records, func(_ uint32, c *Client) bool {
		if c.User == user && c.ID != kept {
			gone = append(gone, c)
		}
		return true
	})
	for _, c := range gone {
		s.removeClient(c)
		ended = append(ended, c.ID)
	}
	return ended
}
