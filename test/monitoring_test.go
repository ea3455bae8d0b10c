//go:build linux

package test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"galgo"
	"galgo/client"
)

// A process traces the binary protocol and HTTP by its variables, and has the metrics of its directory and its log.
func TestMonitoredProcess(t *testing.T) {
	t.Parallel()
	spans := make(chan string, 1000)
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var data tracepb.TracesData
		if body, _ := io.ReadAll(r.Body); proto.Unmarshal(body, &data) != nil || len(data.ResourceSpans) == 0 {
			return
		}
		for _, span := range data.ResourceSpans[0].ScopeSpans[0].Spans {
			status := int64(0)
			for _, a := range span.Attributes {
				if a.Key == "http.response.status_code" {
					status = a.Value.GetIntValue()
				}
			}
			spans <- fmt.Sprintf("%s,%d,%x", span.Name, status, span.ParentSpanId)
		}
	}))
	defer collector.Close()
	web := freeAddress(t)
	s := newServer(t, "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_ADDRESS="+web,
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT="+collector.URL, "OTEL_BSP_SCHEDULE_DELAY=10", "OTEL_BSP_MAX_QUEUE_SIZE=many")
	s.start()
	c, name := s.dial(), galgo.NamedID("a")
	c.CreateStream(t.Context(), "a")
	c.CreateTopic(t.Context(), name, client.TopicSpec{Name: "a", Partitions: 1})
	if _, err := c.SendMessages(t.Context(), name, name, galgo.ToPartition(0), []galgo.Message{{Payload: []byte("a")}}); err != nil {
		t.Fatal(err)
	}
	const parent = "0123456789abcdef"
	get := func(path string) string {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://iggy:iggy@"+web+path, nil)
		request.Header.Set("traceparent", "00-"+parent+parent+"-"+parent+"-01")
		answer, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(answer.Body)
		return string(text)
	}
	get("/v1/streams/a")
	get("/v1/streams/b")
	missing := map[string]bool{"login,0,": true, "change,0,": true, "send,0,": true, "GET /v1/streams/{stream},200," + parent: true, "GET /v1/streams/{stream},404," + parent: true}
	for giveUp := time.After(time.Minute); len(missing) > 0; {
		select {
		case span := <-spans:
			delete(missing, span)
		case <-giveUp:
			t.Fatalf("spans that did not come: %v", missing)
		}
	}
	text := get("/metrics")
	for _, name := range []string{"galgo_log_dropped_records_total", "galgo_disk_available_bytes", "process_open_fds", "go_goroutines"} {
		if !strings.Contains(text, name) {
			t.Errorf("the metrics lack %s", name)
		}
	}
	if status := s.stop(); status != 0 {
		t.Errorf("exit status %d", status)
	}
}
