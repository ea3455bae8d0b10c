package broker_test

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// A refusal of the right secret has a cause, for protocols that can report it.
func TestCausesOfRefusals(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "ann", "secret", false, nil)
	r.node.AsRoot(t, schema.OperationCreateToken, metadata.NewToken{Name: "t", Expiry: 1, Hash: auth.HashToken("token")})
	r.node.Advance(2)
	r.node.AddUser(t, "bob", "secret", true, nil) // the time is that of the last operation
	token, unknown := "token", "other"
	for name, tc := range map[string]struct {
		by   authn.Credentials
		want authn.Refusal
	}{
		"inactive":                {authn.Credentials{Password: &authn.Password{Name: "ann", Password: "secret"}}, authn.Refusal{End: schema.EndInvalidCredentials, Cause: galgo.CodeUserInactive}},
		"inactive, does not know": {authn.Credentials{Password: &authn.Password{Name: "ann", Password: "guess"}}, authn.Refusal{End: schema.EndInvalidCredentials}},
		"expired":                 {authn.Credentials{Token: &token}, authn.Refusal{End: schema.EndInvalidToken, Cause: galgo.CodePersonalAccessTokenExpired}},
		"no token":                {authn.Credentials{Token: &unknown}, authn.Refusal{End: schema.EndInvalidToken}},
	} {
		if _, got := r.conn.Auth().Authenticate(t.Context(), tc.by); got != tc.want {
			t.Errorf("%s: %+v, want %+v", name, got, tc.want)
		}
	}
}

// A session stays in the client table when its connection is lost, unless it cannot be resumed.
func TestSessionsThatNobodyComesBackTo(t *testing.T) {
	r := newRig(t)
	for _, returns := range []bool{true, false} {
		c, _ := r.connect()
		if !returns {
			c.LogOutOnDisconnect()
		}
		client := galgo.ClientID{7}
		r.signedIn(c, client)
		c.Disconnect()
		for { // The detacher runs on another goroutine.
			at, kept := r.node.View().Client(client)
			if kept && !at.Detached {
				time.Sleep(time.Millisecond)
				continue
			}
			if kept != returns {
				t.Errorf("returns: %t, kept: %t", returns, kept)
			}
			break
		}
	}
}
