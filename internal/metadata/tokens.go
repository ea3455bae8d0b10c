package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// The handlers of operations on personal access tokens. They check no permission: user is the caller,
// or one whose tokens it may manage.

// createToken stores the hash of a token that the broker has generated. The token itself is not
// stored, so a retry cannot get the same reply; it gets "already exists" instead.
func (m *Machine) createToken(c call, user uint32, req NewToken) result {
	s := &m.s
	owner, _ := cow.Get(s.users.records, user)
	_, known := s.users.TokenWithHash(req.Hash)
	expiresAt, inTime := expiryAt(c.timestamp, req.Expiry)
	switch {
	case owner.Tokens >= s.settings.TokensMax:
		return rejected(galgo.CodePersonalAccessTokensLimitReached)
	case cow.Has(s.users.tokens, keyOfToken(user, req.Name)) || known:
		return rejected(galgo.CodePersonalAccessTokenAlreadyExists)
	case !inTime:
		return rejected(galgo.CodeInvalidPersonalAccessTokenExpiry)
	case s.users.isOrphaned(user, req.Origin): // It was deleted since the broker has checked the login.
		return rejected(galgo.CodeUnauthorized)
	}
	if limit := req.Origin.ExpiresAt; limit != 0 && (expiresAt == 0 || expiresAt > limit) { // The broker has checked this by its own clock.
		expiresAt = limit
	}
	u := *owner
	u.Tokens++
	s.users.put(&u)
	s.users.putToken(&Token{User: u.ID, Name: req.Name, Hash: req.Hash, Op: c.op, ExpiresAt: expiresAt, Origin: req.Origin})
	return result{secret: true}
}

// expiryAt returns the expiry time of a token that is created now with the given lifetime in µs,
// or 0 if it never expires. It returns false if the sum overflows.
func expiryAt(now, lifetime uint64) (at uint64, ok bool) {
	if lifetime == galgo.ServerDefault || lifetime == galgo.Never {
		return 0, true
	}
	return now + lifetime, now+lifetime > now
}

// deleteToken also deletes the tokens that it has made, and ends the shared sessions of them all.
func (m *Machine) deleteToken(c call, user uint32, d TokenDeletion) result {
	s := &m.s
	t, ok := cow.Get(s.users.tokens, keyOfToken(user, d.Name))
	if !ok {
		return rejected(galgo.CodeResourceNotFound)
	}
	u, _ := cow.Get(s.users.records, user)
	s.users.promoteSuccessor(u, t, d.By)
	gone := s.users.withdrawTokens(u, func(other *Token) bool { return other == t })
	if !s.level.Has(schema.BoundCredentials) && t.expiredAt(c.timestamp) {
		return result{}
	}
	return result{ended: s.endSharedSessions(func(o *Client) bool {
		spared := o.ID == c.client && o.Sharing.Token == t.Op && t.SparesItsDeleter()
		return o.User == user && gone[o.Sharing.Token] && !spared
	})}
}

// onSweepTokens removes tokens that have expired by now.
func (m *Machine) onSweepTokens(in *Input) Output {
	m.s.users.sweepTokens(in.Timestamp)
	return Output{Body: schema.AppendResultOK(nil)}
}
