package fetch

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/broker/await"
	"galgo/internal/broker/limits"
	"galgo/internal/sys/clock"
)

func TestScansDelayOnlyTheirUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := New(Config{Clock: clock.System{}, Limits: limits.New(slog.New(slog.DiscardHandler), clock.System{})}).NewFetcher(new(await.Waiter))
		for i, step := range []struct {
			user uint32
			wait time.Duration
		}{{1, 0}, {2, 0}, {1, 3*time.Second - scanCredit}, {1, 3 * time.Second}, {2, 0}} {
			begun := time.Now()
			f.Paced(t.Context(), step.user, func() { f.scanned += 3 * scanRate })
			if got := time.Since(begun); got != step.wait {
				t.Errorf("scan %d waits %v, want %v", i, got, step.wait)
			}
		}
	})
}

func TestOneLongScanDelaysTheNextOnlyBriefly(t *testing.T) {
	if got := new(scanner).charge(1000*scanRate, time.Now()); got != scanDelayMax {
		t.Errorf("the next scan waits %v", got)
	}
}

func TestCountsReadOnlyWithCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		waiter := await.NewWaiter(clock.System{}, time.Hour, func() bool { return false }, nil)
		f := New(Config{Clock: clock.System{}}).NewFetcher(&waiter)
		mayCount := func(user uint32) (may bool) {
			waiter.Begin()
			f.Metered(user, func() { may = f.MayCount() })
			return may
		}
		f.Metered(1, func() { f.scanned += 3 * scanRate })
		if mayCount(1) || !mayCount(2) {
			t.Errorf("the user in debt may count: %t; another: %t", mayCount(1), mayCount(2))
		}
		if time.Sleep(3*time.Second - scanCredit); !mayCount(1) {
			t.Error("the debt is never paid")
		}
	})
}
