package validation

import (
	"context"
	"log/slog"
	"testing"

	"galgo/internal/broker/limits"
	"galgo/internal/sys/clock"
)

func TestOneUserGetsHalfOfTheTurns(t *testing.T) {
	turns := newTurns(1, limits.New(slog.New(slog.DiscardHandler), clock.System{}))
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if got := [...]bool{turns.take(ended, 1), turns.take(ended, 1), turns.take(ended, 2), turns.take(ended, 3)}; got != [...]bool{true, false, true, false} {
		t.Errorf("users 1, 1, 2 and 3 get %v", got)
	}
	if turns.release(1); !turns.take(ended, 3) {
		t.Error("a user who has given up gets no free turn")
	}
}
