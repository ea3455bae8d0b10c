package metadata

import (
	"iter"
	"slices"

	"galgo"
)

// userTable holds the users by id and their personal access tokens.
type userTable struct {
	table[uint32, *User]
	tokens table[tokenKey, *Token]

	names       cow[string, uint32]
	tokenHashes cow[string, tokenKey]
	expiries    cow[string, tokenKey] // tokens that expire, by expiryKey
}

func newUserTable() userTable {
	return userTable{
		table:       newTable[uint32, *User](),
		tokens:      newTable[tokenKey, *Token](),
		names:       newCow[string, uint32](),
		tokenHashes: newCow[string, tokenKey](),
		expiries:    newCow[string, tokenKey](),
	}
}

func (ut *userTable) copied() userTable {
	return userTable{ut.table.copied(), ut.tokens.copied(), ut.names.copied(), ut.tokenHashes.copied(), ut.expiries.copied()}
}

// size is the number of bytes that users and tokens take in a snapshot.
func (ut *userTable) size() int { return ut.bytes + ut.tokens.bytes }

// put stores a new or changed user, who may have been renamed.
func (ut *userTable) put(u *User) {
	if old, ok := ut.get(u.ID); ok && old.Name != u.Name {
		ut.names.delete(old.Name)
	}
	ut.set(u.ID, u)
	ut.names.set(u.Name, u.ID)
}

// remove removes a user and the user's tokens.
func (ut *userTable) remove(u *User) {
	for _, t := range slices.Collect(ut.Tokens(u)) {
		ut.removeToken(t)
	}
	ut.delete(u.ID)
	ut.names.delete(u.Name)
}

// Tokens yields the personal access tokens of a user, by name.
func (ut *userTable) Tokens(u *User) iter.Seq[*Token] { return ut.tokens.values(tokensOf(u.ID)) }

// sweepTokens removes up to TokensPerSweep tokens that have expired at the given time, in µs.
func (ut *userTable) sweepTokens(now uint64) {
	for range TokensPerSweep {
		_, key, ok := ut.expiries.at(0)
		if !ok {
			return
		}
		t, _ := ut.tokens.get(key)
		if !t.expiredAt(now) {
			return
		}
		ut.revokeToken(t)
	}
}

func (ut *userTable) User(id galgo.Identifier) (*User, bool) {
	n, ok := resolve(id, func() (uint32, bool) { return ut.names.get(id.Name) })
	if !ok {
		return nil, false
	}
	return ut.get(n)
}

// actorOf returns the Actor of a user, or the zero Actor if there is no such user.
func (ut *userTable) actorOf(user uint32) Actor {
	if u, ok := ut.get(user); ok {
		return u.Actor()
	}
	return Actor{}
}

func (ut *userTable) exists(who Actor) bool {
	if who.User == RootUser {
		return true
	}
	u, ok := ut.get(who.User)
	return ok && u.Born == who.Born && u.Active
}

// isDeleted tells a user who is gone from one who is only inactive.
func (ut *userTable) isDeleted(who Actor) bool {
	u, ok := ut.get(who.User)
	return who.User != RootUser && (!ok || u.Born != who.Born)
}

// Holds reports whether a session is still valid: its user exists and is active, and no password
// change or deactivation has ended it. Root's sessions are valid even if this node has not applied
// the Bootstrap yet.
func (ut *userTable) Holds(who Actor, session uint64) bool {
	u, ok := ut.get(who.User)
	if !ok {
		return who.User == RootUser
	}
	return (u.Born == who.Born || u.ID == RootUser) && u.holds(session)
}

// editPermissions calls remove for each user, and stores the result if it has fewer entries. remove
// must not modify its argument, which is shared with views.
func (ut *userTable) editPermissions(remove func(*galgo.Permissions) []galgo.StreamPermissions) {
	var changed []*User
	ut.all(func(_ uint32, old *User) bool {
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

// token finds a token by its hash, whether it has expired or not.
func (ut *userTable) token(hash TokenHash) (*Token, bool) {
	key, ok := ut.tokenHashes.get(string(hash[:]))
	if !ok {
		return nil, false
	}
	return ut.tokens.get(key)
}

// TokenAt finds a user's token by the op that created it.
func (ut *userTable) TokenAt(user uint32, op uint64) (*Token, bool) {
	for t := range ut.tokens.values(tokensOf(user)) {
		if t.Op == op {
			return t, true
		}
	}
	return nil, false
}

func (ut *userTable) putToken(t *Token) {
	ut.tokens.set(t.key(), t)
	ut.tokenHashes.set(string(t.Hash[:]), t.key())
	if t.ExpiresAt != 0 {
		ut.expiries.set(expiryKey(t), t.key())
	}
}

func (ut *userTable) removeToken(t *Token) {
	ut.tokens.delete(t.key())
	ut.tokenHashes.delete(string(t.Hash[:]))
	ut.expiries.delete(expiryKey(t))
}

// revokeToken removes a token and updates its user's count.
func (ut *userTable) revokeToken(t *Token) {
	owner, _ := ut.get(t.User)
	u := *owner
	u.Tokens--
	ut.put(&u)
	ut.removeToken(t)
}

func (ut *userTable) appendTokens(b []byte, u *User) []byte {
	b = le.AppendUint32(b, u.Tokens)
	for t := range ut.Tokens(u) {
		b = appendName(b, t.Name)
		b = append(b, t.Hash[:]...)
		b = le.AppendUint64(b, t.Op)
		b = le.AppendUint64(b, t.ExpiresAt)
	}
	return b
}

func (ut *userTable) decodeTokens(r *reader, u *User, applied uint64) {
	u.Tokens = r.count(TokensMax, tokenSizeMin)
	var before string
	for i := range u.Tokens {
		t := &Token{User: u.ID, Name: r.name(1, NameMax)}
		copy(t.Hash[:], r.bytes(uint64(len(t.Hash))))
		t.Op, t.ExpiresAt = r.u64(), r.u64()
		_, known := ut.token(t.Hash)
		switch {
		case r.err != nil:
			return
		case i > 0 && t.Name <= before:
			r.fail(ErrCorrupt, "tokens are out of order: token %q follows %q", t.Name, before)
		case known:
			r.fail(ErrCorrupt, "token %q of user %d has the hash of another token", t.Name, u.ID)
		case t.Op <= u.Born || t.Op > applied:
			r.fail(ErrCorrupt, "token %q has inconsistent ops: created at op %d, its user at op %d, last applied op %d", t.Name, t.Op, u.Born, applied)
		}
		ut.putToken(t)
		before = t.Name
	}
}

// Users yields all users, by id.
func (ut *userTable) Users() iter.Seq[*User] {
	return func(yield func(*User) bool) {
		ut.all(func(_ uint32, u *User) bool { return yield(u) })
	}
}

// NextExpiry returns when the next token expires, in µs since the Unix epoch, or false if none does.
func (ut *userTable) NextExpiry() (uint64, bool) {
	key, _, ok := ut.expiries.at(0)
	if !ok {
		return 0, false
	}
	return expiryOf(key), true
}
