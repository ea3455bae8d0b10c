package metadata

import (
	"encoding/hex"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

var managedCredentialBodies = map[string]schema.Body{
	"01 00000000 0203617070 0100 68":                                      PasswordReset{User: galgo.NamedID("app"), PasswordHash: "h"},
	"01 29000000 010407000000 0000":                                       PasswordReset{Refusal: galgo.CodeUnauthorized, User: galgo.NumericID(7)},
	"01 0203617070 026369 0500000000000000 09" + strings.Repeat("00", 31): NewUserToken{galgo.NamedID("app"), NewToken{"ci", 5, TokenHash{9}, TokenOrigin{}}},
}

func TestManagedCredentialBytes(t *testing.T) {
	for want, body := range managedCredentialBodies {
		if got := hex.EncodeToString(body.Append(nil)); got != strings.ReplaceAll(want, " ", "") {
			t.Errorf("%+v is %s, want %s", body, got, want)
		}
	}
}

func FuzzManagedCredentials(f *testing.F) {
	for _, body := range managedCredentialBodies {
		f.Add(body.Append(nil))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		encodesBack(t, body, DecodePasswordReset)
		encodesBack(t, body, DecodeNewUserToken)
	})
}

func TestCovers(t *testing.T) {
	global := func(g galgo.GlobalPermissions) *galgo.Permissions { return &galgo.Permissions{Global: g} }
	stream := func(s galgo.StreamPermissions) *galgo.Permissions {
		return &galgo.Permissions{Streams: []galgo.StreamPermissions{s}}
	}
	topic := func(s, id uint32) *galgo.Permissions {
		return stream(galgo.StreamPermissions{StreamID: s, Topics: []galgo.TopicPermissions{{TopicID: id, SendMessages: true}}})
	}
	// Each of these covers those before it, and none after it.
	rising := []*galgo.Permissions{
		nil, topic(0, 0), stream(galgo.StreamPermissions{SendMessages: true}), stream(galgo.StreamPermissions{ManageTopics: true}),
		stream(galgo.StreamPermissions{ManageStream: true}), global(galgo.GlobalPermissions{ManageStreams: true}),
		global(galgo.GlobalPermissions{ManageStreams: true, ReadServers: true}), global(galgo.GlobalPermissions{ManageStreams: true, ManageServers: true}),
	}
	for i, p := range rising {
		for j, other := range rising {
			if got := Covers(p, other); got != (i >= j) {
				t.Errorf("Covers(%+v, %+v) is %v", p, other, got)
			}
		}
	}
	if Covers(topic(0, 0), topic(0, 1)) || Covers(topic(0, 0), topic(1, 0)) {
		t.Error("a permission on one topic covers another topic")
	}
}

func TestManagedCredentialsSurviveRestartsAndRunOnce(t *testing.T) {
	r := newRig(t).raise()
	app, id := r.createUser("app", nil), galgo.NamedID("app")
	r.login(clientID(2), app.ID)
	s := r.sessions[clientID(1)]
	for _, tt := range []struct {
		op     schema.Operation
		body   schema.Body
		retry  galgo.Code
		ended  int
		tokens uint32
	}{
		{schema.OperationCreateUserToken, NewUserToken{id, NewToken{"ci", 0, TokenHash{9}, TokenOrigin{}}}, galgo.CodePersonalAccessTokenAlreadyExists, 0, 1},
		{schema.OperationResetPassword, PasswordReset{User: id, PasswordHash: "new"}, galgo.CodeOK, 1, 1},
		{schema.OperationDeleteUserToken, schema.DeleteUserTokenRequest{User: id, Name: "ci"}, galgo.CodeOK, 0, 0},
	} {
		in := Input{Operation: tt.op, Client: clientID(1), Session: s.epoch, Request: s.next, Body: tt.body.Append(nil)}
		s.next++
		out := r.apply(in)
		if code, _, _ := schema.SplitResult(out.Body); code != galgo.CodeOK || len(out.Ended) != tt.ended || r.user("app").Tokens != tt.tokens {
			t.Errorf("%v: %v, ends %d sessions, leaves %d tokens", tt.op, code, len(out.Ended), r.user("app").Tokens)
		}
		state := string(stateBytes(r.m))
		r.m = restored(t, r.m)
		if code, _, _ := schema.SplitResult(r.apply(in).Body); code != tt.retry || string(stateBytes(r.m)) != state {
			t.Errorf("%v after a restart: %v, want %v and no change", tt.op, code, tt.retry)
		}
	}
	if r.loginBy(clientID(3), app.ID, PasswordOf(app)).Login == LoginAccepted {
		t.Error("the password from before the reset is accepted")
	}
}
