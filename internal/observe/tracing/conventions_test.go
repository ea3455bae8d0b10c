package tracing

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"galgo/internal/broker"
)

func TestRetryAfter(t *testing.T) {
	now := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"3": 3 * time.Second, now.Add(8 * time.Second).Format(http.TimeFormat): 8 * time.Second,
		now.Add(-time.Hour).Format(http.TimeFormat): 0, "soon": 0, "": 0,
	} {
		if got := retryAfter(value, now); got != want {
			t.Errorf("Retry-After: %s: got %v, want %v", value, got, want)
		}
	}
}

func TestSpansNameKafka(t *testing.T) {
	got := make(spans, 1)
	trace, _, _ := start(t, httptest.NewServer(got))
	trace(&broker.Conn{Transport: broker.TransportTCP, Protocol: "kafka"}, send())
	next(t, got, "galgo.transport=kafka")
}
