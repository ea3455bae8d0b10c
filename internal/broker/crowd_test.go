package broker_test

import (
	"fmt"
	"testing"

	"galgo"
)

// Sessionless clients with keys do not make a partition forget the idempotent sends of sessions.
func TestGuestsDoNotCrowdOutProducers(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	who := r.root()
	in, refusal := r.conn.SignIn(t.Context(), galgo.ClientID{1}, &who, "", "")
	if refusal.Refused() {
		t.Fatal(refusal)
	}
	first := r.send(in.Session, galgo.ToPartition(0), 1, "once")
	for i := range 1024 {
		r.send(r.conn.Sessionless(&who, fmt.Sprint("order-", i)), galgo.ToPartition(0), 1, "a")
	}
	if again := r.send(in.Session, galgo.ToPartition(0), 1, "once"); again.Base != first.Base {
		t.Errorf("the same send again is stored at %d, was at %d", again.Base, first.Base)
	}
}
