package metadata

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func (r *rig) recordLogin(o LoginOp) {
	r.apply(Input{Operation: schema.OperationLogin, Body: o.Encode()})
}

// loginsRig has the token a, which has made b and c. b has made d.
func loginsRig(t testing.TB) *rig {
	r := newRig(t)
	r.raiseToLevel5()
	r.must(schema.OperationCreateToken, NewToken{"a", 0, TokenHash{'a'}, TokenOrigin{Maker: MadeByLogin}}.Append(nil))
	for _, pair := range []string{"ba", "ca", "db"} {
		r.must(schema.OperationCreateToken, childBody(pair[0], pair[1]))
	}
	r.m = restored(t, r.m)
	return r
}

func childBody(name, parent byte) []byte {
	return NewToken{string(name), 0, TokenHash{name}, TokenOrigin{Maker: MadeByToken, Parent: TokenHash{parent}}}.Append(nil)
}

func TestTokensEndWithTheirMaker(t *testing.T) {
	for _, c := range []struct{ deleted, by, left string }{{"a", "-", ""}, {"b", "a", "ac"}, {"a", "a", "c"}, {"a", "b", "bd"}, {"a", "d", ""}, {"b", "b", "acd"}} {
		r, d := loginsRig(t), TokenDeletion{Name: c.deleted}
		if by, ok := r.m.View().TokenWithHash(TokenHash{c.by[0]}); ok {
			d.By = by.Op
		}
		r.must(schema.OperationDeleteToken, d.Append(nil))
		r.wantCode(galgo.CodeUnauthorized, schema.OperationCreateToken, childBody('e', c.deleted[0]))
		left := ""
		for token := range r.m.View().Tokens(r.user("iggy")) {
			left += token.Name
		}
		if left != c.left {
			t.Errorf("%+v: left are %q", c, left)
		}
		r.must(schema.OperationChangePassword, NewPassword{User: galgo.NumericID(0), Verified: r.user("iggy").PasswordOp, PasswordHash: "x", Effect: PasswordWithdrawn}.Append(nil))
		if r.m = restored(t, r.m); r.user("iggy").Tokens != 0 {
			t.Errorf("%+v: a token outlives the password", c)
		}
	}
}

func TestNoLogoutIsForgotten(t *testing.T) {
	r := loginsRig(t)
	ann, bob, signed := r.createUser("ann", nil).Actor(), r.createUser("bob", nil).Actor(), r.op
	want := func(who schema.Actor, login byte, op uint64, want bool) {
		t.Helper()
		if r.m = restored(t, r.m); r.m.View().IsLoggedOut(who.User, LoginID{15: login}, op) != want {
			t.Errorf("login %d of user %d is logged out: %t", login, who.User, !want)
		}
	}
	r.recordLogin(LoginOp{LoginRevoke, ann, LoginID{15: 1}, galgo.Never})
	r.recordLogin(LoginOp{LoginRevoke, bob, LoginID{15: 1}, r.now() + 5000})
	want(ann, 1, signed, true)
	want(ann, 2, signed, false)
	for i := range uint64(LogoutsMax) {
		r.recordLogin(LoginOp{LoginRevoke, ann, LoginID{byte(i), byte(i >> 8)}, galgo.Never})
	}
	want(ann, 1, signed, true)
	want(ann, 2, r.op, false)
	want(bob, 2, signed, false)
	r.recordLogin(LoginOp{LoginRevoke, bob, LoginID{15: 3}, galgo.Never})
	want(bob, 1, signed, true)
	if v := r.m.View(); v.CountLogouts(ann.User) != LogoutsMax || v.CountLogouts(bob.User) != 1 {
		t.Errorf("%d and %d logouts are kept", v.CountLogouts(ann.User), v.CountLogouts(bob.User))
	}
	r.must(schema.OperationDeleteUser, schema.UserRequest{User: galgo.NamedID("ann")}.Append(nil))
	r.recordLogin(LoginOp{LoginRevoke, ann, LoginID{15: 1}, galgo.Never})
	want(ann, 1, signed, false)
}

func TestAnIssuerKeepsItsOldestUser(t *testing.T) {
	r, pin := loginsRig(t), [16]byte{1}
	for _, born := range []uint64{5, 3, 7} {
		r.recordLogin(LoginOp{Step: LoginPinIssuer, User: schema.Actor{User: 1, Born: born}, ID: pin})
	}
	if born, _ := restored(t, r.m).View().PinnedUser(pin); born != 3 {
		t.Errorf("the user of op %d", born)
	}
}

func TestSharedSessionKeepsItsExpiry(t *testing.T) {
	r := loginsRig(t)
	by := r.password(0)
	by.Secret, by.ExpiresAt = SecretHash{1}, 77
	r.loginBy(clientID(9), 0, by)
	if c, _ := restored(t, r.m).View().Client(clientID(9)); c.Sharing.ExpiresAt != 77 {
		t.Errorf("%+v", c.Sharing)
	}
}

func FuzzLogins(f *testing.F) {
	r := newRig(f)
	r.raiseToLevel5()
	r.must(schema.OperationCreateToken, NewToken{"a", 0, TokenHash{1}, TokenOrigin{Maker: MadeByLogin}}.Append(nil))
	r.recordLogin(LoginOp{LoginRevoke, schema.Actor{User: 0, Born: 1}, LoginID{2}, galgo.Never})
	r.recordLogin(LoginOp{LoginPinIssuer, schema.Actor{User: 1, Born: 4}, LoginID{3}, 0})
	zeros := strings.NewReplacer(" ", "", "/8", strings.Repeat("00", 7), "/4", "000000", "/16", strings.Repeat("00", 15), "/32", strings.Repeat("00", 31))
	origin := TokenOrigin{MadeByToken, 6, TokenHash{7}}
	for want, b := range map[string][]byte{
		"01 01 02/4 03/8 04/16 05/8":       LoginOp{LoginRevoke, schema.Actor{User: 2, Born: 3}, LoginID{4}, 5}.Encode(),
		"02 0161 04/8 05/32 03 06/8 07/32": NewToken{"a", 4, TokenHash{5}, origin}.Append(nil),
		"0161 09/8":                        TokenDeletion{"a", 9}.Append(nil),
		"03 00/4 01/8 020161 010078":       NewPassword{0, 1, galgo.NamedID("a"), "x", PasswordWithdrawn}.Append(nil),
		"03 02 07/8 02 09/8 01/32 04/8":    Credential{CredentialToken, 7, Home{2, 9}, SecretHash{1}, 4}.Append(nil),
		"00/4 00/4 00/4 01/4 00 03 06/8 07/32 03616e6e 0161 05/32 04/8 00/4":                   appendRestoreBatch(nil, &RestoreBatch{Tokens: []RestoredToken{{"ann", "a", TokenHash{5}, 4, origin}}}),
		"01/4 01/32 02 00/8  01/4 00/4 00/8 01/4 02/16 05/8 ffffffffffffffff  01/4 03/16 04/8": r.m.s.appendLogins(nil),
	} {
		if f.Add(b); hex.EncodeToString(b) != zeros.Replace(want) {
			f.Errorf("the format %s has changed: %x", want, b)
		}
	}
	f.Add(r.m.View().EncodeState())
	f.Fuzz(func(t *testing.T, b []byte) {
		same := func(encoded []byte) {
			if !bytes.Equal(encoded, b) {
				t.Fatalf("%x encodes as %x", b, encoded)
			}
		}
		if o, err := DecodeLoginOp(b); err == nil {
			same(o.Encode())
			r := loginsRig(t)
			r.recordLogin(o)
			restored(t, r.m)
		}
		if n, err := DecodeNewToken(b); err == nil {
			same(n.Append(nil))
		}
		if c, err := DecodeCredential(b); err == nil {
			same(c.Append(nil))
		}
		if m, err := Decode(b, r.m.View().EncodeClients()); err == nil {
			same(m.View().EncodeState())
		}
	})
}
