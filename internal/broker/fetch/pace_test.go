package fetch

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/broker/await"
	"galgo/internal/broker/limits"
	"galgo/internal/clock"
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
