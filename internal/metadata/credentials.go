package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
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
	b = c.Home.append(le.AppendUint64(append(b, stored.BodyVersion, byte(c.Kind)), c.Op))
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
	r := stored.NewReader("register body", body)
	version := r.VersionUpTo(credentialVersionExpiry)
	c := Credential{Kind: CredentialKind(r.Uint8()), Op: r.Uint64(), Home: readHome(r)}
	if version >= credentialVersionShared {
		c.Secret = readSecret(r)
	}
	if version == credentialVersionExpiry {
		if c.ExpiresAt = r.Uint64(); c.ExpiresAt == 0 {
			r.Fail(stored.ErrCorrupt, "version %d without an expiry", version)
		}
	}
	if r.Err() == nil && c.Kind != CredentialPassword && c.Kind != CredentialToken {
		r.Fail(stored.ErrCorrupt, "credential of unknown kind %d", c.Kind)
	}
	return c, r.End()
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
	return stored.BodyVersion
}

// Append encodes the operation as the body of a log entry, and appends it to b. It sorts the permissions.
func (n NewUser) Append(b []byte) []byte {
	version := grantVersion(n.ExistingOnly)
	if n.FirstLogin {
		version = newUserVersionFirstLogin
	}
	b = le.AppendUint32(append(b, version), uint32(n.Refusal))
	b = stored.AppendName(b, n.Username)
	b = appendHash(b, n.PasswordHash)
	b = stored.AppendBool(b, n.Active)
	return appendPermissions(b, sorted(n.Permissions))
}

// DecodeNewUser reads the body of CreateUser in the log.
func DecodeNewUser(body []byte) (NewUser, error) {
	r := stored.NewReader("create user body", body)
	version := r.VersionUpTo(newUserVersionFirstLogin)
	n := NewUser{ExistingOnly: version == grantVersionExisting, FirstLogin: version == newUserVersionFirstLogin}
	n.Refusal = readRefusal(r, galgo.CodeUnauthorized)
	n.Username = r.Name(1, NameMax)
	n.PasswordHash = readHashUnless(r, n.Refusal)
	n.Active = r.Bool()
	n.Permissions = readPermissionsUnless(r, n.Refusal)
	return n, r.End()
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
	b = le.AppendUint32(append(b, stored.BodyVersion+uint8(n.Effect)), uint32(n.Refusal))
	b = le.AppendUint64(b, n.Verified)
	b = schema.UserRequest{User: n.User}.Append(b)
	return appendHash(b, n.PasswordHash)
}

// DecodeNewPassword reads the body of ChangePassword in the log.
func DecodeNewPassword(body []byte) (NewPassword, error) {
	r := stored.NewReader("change password body", body)
	effect := PasswordEffect(r.VersionUpTo(stored.BodyVersion+uint8(PasswordWithdrawn)) - stored.BodyVersion)
	n := NewPassword{Effect: effect, Refusal: readRefusal(r, galgo.CodeResourceNotFound, galgo.CodeUnauthorized, galgo.CodeInvalidCredentials)}
	n.Verified = r.Uint64()
	n.User = readIdentifier(r)
	n.PasswordHash = readHashUnless(r, n.Refusal)
	return n, r.End()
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
		b = appendPermissions(stored.AppendBool(b, n.ExistingOnly), sorted(n.Revoked))
	}
	return b
}

// DecodeNewPermissions reads the body of UpdatePermissions in the log.
func DecodeNewPermissions(body []byte) (NewPermissions, error) {
	r := stored.NewReader("update permissions body", body)
	version := r.VersionUpTo(grantVersionPartial)
	n := NewPermissions{ExistingOnly: version == grantVersionExisting}
	n.Refusal = readRefusal(r, galgo.CodeResourceNotFound, galgo.CodeUnauthorized)
	n.User = readIdentifier(r)
	n.Permissions = readPermissionsUnless(r, n.Refusal)
	if version == grantVersionPartial {
		if n.ExistingOnly, n.Revoked = r.Bool(), readPermissionsUnless(r, n.Refusal); n.Revoked == nil {
			r.Fail(stored.ErrCorrupt, "version %d lacks the revoked permissions", version)
		}
	}
	return n, r.End()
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
	return stored.BodyVersion
}

func (n NewToken) Append(b []byte) []byte { return n.appendFields(append(b, n.version())) }

func (n NewToken) appendFields(b []byte) []byte {
	b = le.AppendUint64(stored.AppendName(b, n.Name), n.Expiry)
	if b = append(b, n.Hash[:]...); n.version() == tokenVersionOrigin {
		b = n.Origin.append(b)
	}
	return b
}

// DecodeNewToken reads the body of CreatePersonalAccessToken in the log.
func DecodeNewToken(body []byte) (NewToken, error) {
	r := stored.NewReader("create token body", body)
	n := readNewToken(r, r.VersionUpTo(tokenVersionOrigin))
	return n, r.End()
}

func readNewToken(r *stored.Reader, version uint8) NewToken {
	n := NewToken{Name: r.Name(1, NameMax), Expiry: r.Uint64()}
	copy(n.Hash[:], r.Bytes(uint64(len(n.Hash))))
	if version == tokenVersionOrigin {
		n.Origin = readTokenOrigin(r)
	}
	return n
}

// readRefusal reads a code that must be 0 or one of codes.
func readRefusal(r *stored.Reader, codes ...galgo.Code) galgo.Code {
	code := galgo.Code(r.Uint32())
	if code == galgo.CodeOK {
		return code
	}
	for _, c := range codes {
		if c == code {
			return code
		}
	}
	r.Fail(stored.ErrCorrupt, "refusal with unexpected code %d", code)
	return code
}

// readPermissionsUnless reads permissions, which must be absent with a refusal.
func readPermissionsUnless(r *stored.Reader, refusal galgo.Code) *galgo.Permissions {
	p := readPermissions(r)
	if p != nil && refusal != galgo.CodeOK {
		r.Fail(stored.ErrCorrupt, "a refused request must not have permissions")
	}
	return p
}

// readHashUnless reads a password hash, which must be empty if and only if the broker refused the
// request.
func readHashUnless(r *stored.Reader, refusal galgo.Code) string {
	if refusal == galgo.CodeOK {
		return readPasswordHash(r)
	}
	if n := r.Uint16(); n != 0 {
		r.Fail(stored.ErrCorrupt, "a refused request must not have a password hash, but has one of %d bytes", n)
	}
	return ""
}
