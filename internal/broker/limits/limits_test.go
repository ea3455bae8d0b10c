package limits

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/sys/clock"
)

func TestLimitWarnsBeforeItIsReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		var used atomic.Uint64
		l := New(slog.New(slog.NewTextHandler(&log, nil)), clock.System{})
		l.Watch(func() []Limit { return []Limit{{Name: "things", Used: used.Load(), Max: 100}} })
		for _, step := range []struct {
			used     uint64
			lasts    time.Duration
			warnings int
		}{{79, time.Hour, 0}, {80, time.Minute, 1}, {90, time.Minute, 1}, {90, limitWarnInterval, 2}} {
			used.Store(step.used)
			ctx, cancel := context.WithTimeout(t.Context(), step.lasts)
			l.Run(ctx)
			cancel()
			if got := strings.Count(log.String(), `"a limit is nearly reached" limit=things`); got != step.warnings {
				t.Fatalf("%d warnings after %+v:\n%s", got, step, &log)
			}
		}
	})
}

func TestRefusalsAndWaitsAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		l := New(slog.New(slog.NewTextHandler(&log, nil)), clock.System{})
		l.Watch(func() []Limit { return []Limit{{Name: "a", Used: 3, Max: 4}, {Name: "a", Used: 1, Max: 4}} })
		for _, name := range []string{"a", "a", "b"} {
			l.Refused(name)
		}
		if got, want := l.Read(), []Limit{{"a", 3, 4, 2}, {"b", 0, 0, 1}}; !slices.Equal(got, want) {
			t.Errorf("limits %v, want %v", got, want)
		}
		if text := log.String(); strings.Count(text, "limit=a") != 1 || strings.Count(text, "limit=b") != 1 {
			t.Errorf("want one record for each limit:\n%s", text)
		}
		done := l.Wait("memory")
		time.Sleep(time.Second)
		done()
		if got, want := l.Waits(), []WaitTotals{{"memory", 1, time.Second}}; !slices.Equal(got, want) {
			t.Errorf("waits %v, want %v", got, want)
		}
	})
}
