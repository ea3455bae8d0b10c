package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A user with RuleManageUsers may reset the passwords of other users and manage their tokens. A new password or token lets
// it act as that user, so it must have all permissions of the user itself. No other user can lock root out or act under
// its name.

// PasswordReset is the body of schema.OperationResetPassword.
//
//	off  size   field
//	  0     1   version   1
//	  1     4   refusal   41 if the broker has found that the request will fail; otherwise 0
//	  5     n   user      identifier as on the wire
//	        2+n password  encoded argon2id hash; empty with a refusal
type PasswordReset struct {
	Refusal      galgo.Code // as in NewUser
	User         galgo.Identifier
	PasswordHash string
}

func (n PasswordReset) Append(b []byte) []byte {
	b = le.AppendUint32(append(b, stored.BodyVersion), uint32(n.Refusal))
	return appendHash(schema.UserRequest{User: n.User}.Append(b), n.PasswordHash)
}

// DecodePasswordReset reads the body of schema.OperationResetPassword.
func DecodePasswordReset(body []byte) (PasswordReset, error) {
	r := stored.NewReader("reset password body", body)
	r.Version(stored.BodyVersion)
	n := PasswordReset{Refusal: readRefusal(r, galgo.CodeUnauthorized), User: readIdentifier(r)}
	n.PasswordHash = readHashUnless(r, n.Refusal)
	return n, r.End()
}

// NewUserToken is the body of schema.OperationCreateUserToken.
//
//	off  size  field
//	  0     1  version  as in NewToken
//	  1     n  user     identifier as on the wire
//	      1+n  name
//	        8  expiry   µs from the timestamp on; 0 and 2^64-1: never
//	       32  hash     SHA-256 of the token
//	        n  origin   only in version 2
type NewUserToken struct {
	User  galgo.Identifier
	Token NewToken
}

func (n NewUserToken) Append(b []byte) []byte {
	return n.Token.appendFields(schema.UserRequest{User: n.User}.Append(append(b, n.Token.version())))
}

// DecodeNewUserToken reads the body of schema.OperationCreateUserToken.
func DecodeNewUserToken(body []byte) (NewUserToken, error) {
	r := stored.NewReader("create token of user body", body)
	version := r.VersionUpTo(tokenVersionOrigin)
	n := NewUserToken{User: readIdentifier(r), Token: readNewToken(r, version)}
	return n, r.End()
}

// tokenHolder finds a user whose tokens the caller may list and delete. Only a caller who may manage users learns
// that a user does not exist.
func (a authorizer) tokenHolder(caller uint32, id galgo.Identifier) (*User, galgo.Code) {
	u, ok := a.s.users.User(id)
	switch {
	case ok && u.ID == caller:
		return u, galgo.CodeOK
	case !a.allows(caller, RuleManageUsers, 0, 0):
		return nil, galgo.CodeUnauthorized
	case !ok:
		return nil, galgo.CodeResourceNotFound
	case u.ID == RootUser:
		return nil, galgo.CodeCannotModifyRootUser
	}
	return u, galgo.CodeOK
}

// credentialHolder finds a user for whom the caller may make a new credential.
func (a authorizer) credentialHolder(caller uint32, id galgo.Identifier) (*User, galgo.Code) {
	u, code := a.tokenHolder(caller, id)
	if code == galgo.CodeOK && !a.covers(caller, u.Permissions) {
		return nil, galgo.CodeUnauthorized
	}
	return u, code
}

func (a authorizer) covers(user uint32, p *galgo.Permissions) bool {
	u, ok := cow.Get(a.s.users.records, user)
	isAdmin := a.administers(user, "") && a.grants(user, policy.ACLAll.OnCluster())
	return user == RootUser || isAdmin || ok && Covers(u.Permissions, p)
}

// Covers reports whether who may do everything that p permits.
func (a authorizer) Covers(who schema.Actor, p *galgo.Permissions) bool {
	return a.s.users.exists(who) && a.covers(who.User, p)
}

// resettable finds a user whose password the caller may reset. Nobody may reset their own, or a stolen token or session
// of root would be enough to take over that account.
func (a authorizer) resettable(caller uint32, id galgo.Identifier) (*User, galgo.Code) {
	u, code := a.credentialHolder(caller, id)
	if code == galgo.CodeOK && u.ID == caller {
		return nil, galgo.CodeInvalidCredentials
	}
	return u, code
}

// TokenHolder finds a user whose tokens who may list and delete.
func (a authorizer) TokenHolder(who schema.Actor, id galgo.Identifier) (*User, galgo.Code) {
	if !a.s.users.exists(who) {
		return nil, galgo.CodeUnauthorized
	}
	return a.tokenHolder(who.User, id)
}

// MayResetPassword reports whether who may set the password of a user without knowing the current one.
func (a authorizer) MayResetPassword(who schema.Actor, id galgo.Identifier) bool {
	_, code := a.resettable(who.User, id)
	return a.s.users.exists(who) && code == galgo.CodeOK
}

func (m *Machine) resetPassword(c call, req PasswordReset) result {
	u, code := m.s.authorizer().resettable(c.user, req.User)
	switch {
	case code != galgo.CodeOK:
		return rejected(code)
	case req.Refusal != galgo.CodeOK:
		return outdated()
	}
	return m.s.withdrawPassword(c, u, req.PasswordHash)
}

func (m *Machine) createUserToken(c call, req NewUserToken) result {
	u, code := m.s.authorizer().credentialHolder(c.user, req.User)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	return m.createToken(c, u.ID, req.Token)
}

func (m *Machine) deleteUserToken(c call, req schema.DeleteUserTokenRequest) result {
	u, code := m.s.authorizer().tokenHolder(c.user, req.User)
	if code != galgo.CodeOK {
		return rejected(code)
	}
	return m.deleteToken(c, u.ID, TokenDeletion{Name: req.Name})
}
