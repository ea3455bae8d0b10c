package broker_test

import (
	"testing"
	"testing/synctest"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func TestWhichSessionsChangeRightsWithoutTheirToken(t *testing.T) {
	for deleter, want := range map[string]galgo.Code{"itself": galgo.CodeOK, "another": galgo.CodeUnauthenticated} {
		synctest.Test(t, func(t *testing.T) {
			r, ctx := newRig(t), t.Context()
			r.withReader()
			r.node.AsRoot(t, schema.OperationCreateToken, metadata.NewToken{Name: "job", Hash: auth.HashToken("raw")})
			c, _ := r.connect()
			who, _ := c.Auth().Authenticate(ctx, authn.Credentials{Token: new("raw")})
			in, refusal := c.SignIn(ctx, galgo.ClientID{1}, &who, "test", "1")
			if refusal.Refused() {
				t.Fatalf("refused: %+v", refusal)
			}
			if deletion := (schema.DeleteTokenRequest{Name: "job"}); deleter == "itself" {
				c.Change(ctx, in.Session, broker.RequestID{Number: 1}, broker.ChangeOf(schema.OperationDeleteToken, deletion))
			} else {
				r.node.AsRoot(t, schema.OperationDeleteToken, deletion)
			}
			change := admin.PermissionsChange{User: galgo.NamedID("app")}
			change.Grant = &galgo.Permissions{Global: galgo.GlobalPermissions{ReadUsers: true}}
			code, _ := galgo.CodeOf(admin.Caller{Query: c.QueryNode(ctx, in.Session)}.AlterPermissions(change))
			if _, exists := r.node.View().TokenWithHash(auth.HashToken("raw")); exists || code != want {
				t.Errorf("after a deletion by %s, a grant gives %v, want %v; the token exists: %t", deleter, code, want, exists)
			}
		})
	}
}
