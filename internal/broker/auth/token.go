package auth

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
)

// tokenBytes is the number of random bytes in a personal access token.
const tokenBytes = 50

// NewToken generates a personal access token: random bytes in base64, 68 characters. Anyone who has
// it can log in, so it is returned to its user and never stored.
func NewToken() string {
	secret := make([]byte, tokenBytes)
	rand.Read(secret) // never fails: the runtime ends the process instead
	return base64.StdEncoding.EncodeToString(secret)
}

// HashToken returns the hash under which a token is stored. A fast hash is enough, because 400
// random bits cannot be guessed. The time of a lookup reveals nothing, because an attacker cannot
// choose the hash.
func HashToken(token string) [sha256.Size]byte { return sha256.Sum256([]byte(token)) }

// TokenUsername marks the password that comes with it as an access token. A user may have this name too.
const TokenUsername = "token"

// CertificateToken takes the place of an access token for a client that signs in with its TLS certificate. The protocols
// have no other way to ask for that, and no real token is as short.
const CertificateToken = "certificate"

// SavedLoginName is the name of the access token that galgo login creates.
const SavedLoginName = "galgo-cli-session"

// OutlivingReason and OutlivingAdvice explain the refusal of the expiry of a new token.
const (
	OutlivingReason = "a token must not expire later than the token or certificate that makes it"
	OutlivingAdvice = "choose a shorter expiry, sign in with the password, or have an administrator run galgo token create --user, or set personal_access_token.independent"
)
