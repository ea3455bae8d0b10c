package broker_test

import (
	"context"
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// A change with a secret is distinguished from others with the same key, although the log has no
// checksum of the secret.
func TestOnceWithSecrets(t *testing.T) {
	r := newRig(t)
	who := r.root()
	create := func(key string, sum byte, name string) metadata.Response {
		c, _ := r.connect()
		return c.ChangeOnce(t.Context(), &who, key, [16]byte{sum}, func(s *broker.Session, r broker.RequestID) metadata.Response {
			return c.CreateUser(t.Context(), s, r, broker.NewUser{Name: name, Password: "secret", Active: true})
		})
	}
	if code := codeOf(t, create("k", 1, "alice")); code != galgo.CodeOK {
		t.Fatal(code)
	}
	if again := create("k", 1, "alice"); codeOf(t, again) != galgo.CodeOK {
		t.Errorf("again: %+v", again)
	}
	if other := create("k", 2, "bob"); other.Outcome != metadata.OutcomeDrop {
		t.Errorf("another user under the same key: %+v", other)
	}
	c, _ := r.connect()
	if other := c.ChangeOnce(t.Context(), &who, "k", [16]byte{3}, createStream(c, t, "a")); other.Outcome != metadata.OutcomeDrop {
		t.Errorf("another change under the same key: %+v", other)
	}
	if n := r.node.View().Counts(); n.Users != 2 || n.Streams != 0 {
		t.Errorf("%d users and %d streams, want 2 and 0", n.Users, n.Streams)
	}
}

// A login that commits after its timeout leaves nothing in the client table.
func TestOnceThatIsGivenUp(t *testing.T) {
	r := newRig(t)
	who := r.root()
	ctx, give := context.WithCancel(t.Context())
	held := make(chan func(), 1)
	r.node.Between(func() {
		r.node.OnMetadata = func(req metadata.Request, done func(metadata.Response)) bool {
			if req.Operation != schema.OperationRegister {
				return false
			}
			held <- func() { done(r.node.Decide(req)) }
			give()
			return true
		}
	})
	c, _ := r.connect()
	if a := c.ChangeOnce(ctx, &who, "", [16]byte{}, createStream(c, t, "a")); a.Code != galgo.CodeTransientNotCommitted {
		t.Fatalf("%+v", a)
	}
	late := <-held
	r.node.Between(func() { r.node.OnMetadata = nil; late() })
	for wait := 0; r.node.View().Counts().Clients != 0; wait++ {
		if wait == 100 {
			t.Fatalf("%d clients are left", r.node.View().Counts().Clients)
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// Another user who knows an idempotency key cannot log in under its client id and use up its
// request numbers.
func TestNobodySignsInAsAGuest(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "eve", "secret", true, nil)
	who := r.root()
	eve, refusal := r.conn.Auth().Authenticate(t.Context(), authn.Credentials{Password: &authn.Password{Name: "eve", Password: "secret"}})
	if refusal.Refused() {
		t.Fatal(refusal)
	}
	for _, key := range []string{"order-1", ""} {
		if _, refusal := r.conn.SignIn(t.Context(), r.conn.Sessionless(&who, key).Client, &eve, "", ""); refusal.End != schema.EndOtherUser {
			t.Errorf("key %q: %+v, want a refusal", key, refusal)
		}
	}
}
