package node

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// settable is a clockWatch in virtual time, whose wall clock is off by what the test says.
type settable struct {
	*clockWatch
	t      *testing.T
	off    time.Duration
	logged strings.Builder
}

func fromNow(d time.Duration) uint64 { return uint64(time.Now().Add(d).UnixMicro()) }

func watching(t *testing.T, off time.Duration, test func(*settable)) {
	synctest.Test(t, func(t *testing.T) {
		c := &settable{t: t, off: off}
		c.clockWatch = newClockWatch(slog.New(slog.NewTextHandler(&c.logged, nil)), func() uint64 { return fromNow(c.off) })
		test(c)
	})
}

// want checks the time of retention, and whether a token that expires in an hour would be swept.
func (c *settable) want(now uint64, swept bool) {
	c.t.Helper()
	if got, reached := c.earliest(), c.reached(fromNow(time.Hour)); got != now || reached != swept {
		c.t.Errorf("the time is %d and the token is swept: %v; want %d, %v", got, reached, now, swept)
	}
}

func (c *settable) wantTold(text string) {
	c.t.Helper()
	if strings.Count(c.logged.String(), text) != 1 {
		c.t.Errorf("want %q once in the log:\n%s", text, &c.logged)
	}
}

func TestClockThatJumps(t *testing.T) {
	watching(t, 0, func(c *settable) {
		time.Sleep(clockSettle)
		c.want(fromNow(0), false)
		c.off = 24 * time.Hour
		c.want(fromNow(0), false)
		time.Sleep(clockSettle)
		c.want(fromNow(0), true)
		c.wantTold("by=24h")
		c.off = -time.Hour
		c.want(fromNow(-time.Hour), false)
		c.wantTold("by=-25h")
		c.off = 0
		c.want(fromNow(0), false)
	})
}

func TestClockThatIsWrongAtTheStart(t *testing.T) {
	for _, off := range []time.Duration{24 * time.Hour, -24 * time.Hour} {
		watching(t, off, func(c *settable) {
			time.Sleep(clockSettle / 2)
			c.want(0, false)
			c.off = 0
			c.want(0, false)
			time.Sleep(clockSettle / 2)
			c.want(0, false)
			time.Sleep(clockSettle / 2)
			c.want(fromNow(0), false)
		})
	}
}

func TestClockThatIsAheadOfAPeer(t *testing.T) {
	watching(t, 24*time.Hour, func(c *settable) {
		c.recordPeer("b", fromNow(0))
		c.recordPeer("b", fromNow(0))
		time.Sleep(clockSettle)
		c.want(fromNow(0), false)
		c.wantTold("node=b")
	})
}

func TestClockDoesNotHoldTokensThatExpireAfterTheStart(t *testing.T) {
	watching(t, 0, func(c *settable) {
		time.Sleep(2 * time.Second)
		if !c.reached(fromNow(-time.Second)) {
			c.t.Error("the token stays")
		}
	})
}

func TestClockSettlesAcrossRestarts(t *testing.T) {
	path := filepath.Join(t.TempDir(), clockRecordName)
	watching(t, 0, func(c *settable) {
		began := time.Now()
		for i, process := range []struct {
			boot    uint64
			off     time.Duration
			settled bool
		}{{1, 0, false}, {1, 0, false}, {1, 0, true}, {1, time.Hour, false}, {1, time.Hour, false}, {1, time.Hour, true}, {2, time.Hour, false}} {
			c.off = process.off
			w := newClockWatch(c.log, c.wall)
			time.Sleep(clockSettle / 2)
			if w.settleByRecord(path, process.boot, time.Since(began)); (w.earliest() > 0) != process.settled {
				c.t.Errorf("process %d trusts its clock: %t", i, !process.settled)
			}
		}
	})
}
