package authn

import (
	"fmt"
	"testing"
	"time"

	"galgo/internal/broker/limits"
	"galgo/internal/clock"
)

func TestSourcesAreNotSlowed(t *testing.T) {
	th := newThrottle(true, clock.System{}, nil)
	for range 3 * throttleRefusals {
		leave, ok := th.enter(t.Context(), newLogin(limits.SourceOf("192.0.2.1:1"), "ann"))
		if !ok {
			t.Fatal("waits, although it is switched off")
		}
		leave(true)
	}
	if len(th.scopes) != 0 {
		t.Error("remembers what it does not need")
	}
}

// Many sources take bounded memory, and one that goes on is not forgotten for others.
func TestThrottleIsBounded(t *testing.T) {
	th, now := newThrottle(false, clock.System{}, nil), time.Unix(1_000_000, 0)
	worst := scope{login: newLogin(limits.SourceOf("192.0.2.1:1"), "ann")}
	busy := scope{login: newLogin(limits.SourceOf("192.0.2.2:1"), "ann")}
	th.arrive(busy, now)
	for n := range throttleScopes {
		now = now.Add(time.Millisecond)
		th.refuse(newLogin(limits.SourceOf(fmt.Sprintf("10.%d.%d.%d:1", n>>16&255, n>>8&255, n&255)), "ann"), now)
		if n%100 == 0 {
			for range throttleRefusals {
				th.refuse(worst.login, now)
			}
		}
		if len(th.scopes) > throttleScopes {
			t.Fatalf("%d scopes", len(th.scopes))
		}
	}
	if gapAfter(th.scopes[worst].refusals()) == 0 {
		t.Error("the source that goes on is forgotten")
	}
	if th.scopes[busy] == nil {
		t.Error("a source with an attempt under way is forgotten")
	}
	hence := now.Add(time.Hour)
	for _, s := range append(worst.commonScopes(false), worst) {
		if a := th.scopes[s]; !th.reserve(&turn{attempts: a}, hence, hence) || a.refusals() != 0 {
			t.Errorf("an hour does not forgive %v", s)
		}
	}
}
