package classic

import "galgo/internal/protocol/iggy/wire"

// The login commands. Protocol 0.11 rejects them and has its own.
const (
	CommandLogin          = wire.CommandLegacyLogin
	CommandLoginWithToken = wire.CommandLegacyTokenLogin
)

// LoginRequest signs in with a password: [name][u8 length, password][u32 length, version] [u32 length, context]. A
// [Detector] makes use of the version and the context.
type LoginRequest struct {
	Username string
	Password string // 0..255 bytes on the wire; never logged
	Version  string
	Context  string
}

func DecodeLoginRequest(g Generation, body []byte) (LoginRequest, error) {
	r := read(g, "login", body)
	return result(&r, LoginRequest{
		Username: r.Name("username"),
		Password: r.String8("password"),
		Version:  r.String32("version"),
		Context:  r.String32("context"),
	})
}

// TokenLoginRequest signs in with a personal access token: [name].
type TokenLoginRequest struct{ Token string } // never logged

func DecodeTokenLoginRequest(g Generation, body []byte) (TokenLoginRequest, error) {
	r := read(g, "login with token", body)
	return result(&r, TokenLoginRequest{Token: r.Name("token")})
}
