package broker

import (
	"testing"
	"time"

	"galgo/internal/sys/clock"
)

// The end of a request counts as activity.
func TestServedIsASign(t *testing.T) {
	l := liveness{clock: clock.System{}, began: time.Now().Add(-time.Hour)}
	l.serving.Store(true)
	l.served()
	if l.serving.Load() || l.silent() > time.Minute {
		t.Errorf("served just now, and silent for %v", l.silent())
	}
}
