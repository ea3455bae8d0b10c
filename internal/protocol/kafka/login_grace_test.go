package kafka

import (
	"testing"
	"time"
)

func TestEarlyWaitsForAQuotaDoNotAddUp(t *testing.T) {
	l := login{deadline: time.Unix(10000, 0)}
	l.noteThrottled(time.Minute, l.deadline.Add(-time.Hour))
	l.noteThrottled(time.Minute, l.deadline.Add(time.Second))
	l.noteThrottled(time.Second, l.deadline.Add(2*time.Second))
	if want := backlogTime + 2*time.Second; l.throttled != want {
		t.Errorf("the login outlasts its token by %v, want %v", l.throttled, want)
	}
}
