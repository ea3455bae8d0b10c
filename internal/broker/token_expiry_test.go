package broker_test

import (
	"testing"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/brokertest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/observe/problem"
	"galgo/internal/sys/clock"
)

const day = 24 * time.Hour

// metadataClock has the time of the metadata, which a test advances.
type metadataClock struct {
	clock.System
	node *brokertest.Node
}

func (c metadataClock) Now() time.Time { return time.UnixMicro(int64(c.node.Now())) }

type tokenRig struct{ *rig }

func newTokenRig(t *testing.T) tokenRig {
	r := tokenRig{newRig(t)}
	r.options.Clock = metadataClock{node: r.node}
	r.restart()
	return r
}

func (r tokenRig) restart() {
	r.broker = broker.New(r.options, r.node)
	r.t.Cleanup(r.broker.Serve())
	r.conn, r.link = r.connect()
	r.due()
}

// create makes a token whose secret is its name.
func (r tokenRig) create(name string, life time.Duration) {
	r.node.AsRoot(r.t, schema.OperationCreateToken, metadata.NewToken{
		Name: name, Expiry: uint64(life.Microseconds()), Hash: auth.HashToken(name), Origin: metadata.TokenOrigin{Maker: metadata.MadeByAdministrator},
	})
	r.due()
}

func (r tokenRig) pass(d time.Duration) { r.node.Advance(uint64(d.Microseconds())) }

func (r tokenRig) use(name string) authn.Identity {
	who, refusal := r.conn.Auth().Bearer(r.t.Context(), name)
	if refusal.Refused() {
		r.t.Fatalf("token %s: %+v", name, refusal)
	}
	return who
}

func (r tokenRig) due() int {
	var l problem.List
	r.broker.CheckTokens(&l)
	return len(l)
}

func (r tokenRig) wantDue(when string, want int) {
	r.t.Helper()
	got := r.due()
	if got != want {
		r.t.Errorf("%s: %d problems, want %d", when, got, want)
	}
}

func TestForewarningFitsTheLifeOfAToken(t *testing.T) {
	for life, warning := range map[time.Duration]time.Duration{365 * day: 14 * day, 8 * day: 2 * day, day: day / 10, time.Hour: 6 * time.Minute} {
		r := newTokenRig(t)
		r.create("service", life)
		r.create("unused", life-time.Second)
		r.pass(life - warning - time.Minute)
		r.use("service")
		r.wantDue("before the forewarning of "+life.String(), 0)
		end, exported := r.broker.NextTokenExpiry()
		left := end.Sub(r.options.Clock.Now()).Round(time.Minute)
		if exported != (life > day) || exported && left != warning+time.Minute {
			t.Errorf("the metric for a token of %v: %t, %v left", life, exported, left)
		}
		r.pass(2 * time.Minute)
		r.wantDue("in the forewarning of "+life.String(), 1)
		r.node.AsRoot(t, schema.OperationDeleteToken, schema.DeleteTokenRequest{Name: "service"})
		r.wantDue("after the deletion", 0)
	}
}

func TestTokenIsInUseWhileItsConnectionIsOpen(t *testing.T) {
	r := newTokenRig(t)
	r.create("connected", 100*day)
	r.create("occasional", 100*day)
	who := r.use("connected")
	_, refusal := r.conn.SignIn(t.Context(), galgo.ClientID{1}, &who, "test", "1")
	if refusal.Refused() {
		t.Fatal(refusal)
	}
	r.pass(90 * day)
	r.use("occasional")
	r.wantDue("after both were used", 2)
	r.pass(2 * day)
	r.wantDue("two days later", 1)
	r.restart()
	r.use("occasional")
	r.wantDue("after a restart", 1)
}

func TestTokensThatAreMeantToRunOutAreNoProblem(t *testing.T) {
	r := newTokenRig(t)
	r.create(auth.SavedLoginName, time.Hour)
	r.create("first", time.Hour)
	r.pass(58 * time.Minute)
	r.create("second", time.Hour)
	for _, name := range []string{auth.SavedLoginName, "first", "second"} {
		r.use(name)
	}
	r.wantDue("with a login and a rotation", 0)
}
