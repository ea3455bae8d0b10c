package metadata

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on personal access tokens. Everybody manages their own
// and nobody else's, so there is no right to check.

// createToken stores the hash of a token that the broker has made. The answer with the token itself cannot
// be given again, since nobody keeps it: a repeated request is told that the name is taken.
func (m *Machine) createToken(c call, req NewToken) result {
	s := &m.s
	owner, _ := s.users.get(c.user)
	_, known := s.users.token(req.Hash)
	expiresAt, inTime := expiryAt(c.timestamp, req.Expiry)
	switch {
	case owner.Tokens >= s.settings.TokensMax:
		return rejected(galgo.CodePersonalAccessTokensLimitReached)
	case s.users.tokens.has(keyOfToken(c.user, req.Name)) || known:
		return rejected(galgo.CodePersonalAccessTokenAlreadyExists)
	case !inTime:
		return rejected(galgo.CodeInvalidPersonalAccessTokenExpiry)
	}
	u := *owner
	u.Tokens++
	s.users.put(&u)
	s.users.putToken(&Token{User: u.ID, Name: req.Name, Hash: req.Hash, Op: c.op, ExpiresAt: expiresAt})
	return result{secret: true}
}

// expiryAt returns when a token expires that is made now and lives for so many µs: 0 if it never does,
// false if the sum overflows.
func expiryAt(now, life uint64) (at uint64, ok bool) {
	if life == galgo.ServerDefault || life == galgo.Never {
		return 0, true
	}
	return now + life, now+life > now
}

func (m *Machine) deleteToken(c call, req schema.DeleteTokenRequest) result {
	s := &m.s
	t, ok := s.users.tokens.get(keyOfToken(c.user, req.Name))
	if !ok {
		return rejected(galgo.CodeResourceNotFound)
	}
	s.users.revokeToken(t)
	return result{}
}

// onSweepTokens removes tokens that have expired by now.
func (m *Machine) onSweepTokens(in *Input) Output {
	m.s.users.sweepTokens(in.Timestamp)
	return Output{Body: schema.AppendResultOK(nil)}
}
