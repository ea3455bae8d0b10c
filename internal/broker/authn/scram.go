package authn

import (
	"context"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/limits"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// SCRAMChallenge is a login by SCRAM that waits for the client's proof.
type SCRAMChallenge struct {
	auth.SCRAMKeys
	name string
	who  Identity
}

// ChallengeSCRAM returns the keys with which to check a user. A user who cannot sign in with the mechanism gets keys that
// accept no proof, so that the challenge does not reveal which users exist.
func (a Authenticator) ChallengeSCRAM(ctx context.Context, m auth.SCRAMMechanism, name string) (SCRAMChallenge, Refusal) {
	if !a.refresh(ctx) {
		return SCRAMChallenge{}, busy
	}
	c := SCRAMChallenge{SCRAMKeys: auth.DecoySCRAMKeys(m, a.UserSecret(metadata.RootUser), name), name: name}
	u, known := a.backend.View().User(galgo.NamedID(name))
	if !known || !u.Active {
		return c, Refusal{}
	}
	stored, err := auth.ParseStoredPassword(u.PasswordHash)
	if err != nil {
		a.logBadHash(u, err)
	}
	if keys, ok := stored.Keys(m); ok {
		c.SCRAMKeys, c.who = keys, passwordIdentity(u)
	}
	return c, Refusal{}
}

// CheckSCRAM checks the client's proof. After wrong ones, all attempts for that name from that source are throttled.
func (a Authenticator) CheckSCRAM(ctx context.Context, c *SCRAMChallenge, authMessage string, proof []byte) (Identity, Refusal) {
	throttle, attempt := a.service.throttle, newLogin(limits.SourceOf(a.client.Address), c.name)
	leave, ok := throttle.enter(ctx, attempt, scramAttemptsPerGap)
	if !ok {
		return Identity{}, busy
	}
	if !c.Accepts(authMessage, proof) {
		leave(true)
		throttle.pause(ctx, scramRefusalGaps*throttle.gapOf(attempt))
		return Identity{}, Refusal{End: schema.EndInvalidCredentials}
	}
	throttle.trust(attempt)
	leave(false)
	return c.who, Refusal{}
}

// HashPassword returns the stored form of a new password. An error means that too many passwords are being hashed.
func (a Authenticator) HashPassword(ctx context.Context, password string) (string, error) {
	hash, err := a.service.cfg.Hasher.Hash(ctx, []byte(password))
	if err != nil || !a.service.cfg.SCRAM() {
		return hash, err
	}
	return auth.AddSCRAMKeys(hash, []byte(password))
}
