package metadata

import (
	"slices"

	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// LoginStep is what a LoginOp records. The numbers are stored.
type LoginStep uint8

const (
	// LoginRevoke is the logout of a login that has no session.
	LoginRevoke LoginStep = 1 + iota
	// LoginPinIssuer records which user a trusted issuer means by an id. Ids are reused, so the oldest user wins.
	LoginPinIssuer
)

// LoginOp is the body of schema.OperationLogin. Repeating it does no harm.
//
//	off  size  field
//	  0     1  version     1
//	  1     1  step
//	  2     4  user
//	  6     8  born        op that made the user
//	 14    16  id          of the login, or the pin of the issuer
//	 30     8  expires_at  µs, of the last token of the login; 0 for an issuer
type LoginOp struct {
	Step      LoginStep
	User      schema.Actor
	ID        [16]byte
	ExpiresAt uint64
}

func (o LoginOp) Encode() []byte {
	b := le.AppendUint64(le.AppendUint32([]byte{stored.BodyVersion, uint8(o.Step)}, o.User.User), o.User.Born)
	return le.AppendUint64(append(b, o.ID[:]...), o.ExpiresAt)
}

// DecodeLoginOp reads the body of schema.OperationLogin.
func DecodeLoginOp(body []byte) (LoginOp, error) {
	r := stored.NewReader("login body", body)
	r.Version(stored.BodyVersion)
	o := LoginOp{LoginStep(r.Uint8()), schema.Actor{User: r.Uint32(), Born: r.Uint64()}, r.Array16(), r.Uint64()}
	if o.Step != LoginRevoke && o.Step != LoginPinIssuer {
		r.Fail(stored.ErrCorrupt, "unknown step %d", o.Step)
	}
	return o, r.End()
}

// PinnedUser returns the op that made the user of a trusted issuer.
func (ut *userTable) PinnedUser(pin [16]byte) (born uint64, ok bool) {
	return cow.Get(ut.issuerPins, string(pin[:]))
}

func (s *state) applyLoginOp(o LoginOp) Output {
	ut := &s.users
	switch {
	case o.Step == LoginPinIssuer:
		if born, ok := ut.PinnedUser(o.ID); !ok || o.User.Born < born {
			cow.Set(&ut.issuerPins, string(o.ID[:]), o.User.Born)
		}
	case s.rooted && !ut.isDeleted(o.User):
		most := LogoutsMax
		if s.size() >= StateMax {
			most = ut.CountLogouts(o.User.User)
		}
		ut.logouts.add(o.User.User, logout{o.ID, s.applied, o.ExpiresAt})
		ut.logouts.trim(o.User.User, most, s.timestamp)
	}
	return Output{Body: schema.AppendResultOK(nil)}
}

const issuerPinSize = 16 + 8

// originSize is what a token adds to the section of appendLogins.
func originSize(t *Token) int { return len(t.Hash) + len(t.Origin.append(nil)) }

// loginsSize is the number of bytes that the section of appendLogins adds to a snapshot.
func (ut *userTable) loginsSize() int {
	n := ut.withOrigin.Bytes + ut.logouts.size() + issuerPinSize*cow.Len(ut.issuerPins)
	if n == 0 {
		return 0
	}
	return 1 + 3*4 + n
}

// appendLogins appends
//
//	size  field
//	   4  origins       count; each, ascending by hash:
//	  32    hash        of a token
//	   n    origin      see TokenOrigin
//	   4  users         count; each, ascending by id:
//	   4    id
//	   8    floor       op; login tokens from before it are refused
//	   4    logouts     count; each, ascending by op:
//	  32      id, op, expires_at
//	   4  issuers       count; each, ascending by pin:
//	  16    pin         SHA-256 of the issuer and the user id as u32, cut
//	   8    born        op that made the user
func (s *state) appendLogins(b []byte) []byte {
	ut := &s.users
	b = stored.AppendList(b, slices.Collect(cow.From(ut.withOrigin, "")), func(b []byte, t *Token) []byte { return t.Origin.append(append(b, t.Hash[:]...)) })
	b = le.AppendUint32(b, uint32(cow.Len(ut.logouts.accounts)))
	cow.Each(ut.logouts.accounts, func(user uint32, account logoutAccount) bool {
		b = le.AppendUint32(le.AppendUint64(le.AppendUint32(b, user), account.floor), uint32(account.count))
		for l := range cow.Values(ut.logouts.byAge, logoutKey(user, 0), logoutKey(user+1, 0)) {
			b = stored.AppendUint64s(append(b, l.id[:]...), l.op, l.expiresAt)
		}
		return true
	})
	b = le.AppendUint32(b, uint32(cow.Len(ut.issuerPins)))
	cow.Each(ut.issuerPins, func(pin string, born uint64) bool { b = le.AppendUint64(append(b, pin...), born); return true })
	return b
}

func (s *state) decodeLogins(r *stored.Reader) {
	if !s.level.Has(schema.RecordedLogins) {
		r.Fail(stored.ErrCorrupt, "logins are recorded at level %d", s.level)
	}
	s.users.decodeOrigins(r)
	s.users.decodeLogouts(r, s.applied)
	before := ""
	for range r.Count(StateMax, issuerPinSize) {
		pin := string(r.Bytes(16))
		if pin <= before {
			r.Fail(stored.ErrCorrupt, "the users of issuers are out of order")
		}
		cow.Set(&s.users.issuerPins, pin, r.Uint64())
		before = pin
	}
}

func (ut *userTable) decodeOrigins(r *stored.Reader) {
	before := ""
	for range r.Count(StateMax, originSize(new(Token))) {
		var hash TokenHash
		copy(hash[:], r.Bytes(uint64(len(hash))))
		old, ok := ut.TokenWithHash(hash)
		if !ok || string(hash[:]) <= before {
			r.Fail(stored.ErrCorrupt, "an origin is out of order, or its token does not exist")
			return
		}
		t := *old
		t.Origin, before = readTokenOrigin(r), string(hash[:])
		ut.putToken(&t)
	}
}

func (ut *userTable) decodeLogouts(r *stored.Reader, applied uint64) {
	var before uint32
	for i := range r.Count(UsersMax, logoutAccountSize) {
		user, last := r.Uint32(), r.Uint64()
		checkAscending(r, "user with logouts", i, user, before)
		cow.Set(&ut.logouts.accounts, user, logoutAccount{floor: last})
		for range r.Count(LogoutsMax, logoutSize) {
			l := logout{r.Array16(), r.Uint64(), r.Uint64()}
			if l.op <= last || ut.IsLoggedOut(user, l.id, l.op) {
				r.Fail(stored.ErrCorrupt, "a logout of user %d is repeated or out of order", user)
			}
			ut.logouts.add(user, l)
			last = l.op
		}
		if before = user; last > applied || !cow.Has(ut.records, user) {
			r.Fail(stored.ErrCorrupt, "user %d does not exist, or has a logout after the last op", user)
		}
	}
}
