package broker_test

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker/authn"
	"galgo/internal/message/batch"
	"galgo/internal/metadata/schema"
)

// A long poll that is already full does not wait, whatever minimum it asks for.
func TestPollThatIsFullDoesNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		who := r.root()
		guest := r.conn.Sessionless(&who, "")
		for range 5 {
			r.send(guest, galgo.ToPartition(0), 0, "a")
		}
		c, _ := r.connect()
		f := fetchOf(first(0, 100))
		f.Bytes, f.Wait, f.MinCount = 3*batch.HeaderSize, time.Minute, 100
		start := time.Now()
		sections, code := c.Consumer().Fetch(t.Context(), guest.Caller(1), f)
		if code != galgo.CodeOK || sections[0].Messages == nil || time.Since(start) != 0 {
			t.Fatalf("%+v, %v, after %v", sections, code, time.Since(start))
		}
		sections.Release()
	})
}

// A session that ends while its poll waits gets no messages any more.
func TestPollOfASessionThatEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		r.node.AddUser(t, "reader", "secret", true, &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}})
		c, _ := r.connect()
		who, refusal := c.Auth().Authenticate(t.Context(), authn.Credentials{Password: &authn.Password{Name: "reader", Password: "secret"}})
		in, no2 := c.SignIn(t.Context(), galgo.ClientID{3}, &who, "", "")
		if refusal.Refused() || no2.Refused() {
			t.Fatal(refusal, no2)
		}
		code := make(chan galgo.Code, 1)
		go func() {
			f := fetchOf(first(0, 1))
			f.Wait = time.Hour
			_, got := c.Consumer().Fetch(t.Context(), in.Session.Caller(1), f)
			code <- got
		}()
		synctest.Wait()
		inactive := galgo.UserInactive
		r.node.AsRoot(t, schema.OperationUpdateUser, schema.UpdateUserRequest{User: galgo.NamedID("reader"), Status: &inactive})
		root := r.root()
		r.send(r.conn.Sessionless(&root, ""), galgo.ToPartition(0), 0, "a")
		if got := <-code; got != galgo.CodeUnauthenticated {
			t.Errorf("the poll ends with %v", got)
		}
	})
}
