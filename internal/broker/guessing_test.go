package broker_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/broker"
	"galgo/internal/broker/authn"
)

type loginTry struct{ address, name, password string }

func (r *rig) tryLogin(ctx context.Context, l loginTry) authn.Refusal {
	c := r.broker.NewRequestConn(broker.TransportTCP, l.address+":1")
	_, refusal := c.Auth().Authenticate(ctx, authn.Credentials{Password: &authn.Password{Name: l.name, Password: l.password}})
	return refusal
}

// besideWrongLogins runs 30 connections that try again and again, for two minutes. The right logins are tried in the
// second minute, and must not wait. It returns how many wrong ones were answered.
func besideWrongLogins(t *testing.T, wrong func(connection, attempt int) loginTry, before []loginTry, right ...loginTry) (answered int64) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.node.AddUser(t, "ann", "secret", true, nil)
		for _, l := range before {
			r.tryLogin(t.Context(), l)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var refused atomic.Int64
		var clients sync.WaitGroup
		for connection := range 30 {
			clients.Go(func() {
				for attempt := 0; ctx.Err() == nil; attempt++ {
					if r.tryLogin(ctx, wrong(connection, attempt)).End != 0 {
						refused.Add(1)
					}
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		time.Sleep(time.Minute)
		for _, l := range append(right, right...) {
			start := time.Now()
			if refusal := r.tryLogin(t.Context(), l); refusal.Refused() || time.Since(start) > 0 {
				t.Errorf("%v: %+v after %v", l, refusal, time.Since(start))
			}
		}
		clients.Wait()
		answered = refused.Load()
	})
	return answered
}

var (
	annHere      = loginTry{"192.0.2.1", "ann", "secret"}
	annElsewhere = loginTry{"192.0.2.2", "ann", "secret"}
	rootHere     = loginTry{"192.0.2.1", "iggy", "iggy"}
)

func TestOldPasswordsDelayNobody(t *testing.T) {
	for name, wrong := range map[string]func(c, _ int) loginTry{
		"one user":       func(c, _ int) loginTry { return loginTry{"192.0.2.1", "ann", fmt.Sprint("old", c%3)} },
		"many users":     func(c, _ int) loginTry { return loginTry{"192.0.2.1", fmt.Sprint("gone", c), "old"} },
		"many addresses": func(c, _ int) loginTry { return loginTry{fmt.Sprint("10.0.0.", c), "ann", "old"} },
	} {
		t.Run(name, func(t *testing.T) { besideWrongLogins(t, wrong, nil, annHere, annElsewhere, rootHere) })
	}
}

func TestGuessingIsSlowAndDelaysNobodyElse(t *testing.T) {
	guess := func(c, a int) string { return fmt.Sprint("guess", c, "-", a) }
	for name, tc := range map[string]struct {
		wrong         func(c, a int) loginTry
		before, right []loginTry
	}{
		"one name": {
			wrong: func(c, a int) loginTry { return loginTry{"192.0.2.1", "ann", guess(c, a)} },
			right: []loginTry{rootHere, annElsewhere},
		},
		"endless names": {
			wrong:  func(c, a int) loginTry { return loginTry{"192.0.2.1", guess(c, a), "common"} },
			before: []loginTry{rootHere}, right: []loginTry{rootHere, annElsewhere},
		},
		"endless addresses": {
			wrong: func(c, a int) loginTry {
				return loginTry{fmt.Sprintf("10.%d.%d.%d", c, a/256, a%256), "ann", guess(c, a)}
			},
			before: []loginTry{annHere}, right: []loginTry{annHere, rootHere},
		},
	} {
		t.Run(name, func(t *testing.T) {
			// One every two seconds, and the first ones that are free.
			if n := besideWrongLogins(t, tc.wrong, tc.before, tc.right...); n < 60 || n > 80 {
				t.Errorf("%d guesses were answered in two minutes", n)
			}
		})
	}
}

func TestRefusedPasswordIsAcceptedOnceItIsRight(t *testing.T) {
	r := newRig(t)
	if !r.tryLogin(t.Context(), annHere).Refused() {
		t.Fatal("a user who does not exist is accepted")
	}
	r.node.AddUser(t, "ann", "secret", true, nil)
	if refusal := r.tryLogin(t.Context(), annHere); refusal.Refused() {
		t.Errorf("refused: %+v", refusal)
	}
}
