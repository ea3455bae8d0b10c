package metadata

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

func newUserBody(name string, p *galgo.Permissions) []byte {
	return NewUser{Username: name, PasswordHash: "hash of " + name, Active: true, Permissions: p}.Append(nil)
}

func deleteUserBody(user galgo.Identifier) []byte { return schema.UserRequest{User: user}.Append(nil) }

func updateUserBody(user galgo.Identifier, name string, status galgo.UserStatus) []byte {
	req := schema.UpdateUserRequest{User: user}
	if name != "" {
		req.Username = &name
	}
	if status != 0 {
		req.Status = &status
	}
	return req.Append(nil)
}

func permissionsBody(user galgo.Identifier, p *galgo.Permissions) []byte {
	return NewPermissions{User: user, Permissions: p}.Append(nil)
}

func passwordBody(user galgo.Identifier, verified uint64) []byte {
	return NewPassword{User: user, Verified: verified, PasswordHash: "new"}.Append(nil)
}

func tokenBody(name string, expiry uint64, hash byte) []byte {
	return NewToken{Name: name, Expiry: expiry, Hash: TokenHash{hash}}.Append(nil)
}

func (r *rig) createUser(name string, p *galgo.Permissions) *User {
	r.t.Helper()
	r.must(schema.OperationCreateUser, newUserBody(name, p))
	return r.user(name)
}

func (r *rig) user(name string) *User {
	r.t.Helper()
	u, ok := r.m.View().User(galgo.NamedID(name))
	if !ok {
		r.t.Fatalf("no user %q", name)
	}
	return u
}

// manager may manage users, and nothing else.
func manager() *galgo.Permissions {
	return &galgo.Permissions{Global: galgo.GlobalPermissions{ManageUsers: true}}
}

// The answer to the creation of a user has its permissions sorted by id, as the state keeps them.
func TestCreateUserReturnsTheUser(t *testing.T) {
	r := newRig(t)
	p := scoped()
	p.Streams = append(p.Streams, galgo.StreamPermissions{StreamID: 2, ReadStream: true})
	payload, out := r.must(schema.OperationCreateUser, newUserBody("ann", p))
	got, err := schema.DecodeUserDetails(payload)
	if err != nil || got.ID != 1 || got.CreatedAt != r.now() || got.Status != galgo.UserActive || got.Username != "ann" {
		t.Fatalf("created %+v, %v", got, err)
	}
	if got.Permissions.Streams[0].StreamID != 2 || got.Permissions.Streams[1].StreamID != 7 {
		t.Errorf("permissions %+v, want them sorted", got.Permissions)
	}
	u := r.user("ann")
	if u.PasswordHash != "hash of ann" || u.Born != r.op || u.PasswordOp != r.op || len(out.Changes) != 0 {
		t.Errorf("user %+v, changes %v", u, out.Changes)
	}
}

// Requests about users are refused for a missing user first, then for a missing right, then by a rule.
//
// It fails without any of these:
//   - root cannot be deleted or made inactive, and its permissions cannot be changed
//   - only users with the right create and change users, and change the passwords of others
//   - a wrong current password, which the broker has found, is refused
//   - a request is not judged by a password that was changed since the broker compared it
func TestUserRules(t *testing.T) {
	r := newRig(t)
	r.createUser("ann", manager())
	r.createUser("bob", nil)
	ann, bob := clientID(2), clientID(3)
	r.login(ann, 1)
	r.login(bob, 2)
	long := strings.Repeat("x", 51)
	for _, tt := range []struct {
		as   galgo.ClientID
		want galgo.Code
		op   schema.Operation
		body []byte
	}{
		{bob, galgo.CodeUnauthorized, schema.OperationCreateUser, newUserBody("ann", nil)},
		{ann, galgo.CodeInvalidUsername, schema.OperationCreateUser, newUserBody("ab", nil)},
		{ann, galgo.CodeInvalidUsername, schema.OperationCreateUser, newUserBody(long, nil)},
		{ann, galgo.CodeUserAlreadyExists, schema.OperationCreateUser, newUserBody("bob", nil)},
		{ann, galgo.CodeTransientNotAccepted, schema.OperationCreateUser, NewUser{Refusal: galgo.CodeUnauthorized, Username: "new"}.Append(nil)},
		{bob, galgo.CodeUnauthorized, schema.OperationCreateUser, NewUser{Refusal: galgo.CodeUnauthorized, Username: "new"}.Append(nil)},

		{bob, galgo.CodeResourceNotFound, schema.OperationUpdateUser, updateUserBody(id(9), "ab", 0)},
		{bob, galgo.CodeUnauthorized, schema.OperationUpdateUser, updateUserBody(name("bob"), "ab", 0)},
		{ann, galgo.CodeInvalidUsername, schema.OperationUpdateUser, updateUserBody(name("bob"), "ab", 0)},
		{ann, galgo.CodeInvalidUsername, schema.OperationUpdateUser, updateUserBody(name("bob"), long, 0)},
		{ann, galgo.CodeUserAlreadyExists, schema.OperationUpdateUser, updateUserBody(name("bob"), "iggy", 0)},
		{ann, galgo.CodeUnsupportedOptionKey, schema.OperationUpdateUser, schema.UpdateUserRequest{
			User: id(2), Options: block([]galgo.Header{option("any", galgo.BoolValue(true))}),
		}.Append(nil)},

		{ann, galgo.CodeInvalidUserStatus, schema.OperationUpdateUser, updateUserBody(id(0), "gone", galgo.UserInactive)},
		{clientID(1), galgo.CodeInvalidUserStatus, schema.OperationUpdateUser, updateUserBody(name("iggy"), "", galgo.UserInactive)},

		{bob, galgo.CodeResourceNotFound, schema.OperationDeleteUser, deleteUserBody(name("9"))},
		{bob, galgo.CodeUnauthorized, schema.OperationDeleteUser, deleteUserBody(id(0))},
		{bob, galgo.CodeUnauthorized, schema.OperationDeleteUser, deleteUserBody(id(2))},
		{ann, galgo.CodeCannotDeleteUser, schema.OperationDeleteUser, deleteUserBody(id(0))},
		{clientID(1), galgo.CodeCannotDeleteUser, schema.OperationDeleteUser, deleteUserBody(name("iggy"))},

		{bob, galgo.CodeResourceNotFound, schema.OperationUpdatePermissions, permissionsBody(id(9), nil)},
		{bob, galgo.CodeUnauthorized, schema.OperationUpdatePermissions, permissionsBody(id(2), manager())},
		{ann, galgo.CodeCannotChangePermissions, schema.OperationUpdatePermissions, permissionsBody(id(0), nil)},
		{clientID(1), galgo.CodeCannotChangePermissions, schema.OperationUpdatePermissions, permissionsBody(id(0), manager())},

		{ann, galgo.CodeTransientNotAccepted, schema.OperationUpdatePermissions, NewPermissions{User: id(2), Refusal: galgo.CodeUnauthorized}.Append(nil)},
		{ann, galgo.CodeTransientNotAccepted, schema.OperationUpdatePermissions, NewPermissions{User: id(2), Refusal: galgo.CodeResourceNotFound}.Append(nil)},
		{bob, galgo.CodeUnauthorized, schema.OperationUpdatePermissions, NewPermissions{User: id(2), Refusal: galgo.CodeUnauthorized}.Append(nil)},

		{bob, galgo.CodeResourceNotFound, schema.OperationChangePassword, passwordBody(id(9), 1)},
		{bob, galgo.CodeUnauthorized, schema.OperationChangePassword, passwordBody(id(0), 1)},
		{bob, galgo.CodeTransientNotAccepted, schema.OperationChangePassword, passwordBody(name("bob"), 1)},
		{ann, galgo.CodeTransientNotAccepted, schema.OperationChangePassword, NewPassword{Refusal: galgo.CodeInvalidCredentials, User: id(2), Verified: 1}.Append(nil)},
		{bob, galgo.CodeTransientNotAccepted, schema.OperationChangePassword, NewPassword{Refusal: galgo.CodeUnauthorized, User: id(2)}.Append(nil)},
		{ann, galgo.CodeInvalidCredentials, schema.OperationChangePassword,
			NewPassword{Refusal: galgo.CodeInvalidCredentials, User: id(2), Verified: r.user("bob").PasswordOp}.Append(nil)},
		{bob, galgo.CodeResourceNotFound, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "none"}.Append(nil)},
	} {
		r.wantCodeAs(tt.as, tt.want, tt.op, tt.body)
	}
	r.must(schema.OperationUpdateUser, updateUserBody(id(0), "root", 0)) // root can be renamed
	r.must(schema.OperationChangePassword, passwordBody(name("root"), r.user("root").PasswordOp))
	if u := r.user("root"); u.PasswordHash != "new" || u.PasswordOp != r.op {
		t.Errorf("root is %+v after a change of its password at op %d", u, r.op)
	}
}

func TestUpdateUser(t *testing.T) {
	r := newRig(t)
	r.createUser("ann", nil)
	r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "ann", 0)) // its own name
	r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "eve", galgo.UserInactive))
	r.must(schema.OperationUpdateUser, updateUserBody(name("eve"), "", 7)) // unknown: ignored
	if u := r.user("eve"); u.Active || u.ID != 1 {
		t.Errorf("user %+v", u)
	}
	if _, ok := r.m.View().User(name("ann")); ok {
		t.Error("the former name is still one")
	}
	r.must(schema.OperationUpdateUser, updateUserBody(name("eve"), "", galgo.UserActive))
	if !r.user("eve").Active {
		t.Error("not active again")
	}
	r.createUser("ann", nil)
}

// A request is checked against the permissions that the user has when it is applied.
func TestRightsChangeAtOnce(t *testing.T) {
	r := newRig(t)
	r.createUser("ann", nil)
	ann := clientID(2)
	r.login(ann, 1)
	r.wantCodeAs(ann, galgo.CodeUnauthorized, schema.OperationCreateStream, createStreamBody("s"))
	r.must(schema.OperationUpdatePermissions, permissionsBody(name("ann"), &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}}))
	if _, _, err := r.as(ann, schema.OperationCreateStream, createStreamBody("s")); err != nil {
		t.Errorf("with the right: %v", err)
	}
	r.must(schema.OperationUpdatePermissions, permissionsBody(name("ann"), nil))
	r.wantCodeAs(ann, galgo.CodeUnauthorized, schema.OperationCreateStream, createStreamBody("t"))
	if p := r.user("ann").Permissions; p != nil {
		t.Errorf("permissions %+v, want none", p)
	}
}

// A deleted user's sessions, tokens and credentials stop working, and the next user with its id inherits
// none of them.
func TestDeletedUserLeavesNothing(t *testing.T) {
	r := newRig(t)
	first := r.createUser("ann", manager())
	ann, again := clientID(2), clientID(3)
	r.login(ann, first.ID)
	r.login(again, first.ID)
	if _, _, err := r.as(ann, schema.OperationCreateToken, tokenBody("ci", 0, 1)); err != nil {
		t.Fatal(err)
	}
	byToken := Credential{Kind: CredentialToken, Op: r.op}
	_, out := r.must(schema.OperationDeleteUser, deleteUserBody(name("ann")))
	if !slices.Equal(out.Ended, []galgo.ClientID{ann, again}) {
		t.Errorf("ended %v, want both sessions", out.Ended)
	}
	if _, _, ok := r.m.View().TokenOwner(TokenHash{1}); ok {
		t.Error("its token is still one")
	}
	next := r.createUser("eve", nil)
	if next.ID != first.ID {
		t.Fatalf("the next user is %d, want %d", next.ID, first.ID)
	}
	if v := r.m.View(); v.s.users.exists(first.Actor()) || v.Allows(first.Actor(), RuleManageUsers, 0, 0) || !v.s.users.exists(next.Actor()) {
		t.Error("the next user is taken for the one before")
	}
	s := r.sessions[ann]
	verdict := r.apply(Input{Operation: schema.OperationCreateStream, Client: ann, Session: s.epoch, Request: s.next, Body: createStreamBody("s")}).Verdict
	if verdict.Kind != VerdictNoSession {
		t.Errorf("a request of the ended session is %v", verdict.Kind)
	}
	for _, by := range []Credential{PasswordOf(first), byToken} {
		if login := r.loginBy(ann, first.ID, by).Login; login == LoginAccepted {
			t.Errorf("a login by the %v of the deleted user is accepted", by.Kind)
		}
	}
	restored(t, r.m)
}

// A user with the right can delete itself. It gets the answer, but its session is gone, so the answer is
// not recorded in the client table.
func TestUserDeletesItself(t *testing.T) {
	r := newRig(t)
	r.createUser("ann", manager())
	ann := clientID(2)
	r.login(ann, 1)
	_, out, err := r.as(ann, schema.OperationDeleteUser, deleteUserBody(id(1)))
	if err != nil || !slices.Equal(out.Ended, []galgo.ClientID{ann}) {
		t.Errorf("ended %v, %v", out.Ended, err)
	}
	if _, ok := r.m.View().Client(ann); ok {
		t.Error("the session is still there")
	}
	restored(t, r.m)
}

// The sessions of a user end when it is made inactive, and when its password is changed, except for the
// session that changes it. View.Holds, with which the broker checks its sessions, agrees with the client
// table.
func TestSessionsThatEnd(t *testing.T) {
	r := newRig(t)
	u := r.createUser("ann", manager())
	own, other, later := clientID(2), clientID(3), clientID(4)
	r.login(own, u.ID)
	r.login(other, u.ID)
	ended := func(out Output, want ...galgo.ClientID) {
		t.Helper()
		if !slices.Equal(out.Ended, want) {
			t.Errorf("ended %v, want %v", out.Ended, want)
		}
		for id, s := range r.sessions {
			c, there := r.m.View().Client(id)
			if id != clientID(1) && r.m.View().Holds(u.Actor(), s.epoch) != there {
				t.Errorf("%v: in the table %t, and holds %t", id, there, !there)
			}
			if there && c.Epoch != s.epoch {
				t.Errorf("%v is of %d", id, c.Epoch)
			}
		}
		r.m = restored(t, r.m)
	}
	_, out, err := r.as(own, schema.OperationChangePassword, passwordBody(name("ann"), u.PasswordOp))
	if err != nil {
		t.Fatal(err)
	}
	ended(out, other)
	r.login(later, u.ID)
	ended(Output{})
	_, out, err = r.as(later, schema.OperationChangePassword, passwordBody(name("ann"), r.user("ann").PasswordOp))
	if err != nil {
		t.Fatal(err)
	}
	ended(out, own)
	_, out = r.must(schema.OperationChangePassword, passwordBody(name("ann"), r.user("ann").PasswordOp))
	ended(out, later)
	r.login(own, u.ID)
	_, out = r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "", galgo.UserInactive))
	ended(out, own)
	if v := r.m.View(); v.Allows(u.Actor(), RuleManageUsers, 0, 0) {
		t.Error("an inactive user has a right")
	}
	_, out = r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "", galgo.UserActive))
	ended(out) // sessions that have ended do not come back
	r.login(own, u.ID)
	_, out = r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "", galgo.UserActive))
	ended(out)
}

// A request that the broker has refused by an older state neither runs nor is recorded. The same request
// under the same number runs when the broker has caught up.
func TestRequestsWorkedOutTooEarlyAreNotRecorded(t *testing.T) {
	r := newRig(t)
	s := r.sessions[clientID(1)]
	in := Input{Operation: schema.OperationCreateUser, Client: clientID(1), Session: s.epoch, Request: s.next}
	in.Body = NewUser{Refusal: galgo.CodeUnauthorized, Username: "ann"}.Append(nil)
	before := r.m.View().EncodeClients()
	if code, _, err := schema.SplitResult(r.apply(in).Body); code != galgo.CodeTransientNotAccepted || err != nil {
		t.Errorf("too early: %v, %v", code, err)
	}
	if !bytes.Equal(r.m.View().EncodeClients(), before) {
		t.Error("the client table has changed")
	}
	in.Body = newUserBody("ann", nil)
	if code, _, err := schema.SplitResult(r.apply(in).Body); code != galgo.CodeOK || err != nil {
		t.Errorf("once more: %v, %v", code, err)
	}
}

// The state does not outgrow a snapshot file: at the limit, every request that would make it larger is
// undone and refused. Requests that make it smaller run.
func TestStateIsBounded(t *testing.T) {
	r := newRig(t)
	r.createUser("ann", nil)
	r.createStream("s")
	r.createTopic(0, "t", 1)
	r.change(func(s *state) { s.users.records.Bytes += StateMax - s.size() })
	for _, tt := range []struct {
		op   schema.Operation
		body []byte
		want galgo.Code
	}{
		{schema.OperationCreateUser, newUserBody("bob", nil), galgo.CodeUsersLimitReached},
		{schema.OperationUpdateUser, updateUserBody(name("ann"), "anna", 0), galgo.CodeInvalidOptionValue},
		{schema.OperationUpdatePermissions, permissionsBody(name("ann"), manager()), galgo.CodeInvalidOptionValue},
		{schema.OperationCreateToken, tokenBody("ci", 0, 1), galgo.CodePersonalAccessTokensLimitReached},
		{schema.OperationCreateStream, createStreamBody("u"), galgo.CodeTooManyStreams},
		{schema.OperationUpdateStream, updateStreamBody(id(0), "longer"), galgo.CodeInvalidOptionValue},
		{schema.OperationCreateTopic, createTopicBody(id(0), "u", 1), galgo.CodeTooManyTopics},
		{schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 1), galgo.CodeTooManyPartitions},
		{schema.OperationCreateConsumerGroup, createGroupBody(id(0), id(0), "g"), galgo.CodeInvalidOptionValue},
	} {
		r.wantCode(tt.want, tt.op, tt.body)
	}
	if n := r.m.s.size(); n != StateMax {
		t.Errorf("%d bytes, want the %d that there were", n, StateMax)
	}
	r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "eve", 0)) // no longer than before
	r.must(schema.OperationDeleteTopic, deleteTopicBody(id(0), id(0)))
	r.createUser("bob", nil)
}

// The client table does not outgrow a snapshot file either: replies that do not fit are not cached.
func TestClientTableIsBounded(t *testing.T) {
	r := newRig(t)
	s := r.sessions[clientID(1)]
	r.change(func(st *state) { st.clients.records.Bytes += ClientTableMax - st.clients.records.Bytes })
	r.createStream("s")
	v := r.m.View().CheckRequest(clientID(1), s.epoch, s.next-1, [16]byte{})
	if code, _, err := schema.SplitResult(v.Reply.Body()); code != galgo.CodeRequestAlreadyApplied || err != nil {
		t.Errorf("a retry is answered %v, %v", code, err)
	}
	r.must(schema.OperationDeleteStream, deleteStreamBody(id(0)))
	v = r.m.View().CheckRequest(clientID(1), s.epoch, s.next-1, [16]byte{})
	if code, _, err := schema.SplitResult(v.Reply.Body()); code != galgo.CodeOK || err != nil {
		t.Errorf("a retry whose answer is short is answered %v, %v", code, err)
	}
}

// A login is checked again when it is applied: the password or token may have changed since the broker
// compared it.
//
// It fails without any of these:
//   - a password counts only if it is still the user's
//   - a token counts only if it exists, is the user's and has not expired
//   - an inactive user cannot sign in, by password or by token
func TestCredentialsOfYesterday(t *testing.T) {
	r := newRig(t)
	u := r.createUser("ann", nil)
	old := PasswordOf(u)
	r.must(schema.OperationChangePassword, passwordBody(name("ann"), u.PasswordOp))
	if login := r.loginBy(clientID(2), 1, old).Login; login != LoginNoUser {
		t.Errorf("the former password: %v", login)
	}
	if login := r.login(clientID(2), 1).Login; login != LoginAccepted {
		t.Errorf("the new password: %v", login)
	}
	r.as(clientID(2), schema.OperationCreateToken, tokenBody("ci", 0, 1))
	ci := Credential{Kind: CredentialToken, Op: r.op}
	r.as(clientID(2), schema.OperationCreateToken, tokenBody("tmp", 3000, 2)) // three ops
	tmp := Credential{Kind: CredentialToken, Op: r.op}
	for _, by := range []Credential{ci, tmp} {
		if login := r.loginBy(clientID(3), 1, by).Login; login != LoginAccepted {
			t.Errorf("token: %v", login)
		}
	}
	if login := r.loginBy(clientID(3), 1, tmp).Login; login != LoginNoToken {
		t.Errorf("a token that expires now: %v", login)
	}
	if login := r.loginBy(clientID(3), RootUser, ci).Login; login != LoginNoToken {
		t.Errorf("a token of another user: %v", login)
	}
	r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "", galgo.UserInactive))
	if login := r.loginBy(clientID(4), 1, ci).Login; login != LoginInactive {
		t.Errorf("an inactive user, by token: %v", login)
	}
	if login := r.login(clientID(4), 1).Login; login != LoginNoUser {
		t.Errorf("an inactive user, by password: %v", login)
	}
	r.must(schema.OperationUpdateUser, updateUserBody(name("ann"), "", galgo.UserActive))
	r.login(clientID(3), 1)
	if _, _, err := r.as(clientID(3), schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "ci"}.Append(nil)); err != nil {
		t.Errorf("active again: %v", err)
	}
	if login := r.loginBy(clientID(4), 1, ci).Login; login != LoginNoToken {
		t.Errorf("a deleted token: %v", login)
	}
}

// Tokens have unique names and hashes, and a user has a bounded number of them.
func TestTokenRules(t *testing.T) {
	r := newRig(t)
	r.bootstrapLimit(3)
	create := schema.OperationCreateToken
	_, out := r.must(create, tokenBody("b", 0, 1))
	if string(out.Body) != string(schema.AppendResultOK(nil)) {
		t.Errorf("answered %x: the token is not known here", out.Body)
	}
	r.wantCode(galgo.CodePersonalAccessTokenAlreadyExists, create, tokenBody("b", 0, 2))
	r.wantCode(galgo.CodePersonalAccessTokenAlreadyExists, create, tokenBody("c", 0, 1)) // the same token
	r.wantCode(galgo.CodeInvalidPersonalAccessTokenExpiry, create, tokenBody("c", galgo.Never-1, 2))
	r.must(create, tokenBody("a", galgo.Never, 2))
	r.must(create, tokenBody("c", 1, 3))
	r.wantCode(galgo.CodePersonalAccessTokensLimitReached, create, tokenBody("a", galgo.Never-1, 4)) // before all else
	v, root := r.m.View(), r.user("iggy")
	var list []Token
	for tok := range v.Tokens(root) {
		list = append(list, *tok)
	}
	want := []Token{
		{Name: "a", Hash: TokenHash{2}, Op: list[0].Op}, {Name: "b", Hash: TokenHash{1}, Op: list[1].Op},
		{Name: "c", Hash: TokenHash{3}, Op: list[2].Op, ExpiresAt: list[2].ExpiresAt},
	}
	if !slices.Equal(list, want) || root.Tokens != 3 {
		t.Errorf("tokens %+v of %d, want %+v", list, root.Tokens, want)
	}
	r.must(schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "a"}.Append(nil))
	r.wantCode(galgo.CodeResourceNotFound, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "a"}.Append(nil))
	r.must(create, tokenBody("a", 0, 2))
	restored(t, r.m)
}

// bootstrapLimit changes how many tokens a user may have.
func (r *rig) bootstrapLimit(tokens uint32) {
	r.t.Helper()
	body, err := Configure{Settings{ClientsMax: ClientsDefault, TokensMax: tokens}}.Encode()
	if err != nil {
		r.t.Fatal(err)
	}
	r.apply(Input{Operation: schema.OperationConfigure, Body: body})
}

// A token is told once. A repeated request is answered that the name is taken. A refusal is repeated as
// it was.
func TestTokenCreationRepeated(t *testing.T) {
	r := newRig(t)
	s := r.sessions[clientID(1)]
	for _, tt := range []struct {
		body        []byte
		first, then galgo.Code
	}{
		{tokenBody("ci", 0, 1), galgo.CodeOK, galgo.CodePersonalAccessTokenAlreadyExists},
		{tokenBody("x", galgo.Never-1, 2), galgo.CodeInvalidPersonalAccessTokenExpiry, galgo.CodeInvalidPersonalAccessTokenExpiry},
	} {
		in := Input{Operation: schema.OperationCreateToken, Client: clientID(1), Session: s.epoch, Request: s.next, Body: tt.body}
		s.next++
		answered := func(when string, want galgo.Code) {
			if code, _, err := schema.SplitResult(r.apply(in).Body); code != want || err != nil {
				t.Errorf("%s: %v, %v, want %v", when, code, err, want)
			}
		}
		answered("first", tt.first)
		answered("again", tt.then)
		r.m = restored(t, r.m)
		answered("after a restart", tt.then)
	}
}

// An answer that is too long for the client table is given once. A repeated request is told that it was
// run.
func TestLongRepliesAreNotCached(t *testing.T) {
	r := newRig(t)
	p := &galgo.Permissions{Streams: []galgo.StreamPermissions{{StreamID: 1}}}
	for n := range uint32(ReplyMax / 9) {
		p.Streams[0].Topics = append(p.Streams[0].Topics, galgo.TopicPermissions{TopicID: n})
	}
	s := r.sessions[clientID(1)]
	_, out := r.must(schema.OperationCreateUser, newUserBody("ann", p))
	if len(out.Body) <= ReplyMax {
		t.Fatalf("answer of %d bytes, want more than are kept", len(out.Body))
	}
	v := r.m.View().CheckRequest(clientID(1), s.epoch, s.next-1, [16]byte{})
	if code, _, err := schema.SplitResult(v.Reply.Body()); code != galgo.CodeRequestAlreadyApplied || err != nil {
		t.Errorf("a retry is answered %v, %v", code, err)
	}
	restored(t, r.m)
}

func TestPermissionsAreBounded(t *testing.T) {
	p := &galgo.Permissions{Streams: []galgo.StreamPermissions{{StreamID: 1, Topics: make([]galgo.TopicPermissions, PermissionsMax/9+1)}}}
	for n := range p.Streams[0].Topics {
		p.Streams[0].Topics[n].TopicID = uint32(n)
	}
	v := newRig(t).m.View()
	wantAdmit(t, v, galgo.CodeInvalidCommand, schema.OperationCreateUser, newUserBody("ann", p))
	wantAdmit(t, v, galgo.CodeInvalidCommand, schema.OperationUpdatePermissions, permissionsBody(id(1), p))
}

// One sweep removes at most TokensPerSweep expired tokens, the oldest first.
func TestSweepTokens(t *testing.T) {
	r := newRig(t)
	r.bootstrapLimit(2*TokensPerSweep + 1)
	const n = TokensPerSweep + 5
	for i := range n {
		r.must(schema.OperationCreateToken, NewToken{Name: string(rune('A' + i)), Expiry: uint64(2000 * (n - i)), Hash: TokenHash{byte(i), byte(i >> 8)}}.Append(nil))
	}
	r.must(schema.OperationCreateToken, NewToken{Name: "ever", Hash: TokenHash{31: 1}}.Append(nil))
	left := func() int { return int(r.user("iggy").Tokens) }
	if at, ok := r.m.View().NextExpiry(); !ok || at > r.now()+2000*n {
		t.Errorf("next expiry %d, %t", at, ok)
	}
	before := left()
	r.apply(Input{Operation: schema.OperationSweepTokens})
	if gone := before - left(); gone == 0 || gone > TokensPerSweep {
		t.Errorf("%d are gone", gone)
	}
	for tok := range r.m.View().Tokens(r.user("iggy")) {
		if at, _ := r.m.View().NextExpiry(); tok.ExpiresAt != 0 && tok.ExpiresAt < at {
			t.Errorf("%+v is left, and the next expires at %d", tok, at)
		}
	}
	r.op += 4 * n
	for range 2 {
		r.apply(Input{Operation: schema.OperationSweepTokens})
	}
	if _, ok := r.m.View().NextExpiry(); ok || left() != 1 {
		t.Errorf("%d are left, want the one that does not expire", left())
	}
	restored(t, r.m)
}

func TestUserIDsAreThoseThatAreFree(t *testing.T) {
	r := newRig(t)
	for _, name := range []string{"ann", "bob", "eve"} {
		r.createUser(name, nil)
	}
	r.must(schema.OperationDeleteUser, deleteUserBody(name("ann")))
	r.must(schema.OperationDeleteUser, deleteUserBody(id(3)))
	s := *r.sessions[clientID(1)]
	again := &rig{t: t, m: restored(t, r.m), op: r.op, sessions: map[galgo.ClientID]*testSession{clientID(1): &s}}
	for _, r := range []*rig{r, again} {
		if a, b := r.createUser("new", nil).ID, r.createUser("newer", nil).ID; a != 1 || b != 3 {
			t.Errorf("ids %d and %d, want 1 and 3", a, b)
		}
	}
}

func TestUserIDsRunOut(t *testing.T) {
	r := newRig(t)
	r.change(func(s *state) {
		root, _ := cow.Get(s.users.records, 0)
		for n := range uint32(UsersMax) {
			cow.Set(&s.users.records, n, root)
		}
	})
	if _, _, err := r.root(schema.OperationCreateUser, newUserBody("ann", nil)); err == nil {
		t.Error("a user more than there are ids")
	} else if code, _ := galgo.CodeOf(err); code != galgo.CodeUsersLimitReached {
		t.Errorf("%v", err)
	}
}
