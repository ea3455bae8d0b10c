package limits

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/metadata/schema"
	"galgo/internal/sys/clock"
)

const testSlots = 64

// dialer opens connections, and counts those that are open by client.
type dialer struct {
	slots *Slots
	port  int
	open  map[string]int
}

func withDialer(t *testing.T, test func(*testing.T, *dialer)) {
	synctest.Test(t, func(t *testing.T) {
		test(t, &dialer{slots: New(slog.New(slog.DiscardHandler), clock.System{}).NewSlots(testSlots), open: map[string]int{}})
	})
}

// connect opens count connections from a host. With user 0 they do not sign in.
func (l *dialer) connect(count int, host string, user uint32) {
	for range count {
		l.port++
		address, client := fmt.Sprint(host, ":", l.port), fmt.Sprint(user, "@", host)
		var slot *Slot
		slot = l.slots.Admit(address, func() { l.open[client]--; slot.Release() })
		if slot == nil {
			continue
		}
		l.open[client]++
		if user != 0 {
			l.slots.SignIn(address, schema.Actor{User: user})
		}
	}
}

func (l *dialer) want(t *testing.T, open string) {
	t.Helper()
	if got := fmt.Sprint(l.open); got != "map["+open+"]" {
		t.Errorf("open are %s, want %s", got, open)
	}
}

func TestLeakedConnectionsKeepNobodyOut(t *testing.T) {
	withDialer(t, func(t *testing.T, l *dialer) {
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
	withDialer(t, func(t *testing.T, l *dialer) {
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

func TestFloodDoesNotDisplaceASlowLogin(t *testing.T) {
	withDialer(t, func(t *testing.T, l *dialer) {
		l.connect(100, "10.0.0.1", 1)
		l.connect(1, "10.0.0.2", 0)
		l.slots.Admit("10.0.0.1:0", func() { t.Error("the HTTP connection is closed") }).MarkHTTP()
		for range 2 {
			l.connect(100, "10.0.0.1", 0)
			time.Sleep(signInTime)
		}
		l.want(t, "0@10.0.0.1:2 0@10.0.0.2:1 1@10.0.0.1:64")
	})
}

func TestStaleConnectionsOfManyHostsMakeRoom(t *testing.T) {
	withDialer(t, func(t *testing.T, l *dialer) {
		for host := range testSlots {
			l.connect(1, fmt.Sprint("10.0.1.", host), 0)
		}
		time.Sleep(staleTime)
		if l.connect(5, "10.0.0.1", 0); l.open["0@10.0.0.1"] != 5 {
			t.Errorf("%d of 5 logins at the same time have a slot", l.open["0@10.0.0.1"])
		}
	})
}

func TestFullNodeOfModestClientsRefusesNewcomers(t *testing.T) {
	withDialer(t, func(t *testing.T, l *dialer) {
		for user := range uint32(9) {
			l.connect(8, "10.0.0.1", 1+user)
		}
		if used, limits := l.slots.Usage().Used, l.slots.limits.Read(); used != testSlots || l.open["9@10.0.0.1"] > 0 || limits[0].Refusals != 8 {
			t.Errorf("%d slots are used: %v, %v", used, l.open, limits)
		}
	})
}

func TestSourceOf(t *testing.T) {
	for address, want := range map[string]string{
		"192.0.2.1:80":                      "192.0.2.1",
		"[::ffff:192.0.2.1]:80":             "192.0.2.1",
		"[2001:db8:1:2:3:4:5:6]:80":         "2001:db8:1:2::",
		"[2001:db8:1:2:ffff:4:5:6%eth0]:80": "2001:db8:1:2::",
		"pipe":                              "invalid IP",
		"":                                  "invalid IP",
	} {
		if got := SourceOf(address).String(); got != want {
			t.Errorf("%q comes from %s, want %s", address, got, want)
		}
	}
}
