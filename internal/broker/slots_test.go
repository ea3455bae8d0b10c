package broker

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/clock"
	"galgo/internal/metadata"
)

const testSlots = 64

// lobby opens connections, and counts those that are open by client.
type lobby struct {
	broker *Broker
	port   int
	open   map[string]int
}

func withLobby(t *testing.T, test func(*testing.T, *lobby)) {
	synctest.Test(t, func(t *testing.T) {
		limits := newLimits(slog.New(slog.DiscardHandler), clock.System{})
		test(t, &lobby{broker: &Broker{options: Options{}.withDefaults(), clock: clock.System{}, limits: limits, registry: newRegistry(), slots: newSlots(testSlots, limits)}, open: map[string]int{}})
	})
}

// connect opens count connections from a host. With user 0 they do not sign in.
func (l *lobby) connect(count int, host string, user uint32) {
	for range count {
		l.port++
		address, client := fmt.Sprint(host, ":", l.port), fmt.Sprint(user, "@", host)
		var slot *Slot
		slot = l.broker.Admit(address, time.Minute, func() { l.open[client]--; slot.Release() })
		if slot == nil {
			continue
		}
		l.open[client]++
		if user != 0 {
			l.broker.Visit(TransportTCP, address).ClaimSlot(&Identity{Actor: metadata.Actor{User: user}})
		}
	}
}

func (l *lobby) want(t *testing.T, open string) {
	t.Helper()
	if got := fmt.Sprint(l.open); got != "map["+open+"]" {
		t.Errorf("open are %s, want %s", got, open)
	}
}

func TestLeakedConnectionsKeepNobodyOut(t *testing.T) {
	withLobby(t, func(t *testing.T, l *lobby) {
		l.connect(100, "10.0.0.1", 1)
		l.want(t, "1@10.0.0.1:64")
		l.connect(3, "10.0.0.1", 2)
		l.connect(2, "10.0.0.2", 1)
		l.connect(100, "10.0.0.1", 1)
		l.want(t, "1@10.0.0.1:59 1@10.0.0.2:2 2@10.0.0.1:3")
		l.connect(100, "10.0.0.1", 0)
		l.connect(1, "10.0.0.1", 2)
		l.want(t, "0@10.0.0.1:3 1@10.0.0.1:58 1@10.0.0.2:2 2@10.0.0.1:4")
	})
}

func TestConnectionsThatNeverSignInMakeRoom(t *testing.T) {
	withLobby(t, func(t *testing.T, l *lobby) {
		l.connect(100, "10.0.0.1", 0)
		time.Sleep(signInTime)
		l.connect(20, "10.0.0.1", 1)
		l.want(t, "0@10.0.0.1:44 1@10.0.0.1:20")
		for range 5 { // Strangers never displace those who have signed in, nor fill the spare slots for good.
			l.connect(100, "10.0.0.1", 0)
			time.Sleep(signInTime)
		}
		l.connect(1, "10.0.0.1", 1)
		l.want(t, "0@10.0.0.1:46 1@10.0.0.1:21")
	})
}

func TestFullNodeOfModestClientsRefusesNewcomers(t *testing.T) {
	withLobby(t, func(t *testing.T, l *lobby) {
		for user := range uint32(9) {
			l.connect(8, "10.0.0.1", 1+user)
		}
		if used, limits := l.broker.slots.usage().Used, l.broker.limits.Read(); used != testSlots || l.open["9@10.0.0.1"] > 0 || limits[0].Refusals != 8 {
			t.Errorf("%d slots are used: %v, %v", used, l.open, limits)
		}
	})
}
