package httpapi

import (
	"log/slog"
	"testing"

	"galgo/internal/broker/limits"
	"galgo/internal/config"
	"galgo/internal/sys/clock"
)

func TestNoKeyIsForgottenEarlyWithoutAWarning(t *testing.T) {
	c, registry := config.Default(), limits.New(slog.New(slog.DiscardHandler), clock.System{})
	c.System.MemoryBudget = 512 << 20
	all, sends := newAttempts(&c, registry), 0
	for _, want := range []struct {
		sends, refusals int
		warns, hasFirst bool
	}{{34_001, 0, false, true}, {65_536, 0, true, true}, {65_537, 1, true, false}} {
		for ; sends < want.sends; sends++ {
			a, _ := all.acquire(t.Context(), &attempt{name: digestOf("%d", sends), keyed: true, send: sending{parts: []sentPart{{done: true}}}})
			all.release(a, true)
		}
		limit, hasFirst := registry.Read()[0], all.keyed.byName[digestOf("0")] != nil
		if int(limit.Refusals) != want.refusals || limit.NearlyReached() != want.warns || hasFirst != want.hasFirst {
			t.Errorf("%+v, first key kept: %t; want %+v", limit, hasFirst, want)
		}
	}
}
