package metadata

import (
	"cmp"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// TokenMaker is the kind of credential that has made an access token. The numbers are stored.
type TokenMaker uint8

const (
	MadeByUnknown       TokenMaker = iota // The token is from below Level5.
	MadeByAdministrator                   // The token rests on no other credential.
	MadeByLogin                           // with the password, a certificate, or the token of an issuer
	MadeByToken
)

// TokenOrigin is the credential that an access token does not outlive.
//
//	size  field
//	   1  maker       1 to 3
//	   8  expires_at  µs; 0: never
//	  32  parent      only for the maker 3
type TokenOrigin struct {
	Maker     TokenMaker
	ExpiresAt uint64    // of that credential
	Parent    TokenHash // an earlier token of the same user
}

func (o TokenOrigin) append(b []byte) []byte {
	b = le.AppendUint64(append(b, uint8(o.Maker)), o.ExpiresAt)
	if o.Maker == MadeByToken {
		b = append(b, o.Parent[:]...)
	}
	return b
}

func readTokenOrigin(r *stored.Reader) TokenOrigin {
	o := TokenOrigin{Maker: TokenMaker(r.Uint8()), ExpiresAt: r.Uint64()}
	switch o.Maker {
	case MadeByToken:
		copy(o.Parent[:], r.Bytes(uint64(len(o.Parent))))
	case MadeByAdministrator, MadeByLogin:
	default:
		r.Fail(stored.ErrCorrupt, "a token has the unknown maker %d", o.Maker)
	}
	return o
}

// isOrphaned reports whether the origin of a new token is a token that the user does not have.
func (ut *userTable) isOrphaned(user uint32, o TokenOrigin) bool {
	parent, ok := ut.TokenWithHash(o.Parent)
	return o.Maker == MadeByToken && (!ok || parent.User != user)
}

// TokensByAge returns the tokens of a user, each after the one that has made it.
func (ut *userTable) TokensByAge(u *User) []*Token {
	return slices.SortedFunc(ut.Tokens(u), func(a, b *Token) int { return cmp.Compare(a.Op, b.Op) })
}

// withdrawTokens deletes the matching tokens of a user and all that they have made, and returns the ops that had made them.
func (ut *userTable) withdrawTokens(u *User, matches func(*Token) bool) map[uint64]bool {
	ops, hashes := map[uint64]bool{}, map[TokenHash]bool{}
	for _, t := range ut.TokensByAge(u) {
		if matches(t) || t.Origin.Maker == MadeByToken && hashes[t.Origin.Parent] {
			ops[t.Op], hashes[t.Hash] = true, true
			ut.revokeToken(t)
		}
	}
	return ops
}

// TokenDeletion is the body of DeletePersonalAccessToken in the log.
//
//	size  field
//	 1+n  name
//	   8  by    from level 5, and only if it is not 0
type TokenDeletion struct {
	Name string
	// By is the op that made a token which the caller is known to hold; see SuccessorOf.
	By uint64
}

func (d TokenDeletion) Append(b []byte) []byte {
	if b = (schema.DeleteTokenRequest{Name: d.Name}).Append(b); d.By != 0 {
		b = le.AppendUint64(b, d.By)
	}
	return b
}

func DecodeTokenDeletion(body []byte) (TokenDeletion, error) {
	req, err := schema.DecodeDeleteTokenRequest(body)
	d := TokenDeletion{Name: req.Name}
	if err == nil && len(body) == 1+len(d.Name)+8 {
		d.By = le.Uint64(body[1+len(d.Name):])
	}
	return d, err
}

// SuccessorOf returns the token that takes the place of a deleted one, or nil. That is the one of the op by, if the deleted
// one has made it, so a program can replace its token. Only 0.4.0 writes the op of the deleted token itself. That selects the
// newest which it has made, even a thief's, and stays so that those logs replay alike.
func (ut *userTable) SuccessorOf(u *User, old *Token, by uint64) *Token {
	for _, t := range slices.Backward(ut.TokensByAge(u)) {
		if t.Origin.Maker == MadeByToken && t.Origin.Parent == old.Hash && (by == old.Op || by == t.Op) {
			return t
		}
	}
	return nil
}

// ParentOf returns the token that has made another, if that still exists.
func (ut *userTable) ParentOf(o TokenOrigin) (*Token, bool) {
	parent, exists := ut.TokenWithHash(o.Parent)
	return parent, exists && o.Maker == MadeByToken
}

// SuccessorOrigin returns the origin of the token that takes the place of this one.
func (t *Token) SuccessorOrigin() TokenOrigin {
	origin := t.Origin
	if t.ExpiresAt != 0 { // The token of galgo login passes its origin on to others.
		origin.Maker, origin.ExpiresAt = cmp.Or(origin.Maker, MadeByLogin), t.ExpiresAt
	}
	return origin
}

func (ut *userTable) promoteSuccessor(u *User, old *Token, by uint64) {
	if t := ut.SuccessorOf(u, old, by); t != nil {
		successor := *t
		successor.Origin = old.SuccessorOrigin()
		ut.putToken(&successor)
	}
}

// withdrawPassword is setPassword for a password that others may know. The tokens that logins have made end with it,
// and from Level7 on also those that a login may have made.
func (s *state) withdrawPassword(c call, u *User, hash string) result {
	s.users.withdrawTokens(u, func(t *Token) bool {
		return t.Origin.Maker == MadeByLogin || t.Origin.Maker == MadeByUnknown && s.level.Has(schema.UniformRules)
	})
	u, _ = s.users.User(galgo.NumericID(u.ID))
	return s.setPassword(c, *u, hash)
}
