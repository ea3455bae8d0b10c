package tracing

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"galgo/internal/broker"
)

const (
	// stopGrace is how long a shutdown waits for the last spans to be exported.
	stopGrace = 200 * time.Millisecond
	// queueMax limits the queue of spans to export. The SDK would allocate whatever size the
	// environment variable specifies.
	queueMax = 1 << 17
)

// Start returns a tracer, or nil if the environment does not enable tracing. It does not connect to
// the collector. stop exports the remaining spans.
func Start(version string, log *slog.Logger) (_ broker.Tracer, stop func()) {
	v := variables{log}
	if !v.enabled() {
		return nil, func() {}
	}
	c, err := v.collector()
	if err != nil {
		log.Warn("the server runs without traces, because an OTEL_* variable is invalid; correct it and restart", "err", err)
		return nil, func() {}
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		log.Warn("a tracing setting is ignored; check the OTEL_* variables", "err", err)
	}))
	provider := sdk.NewTracerProvider(sdk.WithResource(describe(version)), sdk.WithBatcher(otlptrace.NewUnstarted(c), v.batching()...))
	propagators := words("OTEL_PROPAGATORS")
	t := &tracer{spans: provider.Tracer("galgo"), joins: len(propagators) == 0 || slices.Contains(propagators, "tracecontext")}
	if value("OTEL_TRACES_SAMPLER") == "" {
		t.quota = new(quota)
	}
	log.Info("exporting traces", "collector", c.endpoint.Host)
	return t.trace, func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopGrace)
		defer cancel()
		_ = provider.Shutdown(ctx) // Spans that are not exported in time are dropped.
		c.close()
	}
}

// describe returns the resource attributes of all spans. Environment variables override the
// defaults.
func describe(version string) *resource.Resource {
	host, _ := os.Hostname()
	r, _ := resource.New(context.Background(), // On an error the resource is partial, and the provider reports the error.
		resource.WithAttributes(attribute.String("service.name", "galgo"), attribute.String("service.version", version), attribute.String("host.name", host)),
		resource.WithTelemetrySDK(), resource.WithFromEnv())
	return r
}

func (v variables) batching() []sdk.BatchSpanProcessorOption {
	queue := v.number("OTEL_BSP_MAX_QUEUE_SIZE", sdk.DefaultMaxQueueSize, 1, queueMax)
	return []sdk.BatchSpanProcessorOption{
		sdk.WithMaxQueueSize(queue),
		sdk.WithMaxExportBatchSize(min(queue, v.number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", sdk.DefaultMaxExportBatchSize, 1, queueMax))),
		sdk.WithBatchTimeout(max(time.Millisecond, v.duration("OTEL_BSP_SCHEDULE_DELAY", sdk.DefaultScheduleDelay))), // The SDK would spin on 0.
		sdk.WithExportTimeout(v.duration("OTEL_BSP_EXPORT_TIMEOUT", sdk.DefaultExportTimeout)),
	}
}
