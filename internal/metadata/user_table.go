package metadata

import (
	"iter"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// userTable holds the users by id, with their personal access tokens and logouts.
type userTable struct {
	records    cow.Map[uint32, *User]
	tokens     cow.Map[tokenKey, *Token]
	logouts    logoutTable
	issuerPins cow.Map[string, uint64] // see PinnedUser

	names       cow.Map[string, uint32]
	tokenHashes cow.Map[string, tokenKey]
	expiries    cow.Map[string, tokenKey] // tokens that expire, by expiryKey
	withOrigin  cow.Map[string, *Token]   // by hash
	// swept has the last tokens that this replica has removed at their expiry, by expiryKey. It is in no snapshot,
	// and no op reads it.
	swept cow.Map[string, bool]
}

// sweptMax only has to cover the time until the broker next checks its sessions.
const sweptMax = 16 * TokensPerSweep

func newUserTable() userTable {
	return userTable{
		records:     newTable[uint32, *User](),
		tokens:      newTable[tokenKey, *Token](),
		names:       cow.New[string, uint32](),
		tokenHashes: cow.New[string, tokenKey](),
		expiries:    cow.New[string, tokenKey](),
		withOrigin:  cow.NewSized[string](originSize),
		swept:       cow.New[string, bool](),
		logouts:     newLogoutTable(),
		issuerPins:  cow.New[string, uint64](),
	}
}

func (ut *userTable) copied() userTable {
	return userTable{
		cow.Clone(ut.records), cow.Clone(ut.tokens), ut.logouts.copied(), cow.Clone(ut.issuerPins),
		cow.Clone(ut.names), cow.Clone(ut.tokenHashes), cow.Clone(ut.expiries), cow.Clone(ut.withOrigin), cow.Clone(ut.swept),
	}
}

// size is the number of bytes that the table takes in a snapshot.
func (ut *userTable) size() int { return ut.records.Bytes + ut.tokens.Bytes + ut.loginsSize() }

// put stores a new or changed user, who may have been renamed.
func (ut *userTable) put(u *User) {
	if old, ok := cow.Get(ut.records, u.ID); ok && old.Name != u.Name {
		cow.Delete(&ut.names, old.Name)
	}
	cow.Set(&ut.records, u.ID, u)
	cow.Set(&ut.names, u.Name, u.ID)
}

// remove removes a user and the user's tokens.
func (ut *userTable) remove(u *User) {
	for _, t := range slices.Collect(ut.Tokens(u)) {
		ut.removeToken(t)
	}
	ut.logouts.removeUser(u.ID)
	cow.Delete(&ut.records, u.ID)
	cow.Delete(&ut.names, u.Name)
}

// ExpiringTokens yields the tokens of all users that have an expiry, the earliest first.
func (ut *userTable) ExpiringTokens() iter.Seq[*Token] {
	return func(yield func(*Token) bool) {
		cow.Each(ut.expiries, func(_ string, key tokenKey) bool {
			t, _ := cow.Get(ut.tokens, key)
			return yield(t)
		})
	}
}

// Tokens yields the personal access tokens of a user, by name.
func (ut *userTable) Tokens(u *User) iter.Seq[*Token] {
	from, to := tokensOf(u.ID)
	return cow.Values(ut.tokens, from, to)
}

// sweepTokens removes up to TokensPerSweep tokens that have expired at the given time, in µs.
func (ut *userTable) sweepTokens(now uint64) {
	for range TokensPerSweep {
		_, key, ok := cow.At(ut.expiries, 0)
		if !ok {
			return
		}
		t, _ := cow.Get(ut.tokens, key)
		if !t.expiredAt(now) {
			return
		}
		ut.revokeToken(t)
		if cow.Set(&ut.swept, expiryKey(t), true); cow.Len(ut.swept) > sweptMax {
			oldest, _, _ := cow.At(ut.swept, 0)
			cow.Delete(&ut.swept, oldest)
		}
	}
}

// WasSwept tells a token that was recently removed at its expiry from one that somebody has deleted.
func (ut *userTable) WasSwept(t *Token) bool { return cow.Has(ut.swept, expiryKey(t)) }

func (ut *userTable) User(id galgo.Identifier) (*User, bool) {
	n, ok := resolve(id, func() (uint32, bool) { return cow.Get(ut.names, id.Name) })
	if !ok {
		return nil, false
	}
	return cow.Get(ut.records, n)
}

// actorOf returns the Actor of a user, or the zero Actor if there is no such user.
func (ut *userTable) actorOf(user uint32) schema.Actor {
	if u, ok := cow.Get(ut.records, user); ok {
		return u.Actor()
	}
	return schema.Actor{}
}

func (ut *userTable) exists(who schema.Actor) bool {
	if who.User == RootUser {
		return true
	}
	u, ok := cow.Get(ut.records, who.User)
	return ok && u.Born == who.Born && u.Active
}

// isDeleted tells a user who is gone from one who is only inactive.
func (ut *userTable) isDeleted(who schema.Actor) bool {
	u, ok := cow.Get(ut.records, who.User)
	return who.User != RootUser && (!ok || u.Born != who.Born)
}

// Holds reports whether a session is still valid: its user exists and is active, and no password
// change or deactivation has ended it. Root's sessions are valid even if this node has not applied
// the Bootstrap yet.
func (ut *userTable) Holds(who schema.Actor, session uint64) bool {
	u, ok := cow.Get(ut.records, who.User)
	if !ok {
		return who.User == RootUser
	}
	return (u.Born == who.Born || u.ID == RootUser) && u.holds(session)
}

// editPermissions calls remove for each user, and stores the result if it has fewer entries. remove
// must not modify its argument, which is shared with views.
func (ut *userTable) editPermissions(remove func(*galgo.Permissions) []galgo.StreamPermissions) {
	var changed []*User
	cow.Each(ut.records, func(_ uint32, old *User) bool {
		if old.Permissions == nil {
			return true
		}
		if streams := remove(old.Permissions); countEntries(streams) < countEntries(old.Permissions.Streams) {
			u := *old
			u.Permissions = &galgo.Permissions{Global: old.Permissions.Global, Streams: streams}
			changed = append(changed, &u)
		}
		return true
	})
	for _, u := range changed {
		ut.put(u)
	}
}

// TokenWithHash finds a token by its hash, whether it has expired or not.
func (ut *userTable) TokenWithHash(hash TokenHash) (*Token, bool) {
	key, ok := cow.Get(ut.tokenHashes, string(hash[:]))
	if !ok {
		return nil, false
	}
	return cow.Get(ut.tokens, key)
}

// TokenAt finds a user's token by the op that created it.
func (ut *userTable) TokenAt(user uint32, op uint64) (*Token, bool) {
	from, to := tokensOf(user)
	for t := range cow.Values(ut.tokens, from, to) {
		if t.Op == op {
			return t, true
		}
	}
	return nil, false
}

func (ut *userTable) putToken(t *Token) {
	cow.Set(&ut.tokens, t.key(), t)
	cow.Set(&ut.tokenHashes, string(t.Hash[:]), t.key())
	if t.Origin.Maker == MadeByUnknown {
		cow.Delete(&ut.withOrigin, string(t.Hash[:])) // A successor may have had one.
	} else {
		cow.Set(&ut.withOrigin, string(t.Hash[:]), t)
	}
	if t.ExpiresAt != 0 {
		cow.Set(&ut.expiries, expiryKey(t), t.key())
	}
}

func (ut *userTable) removeToken(t *Token) {
	cow.Delete(&ut.tokens, t.key())
	cow.Delete(&ut.tokenHashes, string(t.Hash[:]))
	cow.Delete(&ut.withOrigin, string(t.Hash[:]))
	cow.Delete(&ut.expiries, expiryKey(t))
}

// revokeToken removes a token and updates its user's count.
func (ut *userTable) revokeToken(t *Token) {
	owner, _ := cow.Get(ut.records, t.User)
	u := *owner
	u.Tokens--
	ut.put(&u)
	ut.removeToken(t)
}

func (ut *userTable) appendTokens(b []byte, u *User) []byte {
	b = le.AppendUint32(b, u.Tokens)
	for t := range ut.Tokens(u) {
		b = stored.AppendName(b, t.Name)
		b = append(b, t.Hash[:]...)
		b = le.AppendUint64(b, t.Op)
		b = le.AppendUint64(b, t.ExpiresAt)
	}
	return b
}

func (ut *userTable) decodeTokens(r *stored.Reader, u *User, applied uint64) {
	u.Tokens = r.Count(TokensMax, tokenSizeMin)
	var before string
	for i := range u.Tokens {
		t := &Token{User: u.ID, Name: r.Name(1, NameMax)}
		copy(t.Hash[:], r.Bytes(uint64(len(t.Hash))))
		t.Op, t.ExpiresAt = r.Uint64(), r.Uint64()
		_, known := ut.TokenWithHash(t.Hash)
		switch {
		case r.Err() != nil:
			return
		case i > 0 && t.Name <= before:
			r.Fail(stored.ErrCorrupt, "tokens are out of order: token %q follows %q", t.Name, before)
		case known:
			r.Fail(stored.ErrCorrupt, "token %q of user %d has the hash of another token", t.Name, u.ID)
		case t.Op <= u.Born || t.Op > applied:
			r.Fail(stored.ErrCorrupt, "token %q has inconsistent ops: created at op %d, its user at op %d, last applied op %d", t.Name, t.Op, u.Born, applied)
		}
		ut.putToken(t)
		before = t.Name
	}
}

// Users yields all users, by id.
func (ut *userTable) Users() iter.Seq[*User] {
	return func(yield func(*User) bool) {
		cow.Each(ut.records, func(_ uint32, u *User) bool { return yield(u) })
	}
}

// NextExpiry returns when the next token expires, in µs since the Unix epoch, or false if none does.
func (ut *userTable) NextExpiry() (uint64, bool) {
	key, _, ok := cow.At(ut.expiries, 0)
	if !ok {
		return 0, false
	}
	return expiryOf(key), true
}
