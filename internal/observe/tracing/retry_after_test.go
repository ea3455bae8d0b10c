package tracing

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"
)

func TestCollectorAsksForAPauseUntilADate(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat))
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer server.Close()
	endpoint, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	c := newCollector(endpoint, nil, slog.New(slog.DiscardHandler))
	defer c.close()
	c.header = http.Header{}
	retry, after, err := c.post(t.Context(), nil)
	if !retry || after.Round(time.Hour) != time.Hour {
		t.Errorf("retry %v after %v (%v), want a retry after an hour", retry, after, err)
	}
}
