package authn

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/broker/auth"
	"galgo/internal/broker/limits"
	"galgo/internal/sys/clock"
)

func TestSourcesAreNotSlowed(t *testing.T) {
	th := newThrottle(true, clock.System{}, nil)
	for range 3 * throttleRefusals {
		leave, ok := th.enter(t.Context(), newLogin(limits.SourceOf("192.0.2.1:1"), "ann"), 1)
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
		if a := th.scopes[s]; !th.reserve(&turn{attempts: a, perGap: 1}, hence, hence) || a.refusals() != 0 {
			t.Errorf("an hour does not forgive %v", s)
		}
	}
}

func TestOutdatedSCRAMClientsDoNotLockOutTheNewPassword(t *testing.T) {
	for _, addresses := range []int{1, 20} {
		synctest.Test(t, func(t *testing.T) {
			service := &Service{throttle: newThrottle(false, clock.System{}, limits.New(slog.New(slog.DiscardHandler), clock.System{}))}
			ctx, stop := context.WithCancel(t.Context())
			var outdated sync.WaitGroup
			var refusals atomic.Int64
			for i := range 60 {
				a := Authenticator{service: service, client: Client{Address: fmt.Sprintf("192.0.2.%d:1", 1+i%addresses)}}
				challenge := &SCRAMChallenge{SCRAMKeys: auth.DecoySCRAMKeys(auth.SCRAMSHA256, "", "ann"), name: "ann"}
				outdated.Go(func() {
					for ctx.Err() == nil {
						if _, no := a.CheckSCRAM(ctx, challenge, "", nil); no.End != 0 {
							refusals.Add(1)
						}
					}
				})
			}
			began := time.Now()
			for range 10 {
				time.Sleep(time.Minute)
				if leave, ok := service.throttle.enter(ctx, newLogin(limits.SourceOf("192.0.2.1:1"), "ann"), scramAttemptsPerGap); ok {
					leave(false)
				} else {
					t.Errorf("with %d addresses, the right password gets no turn", addresses)
				}
			}
			if rate := float64(refusals.Load()) / time.Since(began).Seconds(); rate > 9 {
				t.Errorf("%d addresses make %.1f guesses a second", addresses, rate)
			}
			stop()
			outdated.Wait()
		})
	}
}
