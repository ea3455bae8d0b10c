package wire

import (
	"strings"

	"galgo/internal/message/codec"
)

// ClientVersion starts every login.
type ClientVersion struct {
	Protocol   Version
	SDKName    string // 1..255 bytes
	SDKVersion string // 1..255 bytes
}

// PasswordLogin holds the credentials of a login request with a password.
type PasswordLogin struct {
	Username string // 1..255 bytes on the wire
	Password string // 0..255 bytes on the wire
	Context  string // ignored by servers
}

// TokenLogin holds the credentials of a login request with an access token.
type TokenLogin struct {
	Token   string // 0..255 bytes on the wire
	Context string // ignored by servers
}

// RegisterRequest is a login with a password or a token. The encoding does not distinguish the two, so a decoded
// request holds each of them that parses: a server tries Password first, and Token if the password is refused. A
// request to be sent holds exactly one.
//
//	u32 version, name SDK, name SDK version, from 0.12 on 32 bytes of secret, then
//	password form: name username, u8 length and password, u32 length and context
//	token form:    u8 length and token, u32 length and context
type RegisterRequest struct {
	Client   ClientVersion
	Secret   [SecretSize]byte
	Password *PasswordLogin
	Token    *TokenLogin
}

func (r RegisterRequest) Append(b []byte) []byte {
	b = r.Client.Append(b)
	if r.Client.Is012() {
		b = append(b, r.Secret[:]...)
	}
	if r.Password != nil {
		b = codec.AppendBytes8(b, r.Password.Username)
		b = codec.AppendBytes8(b, r.Password.Password)
		return codec.AppendBytes32(b, r.Password.Context)
	}
	if r.Token == nil {
		panic("wire: sign-in with neither password nor token")
	}
	b = codec.AppendBytes8(b, r.Token.Token)
	return codec.AppendBytes32(b, r.Token.Context)
}

// DecodeClientVersion reads the prefix that password logins and token logins share. It returns the remaining bytes,
// which are a slice of body and not a copy, for DecodeLogin. A server checks the version before it decodes the
// credentials.
func DecodeClientVersion(body []byte) (v ClientVersion, rest []byte, err error) {
	c := codec.NewReader("sign-in", body)
	v = ClientVersion{
		Protocol:   Version(c.Uint32("protocol version")),
		SDKName:    c.Name("SDK name"),
		SDKVersion: c.Name("SDK version"),
	}
	rest = c.Rest()
	if c.Err() != nil {
		return ClientVersion{}, nil, c.Err()
	}
	return v, rest, nil
}

// DecodeLogin reads the credentials of a login. Both results are nil if the bytes are neither a password login nor a
// token login.
func DecodeLogin(rest []byte) (*PasswordLogin, *TokenLogin) {
	return decodePassword(rest), decodeToken(rest)
}

func decodePassword(rest []byte) *PasswordLogin {
	c := codec.NewReader("sign-in with password", rest)
	login := PasswordLogin{
		Username: c.Name("username"),
		Password: c.String8("password"),
		Context:  c.String32("context"),
	}
	if c.Err() != nil {
		return nil
	}
	return &login
}

func decodeToken(rest []byte) *TokenLogin {
	c := codec.NewReader("sign-in with token", rest)
	login := TokenLogin{
		Token:   c.String8("token"),
		Context: c.String32("context"),
	}
	if c.Err() != nil {
		return nil
	}
	return &login
}

// DecodeRegisterRequest reads a login. It fails if the client version does not decode, or if the rest is neither a
// password login nor a token login.
func DecodeRegisterRequest(body []byte) (RegisterRequest, error) {
	v, rest, err := DecodeClientVersion(body)
	if err != nil {
		return RegisterRequest{}, err
	}
	r := RegisterRequest{Client: v}
	if v.Is012() {
		r.Secret, rest, _ = CutSecret(rest)
	}
	r.Password, r.Token = DecodeLogin(rest)
	if r.Password == nil && r.Token == nil {
		return RegisterRequest{}, &codec.DecodeError{Body: "sign-in", Field: "credentials", Offset: len(body) - len(rest), Reason: "neither password nor token"}
	}
	return r, nil
}

// IsStable reports whether the client is a stable release, and not a development build. Stable releases know more error
// codes than earlier builds: which resource is missing when an offset is read or deleted, and that a partition has too
// many consumer offsets.
// galgo's own client has always been served like those builds, and finds the missing resource itself.
func (v ClientVersion) IsStable() bool {
	return SemverOf(v.SDKVersion) != 0 && !strings.Contains(v.SDKVersion, "-") && !strings.HasPrefix(v.SDKName, "galgo")
}

// Is012 reports whether the client speaks protocol 0.12.
func (v ClientVersion) Is012() bool { return v.Protocol >= Version012 }

// HasInterimLayouts reports whether the client is a development build that sends an accepted number, but was made
// before the layouts of 0.12 were final.
func (v ClientVersion) HasInterimLayouts() bool {
	return v.Is012() && v.Protocol < VersionMax && strings.Contains(v.SDKVersion, "-edge")
}

func (v ClientVersion) Append(b []byte) []byte {
	return codec.AppendBytes8(codec.AppendBytes8(le.AppendUint32(b, uint32(v.Protocol)), v.SDKName), v.SDKVersion)
}

// SecretSize is the length in bytes of the secret with which a client of 0.12 binds connections to its session.
const SecretSize = 32

// CutSecret splits what follows the client version in a login of 0.12 into the secret and the credentials.
func CutSecret(rest []byte) (secret [SecretSize]byte, credentials []byte, ok bool) {
	if len(rest) < SecretSize {
		return secret, nil, false
	}
	return [SecretSize]byte(rest), rest[SecretSize:], true
}

// BindRequest puts a session on one more connection: the client version as in a login, [16 client][u64 session]
// [u64 metadata op][32 secret].
type BindRequest struct {
	Version ClientVersion
	SessionRef
	Secret [SecretSize]byte
}

func (r BindRequest) Append(b []byte) []byte {
	return append(r.SessionRef.Append(r.Version.Append(b)), r.Secret[:]...)
}

// DecodeBindRequest reads the body. The session may be 0.
func DecodeBindRequest(body []byte) (BindRequest, error) {
	v, rest, err := DecodeClientVersion(body)
	if err != nil {
		return BindRequest{}, err
	}
	c := codec.NewReader("bind session", rest)
	r := BindRequest{Version: v, SessionRef: readSessionRef(&c)}
	copy(r.Secret[:], c.Bytes("secret", SecretSize))
	if c.Err() != nil {
		return BindRequest{}, c.Err()
	}
	return r, nil
}
