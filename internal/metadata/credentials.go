package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// This file has the log bodies of requests that carry a secret. The broker verifies or hashes the
// secret before the request is proposed, so replicas never see or hash a password.

// CredentialKind says how a user authenticated.
type CredentialKind uint8

// The kinds of credentials.
const (
	CredentialPassword CredentialKind = 1 + iota
	CredentialToken
)

// Credential is the body of Register in the log. It identifies the password or token that the
// broker has verified for the user in the header, by the op that created it. If that credential was
// replaced or deleted before the Register is applied, the login fails.
//
//	off  size  field
//	  0     1  version  1; 2 for a shared session; from level 5, 3 for one whose credential expires
//	  1     1  kind     1 password, 2 token
//	  2     8  op       that set the password, or made the token
//	 10     1  replica  where the connection is
//	 11     8  boot     boot number of that replica; 0 without a cluster
//	 19    32  secret   from version 2: see SecretHash; not zero
//	 51     8  expires  only in version 3: µs; not zero
type Credential struct {
	Kind      CredentialKind
	Op        uint64
	Home      Home       // node that has the connection
	Secret    SecretHash // zero unless the session is shared
	ExpiresAt uint64     // see Sharing
}

const credentialVersionShared, credentialVersionExpiry = 2, 3

// PasswordOf returns the Credential for the user's current password.
func PasswordOf(u *User) Credential { return Credential{Kind: CredentialPassword, Op: u.PasswordOp} }

func (c Credential) Append(b []byte) []byte {
	at := len(b)
	b = c.Home.append(le.AppendUint64(append(b, internalVersion, byte(c.Kind)), c.Op))
	if c.Secret == (SecretHash{}) {
		return b
	}
	b[at] = credentialVersionShared
	if b = append(b, c.Secret[:]...); c.ExpiresAt == 0 {
		return b
	}
	b[at] = credentialVersionExpiry
	return le.AppendUint64(b, c.ExpiresAt)
}

// DecodeCredential reads the body of Register.
func DecodeCredential(body []byte) (Credential, error) {
	r := reader{part: "register body", b: body}
	version := r.versionUpTo(credentialVersionExpiry)
	c := Credential{Kind: CredentialKind(r.u8()), Op: r.u64(), Home: r.home()}
	if version >= credentialVersionShared {
		c.Secret = r.secret()
	}
	if version == credentialVersionExpiry {
		if c.ExpiresAt = r.u64(); c.ExpiresAt == 0 {
			r.fail(ErrCorrupt, "version %d without an expiry", version)
		}
	}
	if r.err == nil && c.Kind != CredentialPassword && c.Kind != CredentialToken {
		r.fail(ErrCorrupt, "credential of unknown kind %d", c.Kind)
	}
	return c, r.end()
}

// NewUser is the body of CreateUser in the log.
//
//	off  size   field
//	  0     1   version      1; 2, from level 3: permissions must be on existing streams and topics;
//	                         3, from level 5: the name must have an ACL that allows something
//	  1     4   refusal      code that the broker has found; 0: none
//	  5   1+n   username
//	        2+n password     encoded argon2id hash; empty with a refusal
//	        1   active       0 or 1
//	        1   permitted    1 if permissions follow; 0 with a refusal
//	      4+n   permissions  as on the wire, streams and topics ascending by id
type NewUser struct {
	// Refusal is galgo.CodeUnauthorized if the broker found that the caller may not create users.
	// In that case the broker has not hashed the password.
	Refusal      galgo.Code
	Username     string
	PasswordHash string
	Active       bool
	Permissions  *galgo.Permissions
	// ExistingOnly refuses permissions on a stream or topic that does not exist. It needs Level3.
	ExistingOnly bool
	// FirstLogin refuses the user unless View.AwaitsFirstLogin still holds. It needs Level5, and excludes ExistingOnly.
	FirstLogin bool
}

// newUserVersionFirstLogin is the version of a NewUser with FirstLogin.
const newUserVersionFirstLogin = 3

// grantVersionExisting is the version of a NewUser or NewPermissions with ExistingOnly.
const grantVersionExisting = 2

func grantVersion(existingOnly bool) byte {
	if existingOnly {
		return grantVersionExisting
	}
	return internalVersion
}

// Append encodes the operation as the body of a log entry, and appends it to b. It sorts the permissions.
func (n NewUser) Append(b []byte) []byte {
	version := grantVersion(n.ExistingOnly)
	if n.FirstLogin {
		version = newUserVersionFirstLogin
	}
	b = le.AppendUint32(append(b, version), uint32(n.Refusal))
	b = appendName(b, n.Username)
	b = appendHash(b, n.PasswordHash)
	b = appendBool(b, n.Active)
	return appendPermissions(b, sorted(n.Permissions))
}

// DecodeNewUser reads the body of CreateUser in the log.
func DecodeNewUser(body []byte) (NewUser, error) {
	r := reader{part: "create user body", b: body}
	version := r.versionUpTo(newUserVersionFirstLogin)
	n := NewUser{ExistingOnly: version == grantVersionExisting, FirstLogin: version == newUserVersionFirstLogin}
	n.Refusal = r.refusal(galgo.CodeUnauthorized)
	n.Username = r.name(1, NameMax)
	n.PasswordHash = r.hashUnless(n.Refusal)
	n.Active = r.bool()
	n.Permissions = r.permissionsUnless(n.Refusal)
	return n, r.end()
}

// PasswordEffect says what ends with the former password. The numbers are stored.
type PasswordEffect uint8

const (
	PasswordChanged   PasswordEffect = iota // the logins of the user, except the caller's
	PasswordRotated                         // nothing, as in Kafka
	PasswordWithdrawn                       // those logins, and the access tokens that logins have made
)

// NewPassword is the body of ChangePassword in the log.
//
//	off  size   field
//	  0     1   version   1 plus the effect, which is 0 below level 5
//	  1     4   refusal   code that the broker has found; 0: none
//	  5     8   verified  op that set the hash which the current password was checked with
//	 13     n   user      identifier as on the wire
//	        2+n password  encoded argon2id hash; empty with a refusal
type NewPassword struct {
	// Refusal is the result of the broker's check: no such user (galgo.CodeResourceNotFound), no
	// permission (galgo.CodeUnauthorized), or a wrong current password
	// (galgo.CodeInvalidCredentials).
	Refusal      galgo.Code
	Verified     uint64
	User         galgo.Identifier
	PasswordHash string
	Effect       PasswordEffect
}

func (n NewPassword) Append(b []byte) []byte {
	b = le.AppendUint32(append(b, internalVersion+uint8(n.Effect)), uint32(n.Refusal))
	b = le.AppendUint64(b, n.Verified)
	b = schema.UserRequest{User: n.User}.Append(b)
	return appendHash(b, n.PasswordHash)
}

// DecodeNewPassword reads the body of ChangePassword in the log.
func DecodeNewPassword(body []byte) (NewPassword, error) {
	r := reader{part: "change password body", b: body}
	effect := PasswordEffect(r.versionUpTo(internalVersion+uint8(PasswordWithdrawn)) - internalVersion)
	n := NewPassword{Effect: effect, Refusal: r.refusal(galgo.CodeResourceNotFound, galgo.CodeUnauthorized, galgo.CodeInvalidCredentials)}
	n.Verified = r.u64()
	n.User = r.identifier()
	n.PasswordHash = r.hashUnless(n.Refusal)
	return n, r.end()
}

// NewPermissions is the body of UpdatePermissions in the log. It has no secret. The broker rewrites the
// request to leave the permissions out if the caller may not change them: they can be long.
//
//	off  size   field
//	  0     1   version      1; 2, from level 3: permissions must be on existing streams and topics; 3, from level 5: grant and revoke
//	  1     4   refusal      code that the broker has found; 0: none
//	  5     n   user         identifier as on the wire
//	        1   permitted    1 if permissions follow; 0 with a refusal
//	      4+n   permissions  as on the wire, streams and topics ascending by id
//	        1   existing     only in version 3, like the rest: 1 if the permissions must be as in version 2
//	    1+4+n   revoked      the byte 1, and permissions as above
type NewPermissions struct {
	// Refusal is the result of the broker's check: no such user (galgo.CodeResourceNotFound), or no
	// permission (galgo.CodeUnauthorized). Nil permissions without a refusal revoke all
	// permissions.
	Refusal      galgo.Code
	User         galgo.Identifier
	Permissions  *galgo.Permissions
	ExistingOnly bool // as in NewUser
	// Unless Revoked is nil, the user keeps its permissions, gains Permissions, and then loses Revoked.
	Revoked *galgo.Permissions
}

// grantVersionPartial is the version of a NewPermissions with Revoked.
const grantVersionPartial = 3

// Append encodes the operation as the body of a log entry, and appends it to b. It sorts the permissions.
func (n NewPermissions) Append(b []byte) []byte {
	version := grantVersion(n.ExistingOnly)
	if n.Revoked != nil {
		version = grantVersionPartial
	}
	b = le.AppendUint32(append(b, version), uint32(n.Refusal))
	b = schema.UserRequest{User: n.User}.Append(b)
	if b = appendPermissions(b, sorted(n.Permissions)); n.Revoked != nil {
		b = appendPermissions(appendBool(b, n.ExistingOnly), sorted(n.Revoked))
	}
	return b
}

// DecodeNewPermissions reads the body of UpdatePermissions in the log.
func DecodeNewPermissions(body []byte) (NewPermissions, error) {
	r := reader{part: "update permissions body", b: body}
	version := r.versionUpTo(grantVersionPartial)
	n := NewPermissions{ExistingOnly: version == grantVersionExisting}
	n.Refusal = r.refusal(galgo.CodeResourceNotFound, galgo.CodeUnauthorized)
	n.User = r.identifier()
	n.Permissions = r.permissionsUnless(n.Refusal)
	if version == grantVersionPartial {
		if n.ExistingOnly, n.Revoked = r.bool(), r.permissionsUnless(n.Refusal); n.Revoked == nil {
			r.fail(ErrCorrupt, "version %d lacks the revoked permissions", version)
		}
	}
	return n, r.end()
}

// NewToken is the body of CreatePersonalAccessToken in the log.
//
//	off  size  field
//	  0     1  version  1; 2 from level 5
//	  1   1+n  name
//	       8   expiry   µs from the timestamp on; 0 and 2^64-1: never
//	      32   hash     SHA-256 of the token
//	       n   origin   only in version 2: see TokenOrigin
type NewToken struct {
	Name   string
	Expiry uint64
	Hash   TokenHash
	Origin TokenOrigin
}

const tokenVersionOrigin = 2

func (n NewToken) version() byte {
	if n.Origin.Maker != MadeByUnknown {
		return tokenVersionOrigin
	}
	return internalVersion
}

func (n NewToken) Append(b []byte) []byte { return n.appendFields(append(b, n.version())) }

func (n NewToken) appendFields(b []byte) []byte {
	b = le.AppendUint64(appendName(b, n.Name), n.Expiry)
	if b = append(b, n.Hash[:]...); n.version() == tokenVersionOrigin {
		b = n.Origin.append(b)
	}
	return b
}

// DecodeNewToken reads the body of CreatePersonalAccessToken in the log.
func DecodeNewToken(body []byte) (NewToken, error) {
	r := reader{part: "create token body", b: body}
	n := r.newToken(r.versionUpTo(tokenVersionOrigin))
	return n, r.end()
}

func (r *reader) newToken(version uint8) NewToken {
	n := NewToken{Name: r.name(1, NameMax), Expiry: r.u64()}
	copy(n.Hash[:], r.bytes(uint64(len(n.Hash))))
	if version == tokenVersionOrigin {
		n.Origin = readTokenOrigin(r)
	}
	return n
}

// refusal reads a code that must be 0 or one of codes.
func (r *reader) refusal(codes ...galgo.Code) galgo.Code {
	code := galgo.Code(r.u32())
	if code == galgo.CodeOK {
		return code
	}
	for _, c := range codes {
		if c == code {
			return code
		}
	}
	r.fail(ErrCorrupt, "refusal with unexpected code %d", code)
	return code
}

// permissionsUnless reads permissions, which must be absent with a refusal.
func (r *reader) permissionsUnless(refusal galgo.Code) *galgo.Permissions {
	p := r.permissions()
	if p != nil && refusal != galgo.CodeOK {
		r.fail(ErrCorrupt, "a refused request must not have permissions")
	}
	return p
}

// hashUnless reads a password hash, which must be empty if and only if the broker refused the
// request.
func (r *reader) hashUnless(refusal galgo.Code) string {
	if refusal == galgo.CodeOK {
		return r.passwordHash()
	}
	if n := r.u16(); n != 0 {
		r.fail(ErrCorrupt, "a refused request must not have a password hash, but has one of %d bytes", n)
	}
	return ""
}
