package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"galgo/internal/freeport"
)

// monitoringStage measures what metrics and traces cost. Its jobs are long enough for several scrapes.
func monitoringStage() stage {
	const beside = "galgo without scrapes and traces"
	warm, large, small := sends(1, 4, 1000, 700_000, false), sends(1, 4, 1000, 1_200_000, false), single(32, 120_000, false)
	return stage{
		name: "monitoring", ours: startMonitored, theirs: galgoNodes(1, "GALGO_HTTP_METRICS_ENABLED=false", "OTEL_SDK_DISABLED=true"), warm: warm, warmed: warm,
		rows: []row{
			{id: "O1", what: "the load of P2, scraped every second and traced", beside: beside, must: 0.98, target: 0.98, ours: large, theirs: []job{large}},
			{id: "O2", what: "the load of P9B, scraped every second and traced", beside: beside, must: 0.98, target: 0.98, ours: small, theirs: []job{small}},
		},
	}
}

// monitored is a node that is scraped during each job, and sends its traces to a collector that discards them.
type monitored struct {
	system
	admin     string
	collector *httptest.Server
	exports   atomic.Int64
}

func startMonitored(ctx context.Context, o *options, dir string) (system, error) {
	ports, err := freeport.Take(1)
	if err != nil {
		return nil, err
	}
	m := &monitored{admin: freeport.Loopback(ports[0])}
	m.collector = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		m.exports.Add(1)
	}))
	m.system, err = galgoNodes(1, "GALGO_ADMIN_ADDRESS="+m.admin, "GALGO_ADMIN_SHOW_NAMES=true",
		"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT="+m.collector.URL, "OTEL_BSP_SCHEDULE_DELAY=1000")(ctx, o, dir)
	if err != nil {
		m.collector.Close()
		return nil, err
	}
	if err := m.awaitTraces(ctx); err != nil {
		m.stop()
		return nil, err
	}
	return m, nil
}

// awaitTraces waits for the traces of the server's start. Without tracing, the job would compare two equal servers.
func (m *monitored) awaitTraces(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for m.exports.Load() == 0 {
		if err := pause(ctx, 10*time.Millisecond); err != nil {
			return fmt.Errorf("the server sends no traces; check the OTEL_* variables: %w", err)
		}
	}
	return nil
}

func (m *monitored) stop() {
	m.system.stop()
	m.collector.Close()
}

func (m *monitored) run(ctx context.Context, j job) (load, error) {
	running, end := context.WithCancel(ctx)
	scraped := make(chan error, 1)
	go func() {
		err := m.scrape()
		for err == nil && pause(running, time.Second) == nil {
			err = m.scrape()
		}
		scraped <- err
	}()
	l, err := m.system.run(ctx, j)
	end()
	if err != nil {
		return l, err
	}
	return l, <-scraped
}

func (m *monitored) scrape() error {
	answer, err := (&http.Client{Timeout: 10 * time.Second}).Get("http://" + m.admin + "/metrics")
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("GET /metrics: %s", answer.Status)
	}
	_, err = io.Copy(io.Discard, answer.Body)
	return err
}
