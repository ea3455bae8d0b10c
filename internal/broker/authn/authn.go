// Package authn authenticates clients by password, SCRAM, access token or certificate, or by the claims of a token that a protocol has signed.
//
// A wrong password costs the same time whether or not the user exists, and repeated failures are throttled across all
// connections and protocols. Authentication changes no replicated state; opening a session is the broker's job.
package authn

import (
	"context"
	"errors"
	"log/slog"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/await"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

// Passwords hashes and checks passwords; *auth.Hasher implements it. A wrong password must cost the same in each method. The
// methods fail only with auth.ErrFormat, auth.ErrBusy or the error of the context.
type Passwords interface {
	Hash(ctx context.Context, password []byte) (string, error)
	Verify(ctx context.Context, hash string, password []byte) (bool, error)
	VerifyUncached(ctx context.Context, hash string, password []byte) (bool, error)
	VerifyNothing(ctx context.Context, password []byte) error
	Observe(auth.Observer)
}

// Credentials are what a client logs in with. If a protocol cannot distinguish a password from a token, it sets both:
// the token is tried if the password is refused.
type Credentials struct {
	Password *Password
	Token    *string
}

// Password is a user name with its password.
type Password struct{ Name, Password string }

// Identity is an authenticated user.
type Identity struct {
	Actor schema.Actor
	// ExpiresAt is when the token of the login expires, in µs since the Unix epoch, or 0 for never.
	ExpiresAt uint64
	// CertifiedUntil is the same for a certificate. It ends no login, because clients keep their connections when they renew one.
	CertifiedUntil uint64
	// ClaimsID is Claims.ID, if the request has the claims of a login with an access token.
	ClaimsID   string
	credential metadata.Credential
}

// TokenOp returns the op that made the access token of the login, or 0.
func (i *Identity) TokenOp() uint64 {
	if i.credential.Kind != metadata.CredentialToken {
		return 0
	}
	return i.credential.Op
}

// Credential returns the password or token that proved the identity. The metadata refuses a login if that credential
// has changed since it was checked.
func (i *Identity) Credential() metadata.Credential { return i.credential }

func passwordIdentity(u *metadata.User) Identity {
	return Identity{Actor: u.Actor(), credential: metadata.PasswordOf(u)}
}

func tokenIdentity(u *metadata.User, t *metadata.Token) Identity {
	return Identity{Actor: u.Actor(), ExpiresAt: t.ExpiresAt, credential: metadata.Credential{Kind: metadata.CredentialToken, Op: t.Op}}
}

// Refusal is the reason why a login failed. The zero value means success.
type Refusal struct {
	// End is set if the failure is final.
	End schema.SessionEnd
	// Code is set if the client may retry.
	Code galgo.Code
	// Cause refines End for protocols that can report it: CodeUserInactive for a client that knows the password, or
	// CodePersonalAccessTokenExpired. Otherwise it is 0.
	Cause galgo.Code
}

func (r Refusal) Refused() bool { return r != Refusal{} }

var (
	busy         = Refusal{Code: galgo.CodeTransientNotAccepted}
	tokenExpired = Refusal{End: schema.EndInvalidToken, Cause: galgo.CodePersonalAccessTokenExpired}
)

// Config holds what the logins of a node share.
type Config struct {
	Backend backend.Backend
	Clock   clock.Clock
	Hasher  Passwords
	Limits  *limits.Registry
	Warn    func(message string, attrs ...slog.Attr)
	// Unthrottled disables the delays after wrong passwords.
	Unthrottled bool
	// SCRAM reports whether the keys of SCRAM are stored with each new password.
	SCRAM func() bool
}

// Service remembers the failed logins of a node. It is safe for concurrent use.
type Service struct {
	cfg      Config
	throttle *throttle
	wrong    *wrongPasswords
	made     *madeTokens
	used     *usedTokens
}

func New(cfg Config) *Service {
	cfg.Hasher.Observe(hasherObserver{cfg.Limits})
	made := &madeTokens{byLogin: recent[LoginKey, uint64]{max: tokenMakersMax}}
	used := &usedTokens{byHash: map[metadata.TokenHash]tokenTimes{}}
	return &Service{cfg, newThrottle(cfg.Unthrottled, cfg.Clock, cfg.Limits), newWrongPasswords(cfg.Clock), made, used}
}

const limitPasswordHashes = "password_hashes"

// hasherObserver counts the waits for the hasher and its refusals.
type hasherObserver struct{ limits *limits.Registry }

func (o hasherObserver) Waiting() (done func()) { return o.limits.Wait(limitPasswordHashes) }
func (o hasherObserver) Refused()               { o.limits.Refused(limitPasswordHashes) }

// Marker adds an entry to the replicated client table. All nodes then know a fact about a signed token, such as an
// exemption, for as long as the table keeps the entry.
type Marker func(ctx context.Context, who *Identity, id galgo.ClientID) galgo.Code

// Authenticator authenticates one request.
type Authenticator struct {
	service *Service
	backend backend.Backend
	waiter  *await.Waiter
	client  Client
	mark    Marker
	create  UserCreator
}

// Client is what the transport knows of a client.
type Client struct {
	Address        string // A client without one is not throttled.
	Certificate    string // the user name in its verified certificate, if it has one
	CertifiedUntil uint64 // see Identity
}

func (s *Service) NewAuthenticator(w *await.Waiter, c Client, mark Marker, create UserCreator) Authenticator {
	return Authenticator{s, s.cfg.Backend, w, c, mark, create}
}

func (a Authenticator) refresh(ctx context.Context) bool {
	return await.True(ctx, a.waiter, a.backend.Fresh)
}

// Authenticate checks credentials. It first catches up with the other nodes, so that a user or token that was just
// created there is known.
func (a Authenticator) Authenticate(ctx context.Context, by Credentials) (Identity, Refusal) {
	a.waiter.Flush()
	if !a.refresh(ctx) {
		return Identity{}, busy
	}
	if by.Token != nil && *by.Token == auth.CertificateToken && !a.Provision(ctx, a.client.Certificate) {
		return Identity{}, busy
	}
	if by.Password == nil { // A token cannot be guessed and costs no password hash, so it is not throttled.
		return a.checkToken(*by.Token)
	}
	throttle, wrong := a.service.throttle, a.service.wrong
	refusal, delay := wrong.recognize(wrong.mac(a.backend.View(), by.Password))
	if refusal.Refused() {
		if !throttle.pause(ctx, delay) {
			return Identity{}, busy
		}
		return a.orToken(by, refusal)
	}
	attempt := newLogin(limits.SourceOf(a.client.Address), by.Password.Name)
	leave, ok := throttle.enter(ctx, attempt, 1)
	if !ok {
		return Identity{}, busy
	}
	view := a.backend.View() // The user may have changed during the wait.
	who, refusal, checked := a.checkPassword(ctx, view, by.Password)
	if refusal.End == 0 {
		if !refusal.Refused() {
			throttle.trust(attempt)
		}
		leave(false)
		return who, refusal
	}
	who, final := a.orToken(by, refusal)
	leave(final.End != 0 && (!checked || wrong.add(wrong.mac(view, by.Password), refusal)))
	return who, final
}

// orToken tries the token, if there is one, after the password was refused.
func (a Authenticator) orToken(by Credentials, password Refusal) (Identity, Refusal) {
	if by.Token == nil {
		return Identity{}, password
	}
	return a.checkToken(*by.Token)
}

// checkPassword costs one hash whatever is wrong, so that its duration does not reveal which users exist. Only a name
// or password of an impossible length costs no hash. checked is false if the refusal says nothing about the password.
func (a Authenticator) checkPassword(ctx context.Context, view *metadata.View, given *Password) (_ Identity, _ Refusal, checked bool) {
	refused := Refusal{End: schema.EndInvalidCredentials}
	if schema.ValidateUsername(given.Name) != nil || schema.ValidatePassword(given.Password) != nil {
		return Identity{}, refused, true
	}
	hasher, password := a.service.cfg.Hasher, []byte(given.Password)
	u, known := view.User(galgo.NamedID(given.Name))
	if !known {
		if hasher.VerifyNothing(ctx, password) != nil {
			return Identity{}, busy, false
		}
		return Identity{}, refused, true
	}
	verify := hasher.Verify
	if !u.Active {
		verify = hasher.VerifyUncached
	}
	right, err := verify(ctx, u.PasswordHash, password)
	switch {
	case errors.Is(err, auth.ErrFormat):
		a.logBadHash(u, err)
		return Identity{}, refused, false
	case err != nil:
		return Identity{}, busy, false
	case !right:
		return Identity{}, refused, true
	case !u.Active:
		refused.Cause = galgo.CodeUserInactive
		return Identity{}, refused, true
	}
	return passwordIdentity(u), Refusal{}, true
}

func (a Authenticator) logBadHash(u *metadata.User, err error) {
	a.service.cfg.Warn("stored password hash cannot be checked, so this user cannot sign in by password; set a new password", slog.Uint64("user", uint64(u.ID)), slog.String("error", err.Error()))
}

// checkToken does not read the clock. The metadata decides whether the token has expired when it applies the login.
func (a Authenticator) checkToken(token string) (Identity, Refusal) {
	if token == auth.CertificateToken {
		return a.checkCertificate()
	}
	view, hash := a.backend.View(), auth.HashToken(token)
	t, owner, ok := view.TokenOwner(hash)
	switch {
	case !ok && view.IsExpired(hash):
		return Identity{}, tokenExpired
	case !ok:
		return Identity{}, Refusal{End: schema.EndInvalidToken}
	case !owner.Active:
		return Identity{}, Refusal{End: schema.EndUserInactive}
	}
	a.service.NoteUse(t)
	return tokenIdentity(owner, t), Refusal{}
}

// Bearer checks the access token of a sessionless request. No login goes through the metadata log, so the clock of this
// node decides whether the token has expired.
func (a Authenticator) Bearer(ctx context.Context, token string) (Identity, Refusal) {
	who, refusal := a.checkToken(token)
	if refusal.Refused() { // Another node may just have created the token.
		who, refusal = a.Authenticate(ctx, Credentials{Token: &token})
	}
	if a.HasExpired(&who) {
		return Identity{}, tokenExpired
	}
	return who, refusal
}

// HasExpired reports whether the token of a login has expired.
func (a Authenticator) HasExpired(who *Identity) bool {
	return HasExpired(who.ExpiresAt, a.service.cfg.Clock)
}

// HasExpired reports whether an expiry in µs, or 0 for never, has passed by the clock.
func HasExpired(expiresAt uint64, c clock.Clock) bool {
	return expiresAt != 0 && expiresAt <= uint64(c.Now().UnixMicro())
}

// Trust returns the identity of an active user without a credential, for a client that an identity provider has
// authenticated or that the configuration maps to the user.
func (a Authenticator) Trust(user galgo.Identifier) (Identity, bool) {
	u, known := a.backend.View().User(user)
	if !known || !u.Active {
		return Identity{}, false
	}
	return passwordIdentity(u), true
}

// Rehash checks the current password of a user, throttled like a login, and hashes the next one. An error means that too
// many passwords are being hashed.
func (a Authenticator) Rehash(ctx context.Context, u *metadata.User, current, next string) (refusal galgo.Code, hash string, err error) {
	a.waiter.Flush()
	leave, ok := a.service.throttle.enter(ctx, newLogin(limits.SourceOf(a.client.Address), u.Name), 1)
	if !ok {
		return 0, "", auth.ErrBusy
	}
	defer func() { leave(refusal != galgo.CodeOK) }()
	right, err := a.service.cfg.Hasher.Verify(ctx, u.PasswordHash, []byte(current))
	switch {
	case errors.Is(err, auth.ErrFormat):
		a.logBadHash(u, err)
		return galgo.CodeInvalidCredentials, "", nil
	case err != nil:
		return 0, "", err
	case !right:
		return galgo.CodeInvalidCredentials, "", nil
	}
	hash, err = a.HashPassword(ctx, next)
	return galgo.CodeOK, hash, err
}
